#include "jepsen/report/text_page.h"

#include <algorithm>

#include "jepsen/history/printable.h"

namespace cairn::jepsen::report {
namespace {

std::string Spaces(std::string_view text, std::size_t columns) {
  return std::string(columns - std::min(columns, Columns(text)), ' ');
}

}  // namespace

void TextPage::Add(std::string_view text, std::size_t indent) { AddLines(text, indent, ""); }

void TextPage::AddCommand(std::string_view command) { AddLines("  " + std::string(command), 6, " \\"); }

void TextPage::AddLines(std::string_view text, std::size_t indent, std::string_view ending) {
  const std::size_t columns = kColumns - ending.size();
  std::string rest = Printable(text);
  rest.resize(rest.find_last_not_of(' ') + 1);
  while (Columns(rest) > columns) {
    // Break at the last space that fits, ignoring indentation.
    std::size_t space = std::string::npos;
    for (std::size_t i = rest.find_first_not_of(' '); i < rest.size(); ++i) {
      if (rest[i] != ' ') continue;
      if (space != std::string::npos && Columns(std::string_view(rest).substr(0, i)) > columns) break;
      space = i;
    }
    if (space == std::string::npos) break;
    text_ += rest.substr(0, rest.find_last_not_of(' ', space) + 1) + std::string(ending) + '\n';
    const std::size_t next = rest.find_first_not_of(' ', space);
    if (next == std::string::npos) return;
    rest.replace(0, next, indent, ' ');
  }
  text_ += rest + '\n';
}

std::size_t Columns(std::string_view text) {
  return static_cast<std::size_t>(std::count_if(text.begin(), text.end(), [](char byte) {
    return (static_cast<unsigned char>(byte) & 0xC0) != 0x80;  // Skips continuation bytes.
  }));
}

std::string PaddedRight(std::string_view text, std::size_t columns) {
  return std::string(text) + Spaces(text, columns);
}

std::string PaddedLeft(std::string_view text, std::size_t columns) {
  return Spaces(text, columns) + std::string(text);
}

}  // namespace cairn::jepsen::report
