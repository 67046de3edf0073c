#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/key_history.h"

namespace cairn::jepsen {

// The strings that gets returned for one key. States that are a prefix of none need not be distinguished.
class SeenTexts {
 public:
  // `texts` must outlive this object.
  SeenTexts(std::span<const KeyOperation> operations, const TextPool& texts);

  // Whether some observed string starts with `text`.
  bool HasPrefix(std::string_view text) const;

  // True if the key has no puts. Every state is then a prefix or an extension of longest().
  bool only_grows() const { return only_grows_; }
  std::string_view longest() const { return longest_; }

 private:
  std::deque<std::string> numerals_;    // Storage for numbers, which the pool does not store.
  std::vector<std::string_view> seen_;  // Sorted.
  std::string_view longest_;
  bool only_grows_ = true;
};

// The model of a key that holds a string, with get, put and append.
class AppendText {
 public:
  // `texts` must outlive this state and its successors.
  AppendText(const TextPool& texts, TextId initial, std::span<const KeyOperation> operations)
      : texts_(&texts),
        seen_(std::make_shared<const SeenTexts>(operations, texts)),
        text_(texts.TextOf(initial)) {}

  std::optional<AppendText> After(const KeyOperation& operation) const;
  std::uint64_t Hash() const;

 private:
  const TextPool* texts_;
  std::shared_ptr<const SeenTexts> seen_;  // Shared by all states of a search.
  std::string text_;                       // Empty if unobservable_.
  bool unobservable_ = false;  // No get saw this string or an extension. All such states are equal.
};

}  // namespace cairn::jepsen
