#pragma once

#include "kv/api/backend/write.h"
#include "kv/apply/database.h"

namespace cairn::kv::quota {

// Rejects a write that a prefix quota does not admit before it is proposed, so that a full tenant's retries
// take no space in the log. Every doubtful write is left to the applier, which enforces the quotas. It also
// limits the leases of tenants, and counts the requests of each quota.
class Precheck final : public api::WritePolicy {
 public:
  explicit Precheck(KvDatabase& database) : database_(database) {}

  // Fails with "no space" only if the applier would have at some moment during the call. A write that may not
  // fit waits for a read barrier, and fails if that does.
  api::Task Check(api::UnaryCall& call, const api::Write& write) override;
  void OnApplied(const absl::Status& result) override;
  void OnRequest(std::string_view key, const absl::Status& result) override;

 private:
  KvDatabase& database_;
};

}  // namespace cairn::kv::quota
