#include "kv/api/services/disk_admission.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <optional>
#include <thread>
#include <utility>
#include <variant>
#include <vector>

#include "kv/api/protocol/errors.h"
#include "kv/model/ctl_command.h"
#include "kv/model/errors.h"
#include "kv/model/text.h"
#include "kv/store/deletion_price.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using Confirmation = SpaceAccount::Confirmation;

constexpr std::chrono::milliseconds kClaimPollInterval{5};
constexpr std::uint64_t kKeysPricedOnAPoller = 512;
constexpr std::size_t kMaxBytesOfBounds = 1024;

// Adds up the deletions of a request, until they exceed `limits.max_bytes`.
class DeletionPricer {
 public:
  DeletionPricer(Reader& reader, const ReadLimits& limits) : reader_(reader), limits_(limits) {}

  absl::StatusOr<std::uint64_t> Of(const Write& write) {
    if (write.deletion != nullptr) return Of(*write.deletion);
    if (write.txn != nullptr) return Of(*write.txn);
    return write.revoked == LeaseId{} ? 0 : Read(write.revoked);
  }
  // The most expensive range or lease so far.
  [[nodiscard]] const std::optional<DeletedKeys>& largest() const { return largest_; }

 private:
  absl::StatusOr<std::uint64_t> Of(const etcdserverpb::DeleteRangeRequest& deletion) {
    if (deletion.range_end().empty()) return PriceOfOneKey(deletion.key());
    return Read(KeyRange::FromRequest(deletion.key(), deletion.range_end()));
  }

  // The branch is chosen only when the entry is applied, so the more expensive one counts.
  absl::StatusOr<std::uint64_t> Of(const etcdserverpb::TxnRequest& txn) {  // NOLINT(misc-no-recursion)
    std::uint64_t most = 0;
    for (const auto* branch : {&txn.success(), &txn.failure()}) {
      std::uint64_t sum = 0;
      for (auto op = branch->begin(); op != branch->end() && sum <= limits_.max_bytes; ++op) {
        if (!op->has_request_delete_range() && !op->has_request_txn()) continue;
        CAIRN_ASSIGN_OR_RETURN(const std::uint64_t price, op->has_request_txn()
                                                              ? Of(op->request_txn())
                                                              : Of(op->request_delete_range()));
        sum += price;
      }
      most = std::max(most, sum);
    }
    return most;
  }

  // On a poller the ranges of a transaction share one limit.
  absl::StatusOr<std::uint64_t> Read(DeletedKeys keys) {
    CAIRN_ASSIGN_OR_RETURN(const std::uint64_t price, reader_.PriceDeletion(keys, limits_));
    if (limits_.in_memory) limits_.max_keys /= 2;
    if (price > largest_price_) {
      largest_price_ = price;
      largest_ = std::move(keys);
    }
    return price;
  }

  Reader& reader_;
  ReadLimits limits_;
  std::optional<DeletedKeys> largest_;
  std::uint64_t largest_price_ = 0;
};

// The applier denies such a request without writing anything, and its sender must learn nothing of the keys.
bool WillBeDenied(const Backend& backend, const CallerIdentity& caller, const Write& write) {
  const auto is_allowed = [&](const auth::Rights& rights) {
    std::vector<LeaseId> leases;
    if (write.deletion != nullptr) return rights.Allows(*write.deletion);
    if (write.txn != nullptr) return rights.Allows(*write.txn, leases);
    return backend.access.AllowsLease(rights, auth::Access::kWrite, write.revoked).value_or(true);
  };
  return absl::IsPermissionDenied(backend.access.Check(caller, AccessLevel::kPermission, is_allowed));
}

// The arguments of `cairnctl del` for `keys`. Empty if they need a zero byte, or are too long for an error.
std::string ArgumentsOfDel(const DeletedKeys& keys) {
  if (const auto* const lease = std::get_if<LeaseId>(&keys))
    return fmt::format("--lease={:x}", lease->value());
  const auto& range = std::get<KeyRange>(keys);
  if (range.unbounded && range.begin == std::string(1, '\0')) return "--from-key ''";
  const std::string bounds = range.begin + range.end;
  if (bounds.size() > kMaxBytesOfBounds || bounds.contains('\0')) return "";
  if (range.unbounded) return "--from-key -- " + ShellWord(range.begin);
  return fmt::format("-- {} {}", ShellWord(range.begin), ShellWord(range.end));
}

// Returns cairnctl's arguments that delete the first of `keys` for about `bytes`, or an empty string. The
// command deletes fewer if the budget has fallen by then, as it can by any factor on a disk that is almost
// full.
std::string CommandForAPart(Reader& reader, const DeletedKeys& keys, std::uint64_t bytes) {
  // The price is unfinished only if that many keys fit, and there are more.
  const auto fit = [&](std::uint64_t first) {
    return absl::IsAborted(reader.PriceDeletion(keys, {.max_bytes = bytes, .max_keys = first}).status());
  };
  std::uint64_t count = 0;
  for (std::uint64_t next = 1; fit(next); next += next / 2 + 1) count = next;
  const std::string arguments = ArgumentsOfDel(keys);
  return count == 0 || arguments.empty() ? "" : fmt::format("del --limit={} {}", count, arguments);
}

// The part takes half of the budget, which leaves the rest to expiries and other clients.
absl::Status DoesNotFit(const Backend& backend, const CallerIdentity& caller,
                        const std::optional<DeletedKeys>& keys, std::uint64_t budget) {
  const auto members = backend.deps.members();
  const std::string compaction = CtlCommand(*members, "compaction --physical --latest");
  Reader& reader = backend.deps.reader;
  const bool may_compact = backend.access.Check(caller, AccessLevel::kRoot).ok();
  const std::string_view who = may_compact ? "" : ", as root,";
  const std::string part = keys ? CommandForAPart(reader, *keys, budget / 2) : "";
  std::string advice = "delete fewer keys at a time, or free some disk space";
  if (!part.empty()) {
    advice = fmt::format("delete a part{} with `{} && {}`", who, CtlCommand(*members, part), compaction);
  } else if (reader.compacted_revision() < reader.current_revision()) {
    advice = fmt::format("delete fewer keys at a time, or run{} `{}`", who, compaction);
  }
  return absl::ResourceExhaustedError(fmt::format(
      "{}: a deletion takes disk space until it is compacted, and this one needs more than the {} "
      "bytes that are left: {}, and try again",
      MessageOf(errors::NoSpace()), budget, advice));
}

// Waits for the account, which notifies nobody.
class ClaimWait {
 public:
  ClaimWait(const Backend& backend, const std::atomic<bool>& cancelled)
      : backend_(backend), cancelled_(cancelled) {}

  // Fails if the wait has to end. Without a leader no report is applied and no claim ends.
  [[nodiscard]] absl::Status Pause() const {
    if (backend_.stopping.load()) return errors::Stopped();
    if (cancelled_) return RequestCanceled();
    if (std::chrono::steady_clock::now() >= deadline_)
      return backend_.deps.group.status().leader ? errors::TooManyRequests() : errors::NoLeader();
    std::this_thread::sleep_for(kClaimPollInterval);
    return absl::OkStatus();
  }

 private:
  const Backend& backend_;
  const std::atomic<bool>& cancelled_;
  const std::chrono::steady_clock::time_point deadline_ = std::chrono::steady_clock::now() +
                                                          backend_.options.large_response_deadline +
                                                          backend_.options.leader_timeout;
};

// The keys are priced again when the budget has fallen below their price, because the request that took the
// space may have deleted the same ones.
absl::Status AwaitDeletions(Backend& backend, const CallerIdentity& caller, const Write& write,
                            const std::atomic<bool>& cancelled, SpaceAccount::Claim& claim) {
  SpaceAccount& account = *backend.deps.space_account;
  const ClaimWait wait(backend, cancelled);
  std::optional<std::uint64_t> price;
  for (bool is_claimed = false;;) {
    if (is_claimed) {
      const Confirmation confirmation = account.Confirm(claim);
      if (confirmation == Confirmation::kConfirmed) return absl::OkStatus();
      is_claimed = confirmation == Confirmation::kPending;
    } else {
      const std::uint64_t budget = account.deletion_budget();
      if (!price || *price > budget) {
        if (budget == SpaceAccount::kUnlimited || WillBeDenied(backend, caller, write))
          return absl::OkStatus();
        DeletionPricer pricer(backend.deps.reader, {.max_bytes = budget, .cancelled = &cancelled});
        CAIRN_ASSIGN_OR_RETURN(price, pricer.Of(write));
        if (*price > budget) return DoesNotFit(backend, caller, pricer.largest(), budget);
      }
      is_claimed = account.TryClaimDeletions(*price, SpaceAccount::Report::kIfNeeded, claim);
      if (is_claimed) continue;
    }
    CAIRN_RETURN_IF_ERROR(wait.Pause());
  }
}

bool MayDelete(const Write& write) {
  return write.deletion != nullptr || write.txn != nullptr || write.revoked != LeaseId{};
}

}  // namespace

bool DisksAreTooLow(const Backend& backend, const Write& write) {
  if (write.put_cost == 0) return false;
  const std::shared_ptr<const Alarms> alarms = backend.deps.alarms();
  return !alarms->low_on_disk.empty() && alarms->DisksAreLow(backend.deps.members()->config);
}

bool TryClaimDiskSpace(Backend& backend, const Write& write, SpaceAccount::Claim& claim) {
  if (DisksAreTooLow(backend, write)) return false;
  SpaceAccount* const account = backend.deps.space_account;
  if (account == nullptr) return true;
  if (!account->TryClaimPuts(write.put_cost, claim)) return false;
  const std::uint64_t budget = account->deletion_budget();
  if (budget == SpaceAccount::kUnlimited || !MayDelete(write)) return true;
  const ReadLimits limits{.max_bytes = budget, .max_keys = kKeysPricedOnAPoller, .in_memory = true};
  const absl::StatusOr<std::uint64_t> price = DeletionPricer(backend.deps.reader, limits).Of(write);
  if (price.ok() && *price <= budget &&
      account->TryClaimDeletions(*price, SpaceAccount::Report::kNever, claim))
    return true;
  claim = {};  // A claim that waits in the worker's queue would block the requests before it.
  return false;
}

absl::Status AwaitDiskSpace(Backend& backend, const CallerIdentity& caller, const Write& write,
                            const std::atomic<bool>& cancelled, SpaceAccount::Claim& claim) {
  if (DisksAreTooLow(backend, write)) return errors::NoSpace();
  if (backend.deps.space_account == nullptr) return absl::OkStatus();
  if (MayDelete(write)) CAIRN_RETURN_IF_ERROR(AwaitDeletions(backend, caller, write, cancelled, claim));
  const ClaimWait wait(backend, cancelled);
  while (!backend.deps.space_account->TryClaimPuts(write.put_cost, claim))
    CAIRN_RETURN_IF_ERROR(wait.Pause());
  return absl::OkStatus();
}

}  // namespace cairn::kv::api
