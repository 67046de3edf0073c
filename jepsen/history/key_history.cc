#include "jepsen/history/key_history.h"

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

TextPool::TextPool() : texts_(1, nullptr), slots_(1024, kNoText) {}

TextId TextPool::IdOf(std::string_view text) {
  if (const std::optional<TextId> numeral = NumeralId(text)) return *numeral;
  std::size_t slot = SlotOf(text);
  if (slots_[slot] != kNoText) return slots_[slot];
  if (texts_.size() * 2 > slots_.size()) {
    Grow();
    slot = SlotOf(text);
  }
  const auto id = static_cast<TextId>(texts_.size());
  CAIRN_ASSERT(id < kNumeral, "more than 2^31 different texts");
  texts_.push_back(Store(text));
  slots_[slot] = id;
  return id;
}

std::string TextPool::TextOf(TextId id) const {
  std::string scratch;
  return std::string(ViewOf(id, scratch));
}

std::string_view TextPool::ViewOf(TextId id, std::string& scratch) const {
  CAIRN_ASSERT(id != kNoText, "kNoText has no string");
  if (id < kNumeral) return Stored(id);
  scratch = fmt::to_string(id - kNumeral);
  return scratch;
}

// The slot that holds `text`, or the empty slot for it.
std::size_t TextPool::SlotOf(std::string_view text) const {
  const std::size_t mask = slots_.size() - 1;
  std::size_t slot = XXH3_64bits(text.data(), text.size()) & mask;
  while (slots_[slot] != kNoText && Stored(slots_[slot]) != text) slot = (slot + 1) & mask;
  return slot;
}

std::string_view TextPool::Stored(TextId id) const {
  std::uint32_t size = 0;
  std::memcpy(&size, texts_[id], sizeof(size));
  return {texts_[id] + sizeof(size), size};
}

const char* TextPool::Store(std::string_view text) {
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

void TextPool::Grow() {
  slots_.assign(slots_.size() * 2, kNoText);
  for (TextId id = 1; id < texts_.size(); ++id) slots_[SlotOf(Stored(id))] = id;
}

namespace {

const char* NameOf(KeyCall call) {
  switch (call) {
    case KeyCall::kGet:
      return "get";
    case KeyCall::kPut:
      return "put";
    case KeyCall::kCas:
      return "cas";
    case KeyCall::kDelete:
      return "delete";
    case KeyCall::kAppend:
      break;
  }
  return "append";
}

}  // namespace

Operation ToOperation(const KeyOperation& operation, const TextPool& texts) {
  const auto text = [&texts](TextId id) {
    return id == kNoText ? nlohmann::json(nullptr) : nlohmann::json(texts.TextOf(id));
  };
  Operation record{.process = operation.process,
                   .f = NameOf(operation.call),
                   .start = operation.start,
                   .outcome = operation.known ? CallOutcome::kOk : CallOutcome::kUnknown};
  if (operation.end != KeyOperation::kNever) record.end = operation.end;
  if (operation.revision != 0) record.revision = operation.revision;
  if (operation.key != kNoText) record.fields["key"] = text(operation.key);
  if (operation.call != KeyCall::kDelete) record.fields["value"] = text(operation.value);
  if (operation.call == KeyCall::kCas) record.fields["from"] = text(operation.from);
  if (operation.known && operation.call == KeyCall::kCas) record.fields["swapped"] = operation.applied;
  if (operation.known && operation.call == KeyCall::kDelete) {
    record.fields["deleted"] = operation.applied ? 1 : 0;
  }
  if (operation.version != KeyOperation::kNotReported) record.fields["version"] = operation.version;
  if (operation.mod_revision != 0) record.fields["mod_revision"] = operation.mod_revision;
  return record;
}

}  // namespace cairn::jepsen
