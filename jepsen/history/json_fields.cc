#include "jepsen/history/json_fields.h"

#include <charconv>
#include <cstddef>
#include <system_error>

#include "raft/utf8/utf8.h"

namespace cairn::jepsen {

bool JsonFields::Next() {
  SkipSpace();
  if (!begun_) {
    begun_ = true;
    if (!Take('{')) return Fail("expected a JSON object");
    SkipSpace();
    if (Take('}')) return AtEnd();
  } else {
    if (Take('}')) return AtEnd();
    if (!Take(',')) return Fail("the object is truncated, or a comma is missing");
    SkipSpace();
  }
  if (!TakeString(name_, name_unescaped_)) return Fail("the name of a field is missing or broken");
  SkipSpace();
  if (!Take(':')) return Fail("a colon is missing");
  SkipSpace();
  return TakeValue() || Fail("the value of a field is missing or broken");
}

void JsonFields::SkipSpace() {
  while (at_ != end_ && (*at_ == ' ' || *at_ == '\t' || *at_ == '\r' || *at_ == '\n')) ++at_;
}

bool JsonFields::Take(char c) {
  if (at_ == end_ || *at_ != c) return false;
  ++at_;
  return true;
}

bool JsonFields::TakeWord(std::string_view word) {
  if (!std::string_view(at_, static_cast<std::size_t>(end_ - at_)).starts_with(word)) return false;
  at_ += word.size();
  return true;
}

bool JsonFields::TakeString(std::string_view& text, std::string& unescaped) {
  if (!Take('"')) return false;
  const char* const begin = at_;
  while (at_ != end_ && *at_ != '"' && *at_ != '\\') ++at_;
  if (at_ == end_) return false;
  if (*at_ == '"') {
    text = {begin, static_cast<std::size_t>(at_++ - begin)};
    return true;
  }
  unescaped.assign(begin, at_);
  while (!Take('"')) {
    if (at_ == end_) return false;
    if (*at_ == '\\') {
      if (!Unescape(unescaped)) return false;
    } else {
      unescaped += *at_++;
    }
  }
  text = unescaped;
  return true;
}

bool JsonFields::Unescape(std::string& unescaped) {
  constexpr std::string_view kLetters = "\"\\/bfnrt";
  constexpr std::string_view kMeanings = "\"\\/\b\f\n\r\t";
  ++at_;
  if (at_ == end_) return false;
  const char letter = *at_++;
  if (letter != 'u') {
    const std::size_t which = kLetters.find(letter);
    if (which == std::string_view::npos) return false;
    unescaped += kMeanings[which];
    return true;
  }
  std::uint32_t code = 0;
  if (!TakeHex(code)) return false;
  if (code >= 0xD800 && code < 0xDC00) {  // A high surrogate.
    std::uint32_t low = 0;
    if (!TakeWord("\\u") || !TakeHex(low) || low < 0xDC00 || low > 0xDFFF) return false;
    code = 0x10000 + ((code - 0xD800) << 10) + (low - 0xDC00);
  }
  AppendUtf8(unescaped, code);
  return true;
}

bool JsonFields::TakeHex(std::uint32_t& code) {
  if (end_ - at_ < 4) return false;
  const auto [rest, error] = std::from_chars(at_, at_ + 4, code, 16);
  if (error != std::errc() || rest != at_ + 4) return false;
  at_ += 4;
  return true;
}

bool JsonFields::TakeNumber() {
  const auto [rest, error] = std::from_chars(at_, end_, integer_);
  if (error == std::errc::invalid_argument) return false;
  // Member IDs exceed int64 but are valid JSON.
  kind_ = error == std::errc() ? Kind::kInteger : Kind::kOther;
  at_ = rest;
  // A fraction or an exponent makes it kOther.
  while (at_ != end_ && (*at_ == '.' || *at_ == 'e' || *at_ == 'E' || *at_ == '+' || *at_ == '-' ||
                         (*at_ >= '0' && *at_ <= '9'))) {
    kind_ = Kind::kOther;
    ++at_;
  }
  return true;
}

bool JsonFields::TakeValue() {
  if (at_ == end_) return false;
  integer_ = 0;
  switch (*at_) {
    case '"':
      kind_ = Kind::kString;
      return TakeString(text_, text_unescaped_);
    case 'n':
      kind_ = Kind::kNull;
      return TakeWord("null");
    case 't':
      kind_ = Kind::kBool;
      integer_ = 1;
      return TakeWord("true");
    case 'f':
      kind_ = Kind::kBool;
      return TakeWord("false");
    case '{':
    case '[':
      kind_ = Kind::kOther;
      return SkipNested();
    default:
      return TakeNumber();
  }
}

// Skips to the matching bracket without validating the content, which is unused.
bool JsonFields::SkipNested() {
  std::size_t depth = 0;
  std::string_view text;
  std::string unescaped;
  while (at_ != end_) {
    if (*at_ == '"') {
      if (!TakeString(text, unescaped)) return false;
      continue;
    }
    const char c = *at_++;
    if (c == '{' || c == '[') ++depth;
    if ((c == '}' || c == ']') && --depth == 0) return true;
  }
  return false;
}

bool JsonFields::AtEnd() {
  SkipSpace();
  return at_ == end_ ? false : Fail("something follows the object");
}

}  // namespace cairn::jepsen
