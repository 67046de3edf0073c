#include "cmd/cairnctl/commands/transfer/json_scanner.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <utility>

#include "cmd/cairnctl/cli/exit_code.h"
#include "raft/base/status.h"
#include "raft/base/utf8.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

constexpr std::size_t kScannedBytesMax = 256 << 20;  // Escapes make a value up to six times as long.
constexpr int kScannedDepthMax = 64;

absl::Status NotUtf8() { return BadInput("the text is not UTF-8; save the file as UTF-8"); }
absl::Status ValueTooLong() { return BadInput("a value is not closed within 256 MiB"); }

bool IsInLiteral(int c) {
  return c != EOF && (absl::ascii_isalnum(static_cast<unsigned char>(c)) || c == '-' || c == '+' || c == '.');
}

}  // namespace

int JsonScanner::Read() {
  return getc_unlocked(file_);  // NOLINT(concurrency-mt-unsafe): one thread reads the file.
}

int JsonScanner::Take() {
  if (next_ == EOF) return EOF;
  ++bytes_read_;
  if (next_ == '\n') ++line_;
  return std::exchange(next_, Read());
}

int JsonScanner::Peek() {
  while (next_ == ' ' || next_ == '\t' || next_ == '\r' || next_ == '\n') Take();
  return next_;
}

bool JsonScanner::TakeIf(char wanted) { return Peek() == wanted && Take() == wanted; }

absl::Status JsonScanner::Expect(char wanted) {
  return TakeIf(wanted) ? absl::OkStatus() : Unexpected(fmt::format("'{}'", wanted));
}

absl::Status JsonScanner::Unexpected(std::string_view wanted) {
  if (next_ == EOF)
    return BadInput("the object is not closed, so the file is incomplete, as after an interrupted export");
  if (next_ == 0 || next_ >= 0xFE) return NotUtf8();
  return BadInput(fmt::format("the object is not valid JSON: expected {}", wanted));
}

// Most of a file's bytes pass through this loop.
void JsonScanner::AppendPlainRun(std::string& text) {
  std::array<char, 256> run{};
  std::size_t size = 0;
  int c = next_;
  for (; size < run.size() && c >= ' ' && c != '"' && c != '\\'; c = Read())
    run[size++] = static_cast<char>(c);
  next_ = c;
  bytes_read_ += size;
  if (size > sizeof(std::string)) text.reserve(text.size() + size + 1);  // With the closing quotation mark.
  text.append(run.data(), size);
}

absl::Status JsonScanner::AppendString(std::string& text) {
  text += static_cast<char>(Take());
  for (bool escaped = false;;) {
    if (!escaped) AppendPlainRun(text);
    if (next_ == '\n') return BadInput("a string is not closed; write a line break as \\n");
    if (next_ < ' ') return Unexpected("an escape for a control character");
    if (text.size() >= kScannedBytesMax) return ValueTooLong();
    const int c = Take();
    text += static_cast<char>(c);
    if (c == '"' && !escaped) return absl::OkStatus();
    escaped = !escaped && c == '\\';
  }
}

absl::StatusOr<std::string> JsonScanner::TakeString() {
  std::string text;
  CAIRN_RETURN_IF_ERROR(AppendString(text));
  const bool is_ascii =
      std::ranges::all_of(text, [](char c) { return static_cast<unsigned char>(c) < 0x80; });
  if (!is_ascii && !IsUtf8(text)) return NotUtf8();
  if (text.find('\\') == std::string::npos) {
    text.pop_back();
    text.erase(0, 1);
    return text;
  }
  nlohmann::json decoded = ParseJson(text);
  if (!decoded.is_string()) return BadInput("the object is not valid JSON: a string has an invalid escape");
  return std::move(decoded.get_ref<std::string&>());
}

absl::StatusOr<std::string> JsonScanner::TakeName() {
  if (Peek() != '"') return Unexpected("a field's name in double quotes");
  CAIRN_ASSIGN_OR_RETURN(std::string name, TakeString());
  CAIRN_RETURN_IF_ERROR(Expect(':'));
  return name;
}

absl::StatusOr<std::string> JsonScanner::TakeValue() {
  std::string text;
  int depth = 0;
  do {
    const int c = Peek();
    if (c == '"') {
      CAIRN_RETURN_IF_ERROR(AppendString(text));
    } else if (IsInLiteral(c)) {
      while (IsInLiteral(next_) && text.size() < kScannedBytesMax) text += static_cast<char>(Take());
      if (depth > 0) text += ' ';
    } else if (c == '{' || c == '[' || (depth > 0 && (c == '}' || c == ']' || c == ',' || c == ':'))) {
      if (c == '}' || c == ']') --depth;
      if ((c == '{' || c == '[') && ++depth > kScannedDepthMax)
        return BadInput("the object is nested too deeply");
      text += static_cast<char>(Take());
    } else {
      return Unexpected("a value");
    }
    if (text.size() >= kScannedBytesMax) return ValueTooLong();
  } while (depth > 0);
  const bool is_number = text.size() < 20 && text[0] != '0' && std::ranges::all_of(text, absl::ascii_isdigit);
  if (is_number || IsValidJson(text)) return text;
  if (next_ == EOF) return Unexpected("");
  return IsUtf8(text) ? BadInput("the object is not valid JSON: a value is malformed") : NotUtf8();
}

}  // namespace cairn::ctl
