#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cairn::jepsen {

// A streaming reader of one JSON object's fields, for histories of gigabytes. It builds no tree, and reads
// several hundred megabytes per second.
//
//   JsonFields fields(line);
//   while (fields.Next()) { if (fields.name() == "start") start = fields.integer(); }
//   if (!fields.error().empty()) ...
class JsonFields {
 public:
  enum class Kind : std::uint8_t { kNull, kBool, kInteger, kString, kOther };

  // `object` must outlive the reader.
  explicit JsonFields(std::string_view object) : at_(object.data()), end_(object.data() + object.size()) {}

  // Advances to the next field. Returns false at the end, or on malformed JSON (see error()).
  bool Next();

  // The current field; valid until the next call of Next().
  std::string_view name() const { return name_; }
  Kind kind() const { return kind_; }
  std::string_view text() const { return text_; }    // For kString.
  std::int64_t integer() const { return integer_; }  // For kInteger; 0 or 1 for kBool.

  std::string_view error() const { return error_; }

 private:
  bool Fail(std::string_view error) {
    error_ = error;
    return false;
  }
  void SkipSpace();
  bool Take(char c);
  bool TakeWord(std::string_view word);
  // Points at the bytes in place, or into `unescaped` if there are escapes.
  bool TakeString(std::string_view& text, std::string& unescaped);
  bool Unescape(std::string& unescaped);
  bool TakeHex(std::uint32_t& code);
  bool TakeNumber();
  bool TakeValue();
  bool SkipNested();
  bool AtEnd();

  const char* at_;
  const char* end_;
  bool begun_ = false;
  std::string_view name_;
  std::string_view text_;
  std::string name_unescaped_;
  std::string text_unescaped_;
  std::int64_t integer_ = 0;
  Kind kind_ = Kind::kNull;
  std::string_view error_;
};

}  // namespace cairn::jepsen
