#pragma once

#include <absl/container/inlined_vector.h>

#include <set>
#include <span>

#include "kv/apply/request.h"

namespace cairn::kv {

// Adds up the puts of one request, before any is executed. Where live bytes are limited, its deletions of
// single keys make room for them. Ranges do not, since a rejected request must stay cheap.
class PrefixQuotaCheck {
 public:
  explicit PrefixQuotaCheck(const Writer& writer) : writer_(writer) {}

  void Add(const PutFields& put);          // The put's key and value must outlive this object.
  void AddDeletion(std::string_view key);  // The key must outlive this object.
  [[nodiscard]] bool empty() const { return groups_.empty(); }
  // Rejects the request if a quota does not admit it, and counts that for the quota.
  [[nodiscard]] absl::StatusOr<Rejection> Decide() const;

 private:
  struct Group {
    const PrefixQuota* quota = nullptr;
    absl::InlinedVector<PutFields, 1> puts = {};
  };

  [[nodiscard]] absl::StatusOr<bool> Admits(const Group& group) const;
  [[nodiscard]] absl::StatusOr<std::int64_t> LiveBytesOf(std::string_view key) const;  // 0 if it is absent.

  const Writer& writer_;
  std::set<std::string_view> deleted_;  // A transaction may delete a key twice.
  absl::InlinedVector<Group, 1> groups_;
};

// Whether an encoded transaction asks to be exempt, and its sender is root.
[[nodiscard]] bool IgnoresQuotas(const ApplyContext& context, std::string_view txn);

[[nodiscard]] Payload EncodeQuotaCorrections(std::span<const PrefixQuotaCorrection> corrections);

}  // namespace cairn::kv
