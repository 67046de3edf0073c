#include "raft/base/saved_text.h"

#include <absl/strings/str_join.h>
#include <absl/strings/str_replace.h>
#include <absl/strings/str_split.h>
#include <iconv.h>

namespace cairn {

std::string_view SkipByteOrderMarks(std::string_view text) {
  while (text.starts_with(kByteOrderMark)) text.remove_prefix(sizeof(kByteOrderMark) - 1);
  return text;
}

bool HasUtf16ByteOrderMark(std::string_view bytes) {
  return bytes.starts_with("\xFF\xFE") || bytes.starts_with("\xFE\xFF");
}

absl::StatusOr<std::string> DecodeText(std::string_view bytes, Lines lines) {
  std::string text(bytes);
  if (HasUtf16ByteOrderMark(bytes)) {
    iconv_t converter = ::iconv_open("UTF-8", "UTF-16");
    if (reinterpret_cast<std::intptr_t>(converter) == -1)
      return absl::InvalidArgumentError("this system cannot read UTF-16; save the file as UTF-8");
    std::string utf8(text.size() / 2 * 3, '\0');
    char* in = text.data();
    char* out = utf8.data();
    std::size_t in_left = text.size();
    std::size_t out_left = utf8.size();
    ::iconv(converter, &in, &in_left, &out, &out_left);
    ::iconv_close(converter);
    if (in_left > 0) return absl::InvalidArgumentError("invalid UTF-16; save the file as UTF-8");
    text.assign(utf8, 0, utf8.size() - out_left);
  }
  if (lines == Lines::kVerbatim) return text;
  absl::StrReplaceAll({{"\r\n", "\n"}, {"\r", "\n"}}, &text);
  if (!text.contains(kByteOrderMark)) return text;
  return absl::StrJoin(absl::StrSplit(text, '\n'), "\n", [](std::string* out, absl::string_view line) {
    out->append(SkipByteOrderMarks({line.data(), line.size()}));
  });
}

}  // namespace cairn
