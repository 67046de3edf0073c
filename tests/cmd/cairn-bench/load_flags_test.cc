#include "cmd/cairn-bench/load_flags.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <string>
#include <vector>

namespace cairn::bench {
namespace {

using ::testing::HasSubstr;

struct Parsed {
  LoadCommand command;
  std::string output;  // On stderr.
};

// The words of a command line after "cairn-bench".
Parsed Parse(std::vector<std::string> words) {
  std::vector<char*> arguments;
  for (std::string& word : words) arguments.push_back(word.data());
  ::testing::internal::CaptureStderr();
  LoadCommand command =
      ParseLoad(FindOperationKind(words[0]), static_cast<int>(words.size()), arguments.data());
  return {.command = std::move(command), .output = ::testing::internal::GetCapturedStderr()};
}

TEST(LoadFlags, SetTheLoadOptions) {
  const Parsed parsed =
      Parse({"range", "--range-size", "1000", "--keys", "zipf", "--zipf-exponent", "1.2", "--rate", "500",
             "--duration", "0.5", "--pid", "17,18", "--html", "page.html"});
  ASSERT_EQ(parsed.command.exit_code, std::nullopt) << parsed.output;
  const LoadOptions& options = parsed.command.options;
  EXPECT_EQ(options.operation, "range");
  EXPECT_EQ(options.range_size, 1000);
  EXPECT_EQ(options.keys, KeyOrder::kZipf);
  EXPECT_EQ(options.zipf_exponent, 1.2);
  EXPECT_EQ(options.rate, 500);
  EXPECT_EQ(options.duration, std::chrono::milliseconds(500));
  EXPECT_EQ(options.servers, (std::vector<pid_t>{17, 18}));
  EXPECT_EQ(parsed.command.html, "page.html");
}

struct InvalidFlags {
  std::vector<std::string> words;
  std::string response;
};

class LoadFlagErrors : public ::testing::TestWithParam<InvalidFlags> {};

TEST_P(LoadFlagErrors, AreReported) {
  const Parsed parsed = Parse(GetParam().words);
  EXPECT_EQ(parsed.command.exit_code, 2);
  EXPECT_THAT(parsed.output, HasSubstr(GetParam().response));
}

INSTANTIATE_TEST_SUITE_P(
    All, LoadFlagErrors,
    ::testing::Values(InvalidFlags{{"put", "--clients", "0"}, "--clients"},
                      InvalidFlags{{"put", "--keys", "random"}, "--keys"},
                      InvalidFlags{{"put", "--rate", "-1"}, "--rate"},
                      InvalidFlags{{"put", "--range-size", "5"}, "--range-size"},
                      InvalidFlags{{"put", "--total", "5", "--duration", "5"}, "--total excludes --duration"},
                      InvalidFlags{{"put", "--endpoints", "ftp://a:1"}, "the scheme"},
                      InvalidFlags{{"put", "--cacert", "/dev/null"}, "/dev/null: no certificate in PEM form"},
                      InvalidFlags{{"put", "--key-size", "8", "--key-space", "100000000"},
                                   "--key-size has to be 9 or more"},
                      InvalidFlags{{"range", "--range-size", "500", "--key-space", "100"},
                                   "make --range-size smaller"}));

}  // namespace
}  // namespace cairn::bench
