#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::jepsen {

// A value in the subset of EDN, Clojure's data notation, that histories use.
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

// Reads EDN value by value. Skips comments, commas and tags (#tag {...}).
class EdnReader {
 public:
  // `text` must outlive the reader.
  explicit EdnReader(std::string_view text) : text_(text) {}

  // Enters a list, so that Next() reads its items. Returns false if no list starts here.
  bool EnterList();
  // Returns false at the end of the text or of the entered list, or on malformed input (see error()).
  bool Next(EdnValue& value);

  // The line of the last value read, or of the error.
  std::size_t line() const { return line_; }
  std::string_view error() const { return error_; }

 private:
  static constexpr std::size_t kMaxDepth = 100;

  bool Fail(std::string_view error) {
    error_ = error;
    return false;
  }
  // Skips white space, comments and discarded values. Returns false on an error.
  bool SkipSpace(std::size_t depth);
  bool Read(EdnValue& value, std::size_t depth);
  bool ReadItems(char close, std::vector<EdnValue>& items, std::size_t depth);
  bool ReadString(std::string& text);
  void ReadWord(std::string& text);
  bool ReadAfterHash(EdnValue& value, std::size_t depth);
  void CountLines();

  std::string_view text_;
  std::size_t at_ = 0;
  std::size_t counted_ = 0;  // The offset up to which line_ is counted.
  std::size_t line_ = 1;
  char closes_ = 0;  // Closing bracket of the entered list; 0 if none.
  std::string_view error_;
};

// Serializes a value.
std::string ToEdn(const EdnValue& value);
// Like ToEdn(), but a scalar has no quotes or colon.
std::string TextOf(const EdnValue& value);

}  // namespace cairn::jepsen
