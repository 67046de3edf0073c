#include "kv/model/text.h"

#include <gtest/gtest.h>

namespace cairn::kv {
namespace {

TEST(Text, PrintableTextIsUnchanged) {
  const std::string text = "caf\u00e9 \u65e5\u672c \U0001f600 C:\\dir \"a\"";
  EXPECT_EQ(EscapeUnprintable(text), text);
  EXPECT_EQ(EscapeInvalidUtf8(text + "\n"), text + "\n");
}

TEST(Text, NothingControlsATerminal) {
  EXPECT_EQ(EscapeUnprintable(std::string("\x1b[2J\n\r\t\x7f\0", 9)), R"(\u001b[2J\n\r\t\u007f\u0000)");
  EXPECT_EQ(EscapeUnprintable("\xc2\x9b\xe2\x80\xa8"), R"(\u009b\u2028)");
  EXPECT_EQ(EscapeUnprintable(std::string({'\xe2', '\x80', '\xae'})), "\\u202e");
}

TEST(Text, EachByteThatIsNotUtf8IsEscaped) {
  EXPECT_EQ(EscapeInvalidUtf8("caf\xe9!"), R"(caf\xe9!)");
  EXPECT_EQ(EscapeInvalidUtf8("\xe2\x82"), R"(\xe2\x82)");                  // Truncated.
  EXPECT_EQ(EscapeInvalidUtf8("\xe0\x80\x8a"), R"(\xe0\x80\x8a)");          // Overlong.
  EXPECT_EQ(EscapeInvalidUtf8("\xed\xa0\x80"), R"(\xed\xa0\x80)");          // A surrogate.
  EXPECT_EQ(EscapeInvalidUtf8("\xf4\x90\x80\x80"), R"(\xf4\x90\x80\x80)");  // Above U+10FFFF.
}

TEST(Text, JsonStringsUseOnlyTheEscapesOfJson) {
  EXPECT_EQ(JsonString("\"\\\x1b\xe9"), R"("\"\\\u001b\\xe9")");
}

TEST(Text, AShellWordExpandsToTheText) {
  EXPECT_EQ(ShellWord("http://10.0.0.1:2380"), "http://10.0.0.1:2380");
  EXPECT_EQ(ShellWord(""), "''");
  EXPECT_EQ(ShellWord("a'$(b) ~"), R"('a'\''$(b) ~')");
  EXPECT_EQ(ShellWord("a'\n\xe9"), R"($'a\047\012\351')");
}

}  // namespace
}  // namespace cairn::kv
