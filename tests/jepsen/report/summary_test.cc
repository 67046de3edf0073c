#include "jepsen/report/summary.h"

#include <gtest/gtest.h>

namespace cairn::jepsen::report {
namespace {

TEST(TextPage, BreaksBetweenWordsAndIndents) {
  TextPage page;
  const std::string word(39, 'a');
  page.Add("  " + word + " " + word + " " + word + " " + word, 6);
  EXPECT_EQ(page.text(), "  " + word + " " + word + "\n      " + word + " " + word + "\n");
}

TEST(TextPage, ALongWordIsNotBroken) {
  TextPage page;
  const std::string word(150, 'a');
  page.Add("  " + word + " b", 2);
  EXPECT_EQ(page.text(), "  " + word + "\n  b\n");
}

TEST(TextPage, NoLineEndsInSpaces) {
  TextPage page;
  page.Add("  a  ");
  page.Add("   ");
  EXPECT_EQ(page.text(), "  a\n\n");
}

TEST(TextPage, CountsCodePointsNotBytes) {
  TextPage page;
  std::string blocks;
  for (std::size_t i = 0; i < TextPage::kColumns; ++i) blocks += "█";
  page.Add(blocks);
  EXPECT_EQ(page.text(), blocks + "\n");
  EXPECT_EQ(PaddedLeft("→ 4", 5), "  → 4");
}

TEST(TextPage, ACommandOfSeveralLinesCanBeCopied) {
  TextPage page;
  const std::string word(60, 'a');
  page.AddCommand(word + " " + word);
  EXPECT_EQ(page.text(), "  " + word + " \\\n      " + word + "\n");
}

TEST(TextPage, EscapesControlCharacters) {
  TextPage page;
  page.Add(
      "a\x1b]0;title\x07\nb\xc2\x9b"
      "31m");
  EXPECT_EQ(page.text(), "a\\u001b]0;title\\u0007\\u000ab\\u009b31m\n");
}

}  // namespace
}  // namespace cairn::jepsen::report
