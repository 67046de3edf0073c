#include "kv/config/config_file.h"

#include <absl/strings/str_replace.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include "raft/base/status.h"

namespace cairn::node {
namespace {

using FileFlags = std::map<std::string, std::string>;

FileFlags FlagsOfFile(const std::string& text) {
  const auto file = ParseConfigFile(text);
  EXPECT_TRUE(file.ok()) << file.status();
  FileFlags flags;
  for (const auto& [name, setting] : file.value_or(ConfigFile()).settings) flags[name] = setting.value;
  return flags;
}

TEST(ConfigFile, EverySavedFormGivesTheSameFlags) {
  const std::string clean = "name: 'a' # comment\nwal-dir:\npeer-transport-security:\n  auto-tls: yes\n";
  std::string utf16 = "\xff\xfe";
  for (const char c : clean) utf16 += {c, '\0'};
  for (const std::string& text :
       {clean, utf16, "\xef\xbb\xbf" + clean, "---\n" + clean + "...\n",
        absl::StrReplaceAll(clean, {{"\n", "\r\n"}}), absl::StrReplaceAll(clean, {{"\n", "\r"}}),
        std::string(R"({"Name": "a", "peer-transport-security": {"auto-tls": true}})")}) {
    EXPECT_EQ(FlagsOfFile(text), (FileFlags{{"name", "a"}, {"peer-auto-tls", "true"}})) << text;
  }
}

TEST(ConfigFile, ValuesAreReadByTheTypeOfTheirFlag) {
  EXPECT_EQ(FlagsOfFile("name: 007\ndata-dir: no\nlog-outputs: [a, b]\nquota-backend-bytes: 8.589934592e+09\n"
                        "watch-progress-notify-interval: 5000000000"),
            (FileFlags{{"name", "007"},
                       {"data-dir", "no"},
                       {"log-outputs", "a,b"},
                       {"quota-backend-bytes", "8589934592"},
                       {"watch-progress-notify-interval", "5000000000ns"}}));
}

TEST(ConfigFile, SectionsCanShareAnAnchor) {
  EXPECT_EQ(FlagsOfFile("client-transport-security: &tls {cert-file: a, trusted-ca-file: ca}\n"
                        "peer-transport-security: {cert-file: b, <<: *tls, allowed-cn: [x]}"),
            (FileFlags{{"cert-file", "a"},
                       {"trusted-ca-file", "ca"},
                       {"peer-cert-file", "b"},
                       {"peer-trusted-ca-file", "ca"},
                       {"peer-cert-allowed-cn", "x"}}));
}

TEST(ConfigFile, WarnsOfUnknownAndRepeatedKeys) {
  EXPECT_THAT(ParseConfigFile("name: a\nname: b\ndata_dir: d")->warnings,
              testing::ElementsAre("line 2: name is repeated; the last value counts",
                                   "line 3: ignoring the unknown setting data_dir"));
}

TEST(ConfigFile, NamesWhatItCannotRead) {
  for (const auto& [text, cause] :
       FileFlags{{"ETCD_NAME=a\n", "line 1: expected lines"},
                 {"name: 'a\ndata-dir: d\n", "invalid YAML"},
                 {"name:\n  data-dir: d", "line 2: name takes a value"},
                 {"&a {<<: *a}", "contains itself"},
                 {"peer-transport-security:\n\u00a0 auto-tls: true", "line 2: the key or its indentation"},
                 {"client-transport-security: {allowed-cn: a}", "not enforced"}}) {
    EXPECT_THAT(ParseConfigFile(text).status().ToString(), testing::HasSubstr(cause)) << text;
  }
  EXPECT_EQ(MessageOf(ReadConfigFile("/").status()), "Is a directory");
}

}  // namespace
}  // namespace cairn::node
