#pragma once

#include <fmt/format.h>

#include <cstddef>
#include <string>
#include <string_view>

namespace cairn {

// Bytes in hexadecimal, 16 a line, for golden files; lines of zeroes are left out.
inline std::string HexDump(std::string_view bytes) {
  std::string text;
  for (std::size_t at = 0; at < bytes.size(); at += 16) {
    const std::string_view line = bytes.substr(at, 16);
    if (line.find_first_not_of('\0') == std::string_view::npos) continue;
    text += fmt::format("{:06x} ", at);
    for (const char c : line) text += fmt::format(" {:02x}", static_cast<unsigned char>(c));
    text += '\n';
  }
  return text;
}

}  // namespace cairn
