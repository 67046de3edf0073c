#include "jepsen/history/texts.h"

#include <fmt/format.h>
#include <xxhash.h>

#include <algorithm>
#include <cstring>
#include <optional>

#include "raft/base/assert.h"

namespace cairn::jepsen {
namespace {

constexpr TextId kNumeral = TextId{1} << 31;
constexpr std::size_t kBlockBytes = 1 << 20;

// The ID of a canonical decimal number: no sign and no leading zero.
std::optional<TextId> NumeralId(std::string_view text) {
  if (text.empty() || text.size() > 10 || (text[0] == '0' && text.size() > 1)) return std::nullopt;
  std::uint64_t number = 0;
  for (const char digit : text) {
    if (digit < '0' || digit > '9') return std::nullopt;
    number = number * 10 + static_cast<std::uint64_t>(digit - '0');
  }
  if (number >= kNumeral - 1) return std::nullopt;
  return kNumeral | static_cast<TextId>(number);
}

}  // namespace

Texts::Texts() : texts_(1, nullptr), places_(1024, kNoText) {}

TextId Texts::IdOf(std::string_view text) {
  if (const std::optional<TextId> numeral = NumeralId(text)) return *numeral;
  std::size_t place = PlaceOf(text);
  if (places_[place] != kNoText) return places_[place];
  if (texts_.size() * 2 > places_.size()) {
    Grow();
    place = PlaceOf(text);
  }
  const auto id = static_cast<TextId>(texts_.size());
  CAIRN_ASSERT(id < kNumeral, "more than 2^31 different texts");
  texts_.push_back(Store(text));
  places_[place] = id;
  return id;
}

std::string Texts::TextOf(TextId id) const {
  std::string room;
  return std::string(ViewOf(id, room));
}

std::string_view Texts::ViewOf(TextId id, std::string& room) const {
  CAIRN_ASSERT(id != kNoText, "kNoText has no string");
  if (id < kNumeral) return Stored(id);
  room = fmt::to_string(id - kNumeral);
  return room;
}

// The slot that holds `text`, or the empty slot for it.
std::size_t Texts::PlaceOf(std::string_view text) const {
  const std::size_t mask = places_.size() - 1;
  std::size_t place = XXH3_64bits(text.data(), text.size()) & mask;
  while (places_[place] != kNoText && Stored(places_[place]) != text) place = (place + 1) & mask;
  return place;
}

std::string_view Texts::Stored(TextId id) const {
  std::uint32_t size = 0;
  std::memcpy(&size, texts_[id], sizeof(size));
  return {texts_[id] + sizeof(size), size};
}

const char* Texts::Store(std::string_view text) {
  const auto size = static_cast<std::uint32_t>(text.size());
  const std::size_t bytes = sizeof(size) + text.size();
  if (bytes > free_bytes_) {
    free_bytes_ = std::max(bytes, kBlockBytes);
    blocks_.push_back(std::make_unique_for_overwrite<char[]>(free_bytes_));
    free_ = blocks_.back().get();
  }
  char* const begin = free_;
  std::memcpy(begin, &size, sizeof(size));
  std::memcpy(begin + sizeof(size), text.data(), text.size());
  free_ += bytes;
  free_bytes_ -= bytes;
  return begin;
}

void Texts::Grow() {
  places_.assign(places_.size() * 2, kNoText);
  for (TextId id = 1; id < texts_.size(); ++id) places_[PlaceOf(Stored(id))] = id;
}

}  // namespace cairn::jepsen
