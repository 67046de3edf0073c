#include "raft/base/utf8.h"

#include <gtest/gtest.h>

namespace cairn {
namespace {

TEST(ByteOrderMark, EveryLeadingMarkIsSkipped) {
  EXPECT_EQ(SkipByteOrderMarks("\ufeffkey"), "key");
  EXPECT_EQ(SkipByteOrderMarks("\ufeff\ufeffkey"), "key");
  EXPECT_EQ(SkipByteOrderMarks(kByteOrderMark), "");
}

TEST(ByteOrderMark, OtherBytesAreKept) {
  for (const std::string_view text : {"", "key", "key\ufeff", "\xEF\xBB", "\xFF\xFEk"}) {
    EXPECT_EQ(SkipByteOrderMarks(text), text);
  }
}

TEST(ByteOrderMark, Utf16IsRecognizedInBothByteOrders) {
  EXPECT_TRUE(HasUtf16ByteOrderMark("\xFF\xFEk"));
  EXPECT_TRUE(HasUtf16ByteOrderMark("\xFE\xFF"));
  for (const std::string_view text : {"", "\xFF", "\xFF\xFF", "k\xFF\xFE", "\ufeff"}) {
    EXPECT_FALSE(HasUtf16ByteOrderMark(text));
  }
}

}  // namespace
}  // namespace cairn
