#pragma once

#include <cstddef>
#include <string>
#include <string_view>
#include <utility>

// UTF-8 as in RFC 3629: overlong forms, surrogates and code points above U+10FFFF are invalid.
namespace cairn {

// The length in bytes and the code point of the first character; {0, 0} if it is invalid or `text` is empty.
std::pair<std::size_t, char32_t> DecodeUtf8(std::string_view text);

bool IsUtf8(std::string_view text);

void AppendUtf8(std::string& out, char32_t point);

}  // namespace cairn
