#include "kv/config/config_file.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <algorithm>

#include "raft/base/status.h"

namespace cairn::kv {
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
       {clean, utf16, "%YAML 1.1\n---\n" + clean + "---\n# nothing\n", "# caf\xe9\n" + clean,
        absl::StrReplaceAll(clean, {{"\n", "\u2028"}}), "\xef\xbb\xbf" + clean, "---\n" + clean + "...\n",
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
                        "peer-transport-security: {<<: *tls, cert-file: b, allowed-cn: [x]}"),
            (FileFlags{{"cert-file", "a"},
                       {"trusted-ca-file", "ca"},
                       {"peer-cert-file", "b"},
                       {"peer-trusted-ca-file", "ca"},
                       {"peer-cert-allowed-cn", "x"}}));
}

TEST(ConfigFile, AMergeOverridesTheKeysAboveItAsInEtcd) {
  const auto file = ParseConfigFile("base: &base {name: merged}\nname: own\n<<: *base");
  EXPECT_EQ(file->settings.at("name").value, "merged");
  EXPECT_THAT(file->warnings, testing::Contains(testing::StartsWith("line 3: << overrides")));
}

TEST(ConfigFile, ASettingInItsSectionWins) {
  EXPECT_EQ(FlagsOfFile("cert-file: a\nclient-transport-security: {client-cert-auth: true, cert-file: }\n"
                        "client-cert-auth: false"),
            (FileFlags{{"cert-file", "a"}, {"client-cert-auth", "true"}}));
}

TEST(ConfigFile, DecodesSurrogatePairs) {
  const std::string start("\xff\xfen\0a\0m\0e\0:\0 \0", 14);
  EXPECT_EQ(FlagsOfFile(start + std::string("\xe9\0\x3d\xd8\0\xde", 6)),
            (FileFlags{{"name", "\u00e9\U0001f600"}}));
  EXPECT_THAT(ParseConfigFile(start + "\x3d\xd8").status().ToString(), testing::HasSubstr("invalid UTF-16"));
}

TEST(ConfigFile, TextThatWouldBeLeftOutIsRejectedWithItsLine) {
  for (const auto& [text, line] : std::map<std::string, int>{{",name: a\nauto-tls: true\n", 1},
                                                             {" name: a\nauto-tls: true\n", 2},
                                                             {"name: a\n---\nauto-tls: true\n", 3},
                                                             {"name: a\n...\nauto-tls: true\n", 3},
                                                             {"---\n---\nauto-tls: true\n", 3},
                                                             {"{\"name\": \"a\"}\n{\"auto-tls\": true}", 2},
                                                             {"{\"name\": \"a\"},\n\"auto-tls\": true", 1},
                                                             {"name: a\n\x04\nauto-tls: true\n", 2},
                                                             {std::string("name: a\n\0\0", 10), 2},
                                                             {"name: a\n%auto-tls: true\n", 2},
                                                             {"name: a\nauto-tls:true\n", 2},
                                                             {"name: a\nauto-tls\n", 2},
                                                             {"wal-dir:\nauto-tls:true\n", 2},
                                                             {"name: a\n: true\n", 2},
                                                             {"name: a\ncert-file: '", 2},
                                                             {"name: a\ncert-file: 'c\nauto-tls: true\n", 2},
                                                             {"name: a\nauto-tls: &true\n", 2},
                                                             {"name: a\nauto-tls: !true\n", 2},
                                                             {"name: a\ndata-dir: \"a\\0b\"\n", 2}}) {
    EXPECT_THAT(std::string(MessageOf(ParseConfigFile(text).status())),
                testing::StartsWith(fmt::format("line {}: ", line)))
        << text;
  }
}

// Either the error has a line, or each setting on another line is read or named in a warning.
TEST(ConfigFile, NoStrayCharacterHidesOtherLines) {
  const std::string clean =
      "name: a\npeer-transport-security:\n  cert-file: 'c'\n  auto-tls: true\ncors: [x]\ndata-dir: d\n";
  const auto whole = ParseConfigFile(clean)->settings;
  for (std::size_t at = 0; at <= clean.size(); ++at) {
    const auto changed_line = std::ranges::count(clean.substr(0, at), '\n') + 1;
    for (const char c : std::string(" \t,:-?!&*|>%@`'\"[]{}\\\x04\x1a\xa0")) {
      const std::string text = std::string(clean).insert(at, 1, c);
      const auto file = ParseConfigFile(text);
      if (!file.ok()) {
        EXPECT_TRUE(MessageOf(file.status()).starts_with("line ")) << text;
        continue;
      }
      for (const auto& [name, setting] : whole) {
        if (setting.line == changed_line || !file->warnings.empty()) continue;
        EXPECT_TRUE(file->settings.contains(name)) << name << " is missing from\n" << text;
      }
    }
  }
}

TEST(ConfigFile, AliasesCountTowardsTheSizeLimit) {
  const auto repeat = [](const std::string& text, int times) {
    std::string all;
    while (times-- > 0) all += text;
    return all;
  };
  std::string doubling = "a0: &a0 []\n";
  for (int i = 0; i < 70; ++i) doubling += fmt::format("a{0}: &a{0} [*a{1}, *a{1}]\n", i + 1, i);
  const std::string large(10'000, 'k');
  for (const std::string& text : {doubling, "a: &a " + large + "\n" + repeat("*a : 1\n", 200),
                                  "a: &a [" + repeat("'',", 5000) + "]\n" + repeat("cors: *a\n", 300),
                                  "a: &a [" + repeat("~,", 5000) + "]\n" + repeat("<<: *a\n", 300),
                                  "%TAG ! " + large + "\n---\ncors: [" + repeat("!a b,", 200) + "]"}) {
    EXPECT_THAT(ParseConfigFile(text).status().ToString(), testing::HasSubstr("more than 1 MiB"))
        << text.substr(0, 20);
  }
  EXPECT_THAT(ParseConfigFile(repeat("[", 3000)).status().ToString(),
              testing::HasSubstr("nested too deeply"));
}

TEST(ConfigFile, WarnsOfUnknownAndRepeatedKeys) {
  EXPECT_THAT(ParseConfigFile("name: a\nname: b\ndata_dir: d")->warnings,
              testing::ElementsAre("line 2: name is repeated; the last value counts",
                                   "line 3: ignoring the unknown setting data_dir"));
}

TEST(ConfigFile, ErrorsNameTheCause) {
  for (const auto& [text, cause] :
       FileFlags{{"ETCD_NAME=a\n", "line 1: expected lines"},
                 {"name: 'a\ndata-dir: d\n", "invalid YAML"},
                 {"name:\n  data-dir: d", "line 2: name takes a value"},
                 {"peer-transport-security:\n\tauto-tls: true", "not tabs"},
                 {"&a {<<: *a}", "contains itself"},
                 {"peer-transport-security:\n\u00a0 auto-tls: true", "line 2: the key or its indentation"},
                 {"client-transport-security: {allowed-cn: a}", "not enforced"}}) {
    EXPECT_THAT(ParseConfigFile(text).status().ToString(), testing::HasSubstr(cause)) << text;
  }
  EXPECT_EQ(MessageOf(ReadConfigText("/").status()), "Is a directory");
}

}  // namespace
}  // namespace cairn::kv
