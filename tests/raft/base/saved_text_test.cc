#include "raft/base/saved_text.h"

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

TEST(DecodeText, EverySavedFormGivesTheCleanText) {
  using namespace std::string_view_literals;
  for (const std::string_view saved :
       {"a\n\U0001f600\n"sv, "a\r\n\U0001f600\r\n"sv, "a\r\U0001f600\r"sv,
        "\ufeffa\n\ufeff\ufeff\U0001f600\n"sv, "\xFF\xFE\x61\0\r\0\n\0\x3D\xD8\0\xDE\r\0\n\0"sv,
        "\xFE\xFF\0\x61\0\n\xD8\x3D\xDE\0\0\n"sv})
    EXPECT_EQ(DecodeText(saved).value_or("error"), "a\n\U0001f600\n");
}

TEST(DecodeText, AMarkWithinALineAndOtherBytesStay) {
  EXPECT_EQ(DecodeText("a\ufeff\xE9\n").value(), "a\ufeff\xE9\n");
  EXPECT_EQ(DecodeText("\ufeffa\r\n", Lines::kVerbatim).value(), "\ufeffa\r\n");
}

TEST(DecodeText, BrokenUtf16IsAnError) {
  for (const std::string_view broken : {"\xFF\xFE\x61", "\xFF\xFE\x3D\xD8", "\xFF\xFE\x01\xDE\x61\x61"})
    EXPECT_TRUE(absl::IsInvalidArgument(DecodeText(broken).status()));
}

}  // namespace
}  // namespace cairn
