#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <string_view>

// Text as users' editors and shells save it.
namespace cairn {

inline constexpr char kByteOrderMark[] = "\xEF\xBB\xBF";

// Removes every leading mark: concatenating files can leave several.
[[nodiscard]] std::string_view SkipByteOrderMarks(std::string_view text);
[[nodiscard]] bool HasUtf16ByteOrderMark(std::string_view bytes);

enum class Lines : std::uint8_t {
  kPlain,     // CRLF and CR become LF, and no line begins with a byte order mark, as after `cat a b`.
  kVerbatim,  // Only the encoding changes.
};

// Converts to UTF-8 what its byte order mark declares to be UTF-16; other bytes are not validated. It must
// not be given a secret or a raw value, in which every byte counts.
absl::StatusOr<std::string> DecodeText(std::string_view bytes, Lines lines = Lines::kPlain);

}  // namespace cairn
