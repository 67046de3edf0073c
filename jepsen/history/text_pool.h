#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::jepsen {

// An interned string. IDs are equal exactly if the strings are.
using TextId = std::uint32_t;

// No value; distinct from the empty string.
constexpr TextId kNoText = 0;

// A value that differs from every interned string.
constexpr TextId kOtherText = ~TextId{0};

// Interns strings, so that ten million operations fit in memory and compare quickly. Most values are decimal
// numbers below 2^31 - 1, which are encoded in the ID and need no storage.
class TextPool {
 public:
  TextPool();

  TextId IdOf(std::string_view text);
  // REQUIRES: `id` comes from this pool and is not kNoText.
  std::string TextOf(TextId id) const;
  // Like TextOf(), without a copy. A number is formatted into `scratch`.
  std::string_view ViewOf(TextId id, std::string& scratch) const;

 private:
  std::size_t SlotOf(std::string_view text) const;
  std::string_view Stored(TextId id) const;
  const char* Store(std::string_view text);
  void Grow();

  std::vector<const char*> texts_;  // Length-prefixed strings, by ID.
  // An open-addressing hash table of IDs, at most half full. Its size is a power of two.
  std::vector<TextId> slots_;
  std::vector<std::unique_ptr<char[]>> blocks_;
  char* free_ = nullptr;  // The rest of the last block.
  std::size_t free_bytes_ = 0;
};

}  // namespace cairn::jepsen
