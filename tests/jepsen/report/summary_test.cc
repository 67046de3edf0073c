#include "jepsen/report/summary.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

namespace cairn::jepsen::report {
namespace {

TEST(Summary, EscapesControlCharacters) {
  RunReport report;
  report.verdict_file.command =
      "a\x1b]0;title\x07\nb\xc2\x9b"
      "31m";
  EXPECT_THAT(Summary(report), ::testing::EndsWith("  a\\u001b]0;title\\u0007\\u000ab\\u009b31m\n"));
}

}  // namespace
}  // namespace cairn::jepsen::report
