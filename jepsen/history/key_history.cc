#include "jepsen/history/key_history.h"

#include <fmt/format.h>

#include <optional>

#include "raft/base/assert.h"

namespace cairn::jepsen {
namespace {

constexpr TextId kNumeral = TextId{1} << 31;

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

TextId TextPool::IdOf(std::string_view text) {
  if (const std::optional<TextId> numeral = NumeralId(text)) return *numeral;
  if (const auto known = ids_.find(text); known != ids_.end()) return known->second;
  texts_.push_back(std::make_unique<std::string>(text));
  const auto id = static_cast<TextId>(texts_.size());
  CAIRN_ASSERT(id < kNumeral, "more than 2^31 different texts");
  ids_.emplace(std::string_view(*texts_.back()), id);
  return id;
}

std::string TextPool::TextOf(TextId id) const {
  std::string scratch;
  return std::string(ViewOf(id, scratch));
}

std::string_view TextPool::ViewOf(TextId id, std::string& scratch) const {
  CAIRN_ASSERT(id != kNoText, "kNoText has no string");
  if (id < kNumeral) return *texts_[id - 1];
  scratch = fmt::to_string(id - kNumeral);
  return scratch;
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
