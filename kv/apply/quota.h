#pragma once

#include <absl/container/inlined_vector.h>

#include <span>

#include "kv/apply/request.h"

namespace cairn::kv {

// Adds up the puts of one request, before any is executed. Its deletions make no room for them.
class QuotaCheck {
 public:
  explicit QuotaCheck(const Writer& writer) : writer_(writer) {}

  absl::Status Add(const PutFields& put);
  [[nodiscard]] bool exceeded() const { return exceeded_; }

 private:
  struct Demand {
    const PrefixQuota* quota = nullptr;
    std::int64_t bytes = 0;
    std::int64_t keys = 0;
  };

  const Writer& writer_;
  absl::InlinedVector<Demand, 2> demands_;
  bool exceeded_ = false;
};

// Whether an encoded transaction asks to be exempt, and its sender is root.
[[nodiscard]] bool IgnoresQuotas(const ApplyContext& context, std::string_view txn);

[[nodiscard]] Payload EncodeQuotaCorrections(std::span<const QuotaCorrection> corrections);

}  // namespace cairn::kv
