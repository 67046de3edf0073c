#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::jepsen {

// A value in EDN, Clojure's notation, as far as histories use it.
struct EdnValue {
  enum class Kind : std::uint8_t {
    kNil,
    kText,     // A string, without its quotes.
    kKeyword,  // Without its colon.
    kAtom,     // A number, a symbol or a character, as it is written.
    kList,     // (...), [...] or #{...}.
    kMap,      // {...}: key, value, key, value.
  };

  Kind kind = Kind::kNil;
  std::string text = {};
  std::vector<EdnValue> items = {};

  // The value of a keyword in a map; null where there is none.
  const EdnValue* Find(std::string_view keyword) const;
  bool IsPair() const { return kind == Kind::kList && items.size() == 2; }
};

// Reads EDN value by value. Comments, commas and tags (#tag {...}) are passed over.
class EdnReader {
 public:
  // `text` has to outlive this.
  explicit EdnReader(std::string_view text) : text_(text) {}

  // Steps into a list, so that Next() reads what is in it. False if there is none here.
  bool EnterList();
  // False at the end: that of the text, or of the list that was entered; and where it cannot be read: see
  // error().
  bool Next(EdnValue& value);

  // Of the value that Next() read; where there is an error, of its place.
  std::size_t line() const { return line_; }
  std::string_view error() const { return error_; }

 private:
  static constexpr std::size_t kDeepest = 100;

  bool Fail(std::string_view error) {
    error_ = error;
    return false;
  }
  // Passes over what means nothing. False if that cannot be read.
  bool SkipSpace(std::size_t depth);
  bool Read(EdnValue& value, std::size_t depth);
  bool ReadItems(char close, std::vector<EdnValue>& items, std::size_t depth);
  bool ReadString(std::string& text);
  void ReadWord(std::string& text);
  bool ReadAfterHash(EdnValue& value, std::size_t depth);
  void CountLines();

  std::string_view text_;
  std::size_t at_ = 0;
  std::size_t counted_ = 0;  // line_ is right for this place.
  std::size_t line_ = 1;
  char closes_ = 0;  // Of the list that was entered; 0: none.
  std::string_view error_;
};

// The same as text: strings in quotes, keywords with their colon.
std::string ToEdn(const EdnValue& value);
// A value that is no list or map as its bare text: without quotes and colon.
std::string TextOf(const EdnValue& value);
std::string EdnQuoted(std::string_view text);

}  // namespace cairn::jepsen
