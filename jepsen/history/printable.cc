#include "jepsen/history/printable.h"

#include <fmt/format.h>

namespace cairn::jepsen {

std::string Printable(std::string_view text) {
  const auto byte = [text](std::size_t i) -> unsigned { return static_cast<unsigned char>(text[i]); };
  std::string printable;
  for (std::size_t i = 0; i < text.size(); ++i) {
    const bool is_c1 = byte(i) == 0xC2 && i + 1 < text.size() && (byte(i + 1) & 0xE0U) == 0x80;
    if (is_c1) ++i;
    if (is_c1 || byte(i) < 0x20 || byte(i) == 0x7F) {
      printable += fmt::format("\\u{:04x}", byte(i));
    } else {
      printable += text[i];
    }
  }
  return printable;
}

}  // namespace cairn::jepsen
