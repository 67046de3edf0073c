#pragma once

#include <cstddef>
#include <string>
#include <string_view>

#include "jepsen/report/run_report.h"

namespace cairn::jepsen::report {

// Formats summary.txt for 100 columns. Control characters in keys and errors are escaped.
std::string Summary(const RunReport& report);

// Builds text wrapped at kColumns. A longer word is not broken.
class TextPage {
 public:
  static constexpr std::size_t kColumns = 100;

  // Wraps `text`, indenting continuation lines by `indent` spaces. Escapes control characters.
  void Add(std::string_view text, std::size_t indent = 0);
  // Wraps a shell command with backslashes, so that it can be copied.
  void AddCommand(std::string_view command);
  void AddBlank() { text_ += '\n'; }

  const std::string& text() const { return text_; }

 private:
  // Appends `ending` to every line but the last.
  void AddLines(std::string_view text, std::size_t indent, std::string_view ending);

  std::string text_;
};

// The display width of UTF-8 text, assuming one column per code point.
std::size_t Columns(std::string_view text);

// Pad `text` with spaces to `columns`.
std::string PaddedRight(std::string_view text, std::size_t columns);
std::string PaddedLeft(std::string_view text, std::size_t columns);

}  // namespace cairn::jepsen::report
