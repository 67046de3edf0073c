#include "jepsen/report/error_texts.h"

#include <gtest/gtest.h>

#include <string>

namespace cairn::jepsen::report {
namespace {

TEST(ErrorTexts, GroupsMessagesThatDifferOnlyInNumbers) {
  ErrorTexts errors;
  errors.Add("no leader", 30);
  errors.Add("revision 17 is compacted; oldest readable is 400", 20);
  errors.Add("revision 1 is compacted; oldest readable is 9", 10);
  const std::vector<ErrorText> sorted = errors.Sorted();
  ASSERT_EQ(sorted.size(), 2U);
  EXPECT_EQ(sorted[0].text, "revision 17 is compacted; oldest readable is 400");
  EXPECT_EQ(sorted[0].times, 2);
  EXPECT_EQ(sorted[0].first, 10);
  EXPECT_EQ(sorted[1].text, "no leader");
}

TEST(ErrorTexts, CountsOverflowAsOtherErrors) {
  ErrorTexts errors;
  std::string text;
  for (std::size_t i = 0; i < 10 * ErrorTexts::kMaxDistinct; ++i) errors.Add(text += 'x', 0);
  std::int64_t times = 0;
  for (const ErrorText& error : errors.Sorted()) times += error.times;
  EXPECT_EQ(errors.Sorted().size(), ErrorTexts::kMaxDistinct + 1);
  EXPECT_EQ(errors.Sorted().front().text, "other errors");
  EXPECT_EQ(times, 10 * static_cast<std::int64_t>(ErrorTexts::kMaxDistinct));
}

}  // namespace
}  // namespace cairn::jepsen::report
