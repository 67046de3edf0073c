#include "jepsen/model/append_text.h"

#include <xxhash.h>

#include <algorithm>

#include "raft/base/assert.h"

namespace cairn::jepsen {

SeenTexts::SeenTexts(std::span<const KeyOperation> operations, const TextPool& texts) {
  std::string scratch;
  for (const KeyOperation& operation : operations) {
    only_grows_ = only_grows_ && operation.call != KeyCall::kPut;
    if (operation.call != KeyCall::kGet || operation.value == kNoText) continue;
    std::string_view seen = texts.ViewOf(operation.value, scratch);
    if (seen.data() == scratch.data()) seen = numerals_.emplace_back(scratch);
    seen_.push_back(seen);
    if (seen.size() > longest_.size()) longest_ = seen;
  }
  std::sort(seen_.begin(), seen_.end());
}

bool SeenTexts::HasPrefix(std::string_view text) const {
  const auto first = std::lower_bound(seen_.begin(), seen_.end(), text);
  return first != seen_.end() && first->starts_with(text);
}

std::optional<AppendText> AppendText::After(const KeyOperation& operation) const {
  CAIRN_ASSERT(operation.call == KeyCall::kGet || operation.call == KeyCall::kPut ||
                   operation.call == KeyCall::kAppend,
               "call={}", static_cast<int>(operation.call));
  std::string scratch;
  const std::string_view value =
      operation.value == kNoText ? std::string_view() : texts_->ViewOf(operation.value, scratch);
  if (operation.call == KeyCall::kGet) {
    return !unobservable_ && value == text_ ? std::optional(*this) : std::nullopt;
  }
  if (operation.call == KeyCall::kAppend && unobservable_) return *this;
  AppendText next = *this;
  if (operation.call == KeyCall::kPut) next.text_.clear();
  next.text_ += value;
  next.unobservable_ = !seen_->HasPrefix(next.text_);
  if (!next.unobservable_) return next;
  if (seen_->only_grows() && !next.text_.starts_with(seen_->longest())) return std::nullopt;
  next.text_.clear();
  return next;
}

std::uint64_t AppendText::Hash() const {
  return XXH3_64bits_withSeed(text_.data(), text_.size(), unobservable_ ? 1 : 0);
}

}  // namespace cairn::jepsen
