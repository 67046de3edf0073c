#include "kv/api/backend/lease_renewals.h"

#include <algorithm>
#include <cstddef>
#include <iterator>
#include <memory>
#include <optional>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/model/message_writer.h"
#include "raft/base/probe.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kMaxPerEntry = 4096;
// How long renewals are batched behind an entry in flight; longer than an entry usually takes.
constexpr std::chrono::milliseconds kBatchWindow{20};
// An entry lost with its leader is proposed again, since renewing twice is harmless. Each attempt has the
// group's timeout.
constexpr int kMaxAttempts = 3;

bool ShouldRetry(const absl::Status& status, int attempt) {
  const std::optional<raft::RaftError> error = raft::RaftErrorOf(status);
  return attempt < kMaxAttempts && (error == raft::RaftError::kLost || error == raft::RaftError::kUnknown);
}

// Decodes the TTLs of an entry's result; nullopt unless there are `count` of them.
std::optional<v1::LeasesRenewed> TtlsIn(const KvResult& result, std::size_t count) {
  v1::LeasesRenewed renewed;
  if (!result.status.ok() || !renewed.ParseFromString(Flatten(result.body))) return std::nullopt;
  if (static_cast<std::size_t>(renewed.ttls_size()) != count) return std::nullopt;
  return renewed;
}

}  // namespace

void LeaseRenewals::Renew(LeaseId id, Done done) {
  const auto now = std::chrono::steady_clock::now();
  Batch batch;
  {
    absl::MutexLock lock(&mu_);
    waiting_.push_back({.id = id, .done = std::move(done)});
    batch = TakeNext(now);
  }
  if (!batch.empty()) Propose(std::move(batch), 1);
}

void LeaseRenewals::Tick(std::chrono::steady_clock::time_point now) {
  Batch batch;
  {
    absl::MutexLock lock(&mu_);
    batch = TakeNext(now);
  }
  if (!batch.empty()) Propose(std::move(batch), 1);
}

void LeaseRenewals::Propose(Batch batch, int attempt) {
  v1::RenewLeases body;
  body.mutable_ids()->Reserve(static_cast<int>(batch.size()));
  for (const Waiting& waiting : batch) body.add_ids(waiting.id.value());
  group_.Propose(EncodeCommand(CommandKind::kLeaseRenew, body.SerializeAsString()),
                 [this, batch = std::move(batch),
                  attempt](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) mutable {
                   OnProposalDone(std::move(batch), attempt, std::move(result));
                 });
}

void LeaseRenewals::OnProposalDone(Batch batch, int attempt,
                                   absl::StatusOr<std::unique_ptr<raft::ApplyResult>> result) {
  if (ShouldRetry(result.status(), attempt)) {
    CAIRN_PROBE("lease_renewals_proposed_again");
    return Propose(std::move(batch), attempt + 1);
  }
  Batch next;
  {
    absl::MutexLock lock(&mu_);
    --entries_in_flight_;
    next = TakeNext(std::chrono::steady_clock::now());
  }
  // Proposed first, so that the next batch does not wait for the callbacks.
  if (!next.empty()) Propose(std::move(next), 1);
  if (!result.ok()) {
    for (Waiting& waiting : batch) std::move(waiting.done)(result.status());
    return;
  }
  const std::optional<v1::LeasesRenewed> renewed =
      TtlsIn(static_cast<const KvResult&>(**result), batch.size());
  std::optional<std::chrono::milliseconds> age;
  if (renewed && renewed->has_age_ms()) age.emplace(renewed->age_ms());
  for (std::size_t i = 0; i < batch.size(); ++i) {
    if (renewed && renewed->ttls(static_cast<int>(i)) < 0) {
      Renew(batch[i].id, std::move(batch[i].done));  // Deferred by a member that follows etcd.
    } else if (renewed) {
      std::move(batch[i].done)(AppliedRenewal{.ttl_seconds = renewed->ttls(static_cast<int>(i)), .age = age});
    } else {
      std::move(batch[i].done)(absl::InternalError("the response to renewals cannot be decoded"));
    }
  }
}

LeaseRenewals::Batch LeaseRenewals::TakeNext(std::chrono::steady_clock::time_point now) {
  if (waiting_.empty() || (entries_in_flight_ > 0 && now - proposed_at_ < kBatchWindow)) return {};
  const auto end = waiting_.begin() + static_cast<std::ptrdiff_t>(std::min(waiting_.size(), kMaxPerEntry));
  Batch next(std::make_move_iterator(waiting_.begin()), std::make_move_iterator(end));
  waiting_.erase(waiting_.begin(), end);
  ++entries_in_flight_;
  proposed_at_ = now;
  return next;
}

}  // namespace cairn::kv::api
