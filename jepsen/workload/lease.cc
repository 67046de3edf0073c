#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;
using std::chrono::seconds;

constexpr seconds kShortestTtl{2};
constexpr std::size_t kLeasesPerClient = 20;
constexpr std::uint64_t kMaxRenewals = 8;
// The pause per step. TTLs are whole seconds, so faster polling adds little.
constexpr std::chrono::milliseconds kLeasePause{5};
constexpr std::chrono::milliseconds kHolderPause{100};
// A stock client accepts a response however late it is, and a lagging member needs seconds.
constexpr kv::client::CallOptions kHolderCalls{
    .timeout = seconds(10), .dial_timeout = std::chrono::milliseconds(200), .attempt_timeout = seconds(10)};

// A client's view of one lease.
struct TrackedLease {
  std::int64_t lease = 0;  // 0 if not granted yet.
  std::string key = {};
  seconds ttl{0};  // The server raises one that is short for its election timeout.
  bool attached = false;
  bool gone = false;  // A response showed that it expired or was revoked.
  std::uint64_t renewals = 0;
  std::optional<Nanoseconds> late_renewal = {};  // Timed to race with the expiry.
};

// A client that renews one lease at its member, and then dies. Its rival is at the next member, because a
// lagging member would not show in time that the key is gone.
struct LeaseHolder {
  std::unique_ptr<LoadClient> rival;
  TrackedLease held = {};
  Nanoseconds renew_at = 0;
};

std::vector<LeaseHolder> MakeLeaseHolders(const WorkloadContext& context) {
  std::vector<LeaseHolder> holders(context.endpoints.size());
  for (std::size_t node = 0; node < holders.size(); ++node)
    holders[node].rival = std::make_unique<LoadClient>(context, node + 1);
  return holders;
}

WorkloadContext WithOneClientPerNode(WorkloadContext context) {
  context.clients_per_node = 1;
  return context;
}

class LeaseWorkload final : public Workload {
 public:
  explicit LeaseWorkload(const WorkloadContext& context)
      : context_(context),
        held_(context.clients_per_node * context.endpoints.size()),
        holders_(MakeLeaseHolders(context)),
        holder_threads_(WithOneClientPerNode(context),
                        [this](LoadClient& client) { return Hold(client, holders_[client.number()]); }),
        threads_(context, [this](LoadClient& client) {
          std::this_thread::sleep_for(kLeasePause);
          for (TrackedLease& held : held_[client.number()]) {
            if (!held.late_renewal || client.recorder().Now() < *held.late_renewal) continue;
            held.late_renewal.reset();
            return Renew(client, held, client.call_options());
          }
          return Step(client, held_[client.number()][client.rng().Below(kLeasesPerClient)]);
        }) {}

  void Stop() override {
    threads_.Stop();
    holder_threads_.Stop();
  }
  absl::Status FinalRead() override;

 private:
  absl::Status Step(LoadClient& client, TrackedLease& held);
  absl::Status Hold(LoadClient& client, LeaseHolder& holder);
  // Like LoadClient::Invoke(), and records the clock gain and whether a TTL counts from its arrival.
  absl::Status Invoke(LoadClient& client, Effect effect, std::string f, nlohmann::json arguments,
                      absl::FunctionRef<absl::Status(Operation& operation)> invoke);
  absl::Status Grant(LoadClient& client, TrackedLease& held, seconds ttl,
                     const kv::client::CallOptions& options);
  absl::Status AwaitExpiry();
  absl::Status Attach(LoadClient& client, TrackedLease& held);
  absl::Status Renew(LoadClient& client, TrackedLease& held, const kv::client::CallOptions& options);
  absl::Status Revoke(LoadClient& client, TrackedLease& held);
  absl::Status ReadKey(LoadClient& client, TrackedLease& held);
  absl::Status ReadLease(LoadClient& client, TrackedLease& held);

  // Records whether the lease existed. NotFound counts as a result, not as an error.
  template <typename Response>
  static absl::Status RecordAlive(const absl::StatusOr<Response>& response, TrackedLease& held,
                                  Operation& operation) {
    if (!response.ok() && !absl::IsNotFound(response.status())) return response.status();
    operation.fields["alive"] = response.ok();
    if (response.ok()) operation.revision = response->header().revision();
    held.gone = held.gone || !response.ok();
    return absl::OkStatus();
  }

  const WorkloadContext context_;
  std::atomic<std::uint64_t> keys_ = 0;
  std::vector<std::array<TrackedLease, kLeasesPerClient>> held_;  // By client; used by its thread.
  std::vector<LeaseHolder> holders_;                              // By member; used by its thread.
  // Last: the threads use the other fields.
  ClientThreads holder_threads_;
  ClientThreads threads_;
};

absl::Status LeaseWorkload::Step(LoadClient& client, TrackedLease& held) {
  if (held.lease == 0)
    return Grant(client, held, kShortestTtl + seconds(client.rng().Below(3)), client.call_options());
  if (!held.attached && !held.gone) return Attach(client, held);
  const std::uint64_t dice = client.rng().Below(100);
  if (held.gone) {
    // Check a few times that the lease stays gone, then replace it.
    if (dice < 30) return Renew(client, held, client.call_options());
    if (dice < 60) return Attach(client, held);
    if (dice < 80) return ReadKey(client, held);
    held = {};
    return absl::OkStatus();
  }
  if (dice < 10 && held.renewals > 0) {
    --held.renewals;
    return Renew(client, held, client.call_options());
  }
  if (dice < 11) return Revoke(client, held);
  return dice < 80 ? ReadKey(client, held) : ReadLease(client, held);
}

absl::Status LeaseWorkload::Hold(LoadClient& client, LeaseHolder& holder) {
  std::this_thread::sleep_for(kHolderPause);
  TrackedLease& held = holder.held;
  if (held.lease == 0 || held.gone) {
    held = {};
    // A lease that a lagging member granted may be gone before its first renewal, so half come from the next.
    CAIRN_RETURN_IF_ERROR(
        Grant(client.rng().Chance(1, 2) ? client : *holder.rival, held, kShortestTtl, kHolderCalls));
    held.renewals = 1;
    holder.renew_at = client.recorder().Now() + std::chrono::nanoseconds(kShortestTtl).count() / 3;
  }
  if (!held.attached) return Attach(*holder.rival, held);
  if (held.renewals == 0 || client.recorder().Now() < holder.renew_at) return ReadKey(*holder.rival, held);
  --held.renewals;
  return Renew(client, held, kHolderCalls);
}

absl::Status LeaseWorkload::Invoke(LoadClient& client, Effect effect, std::string f, nlohmann::json arguments,
                                   absl::FunctionRef<absl::Status(Operation&)> invoke) {
  const Nanoseconds lower = context_.clocks().lower;
  return client.Invoke(effect, std::move(f), std::move(arguments), [&](Operation& operation) {
    const auto began = std::chrono::steady_clock::now();
    absl::Status status = invoke(operation);
    const Nanoseconds upper = context_.clocks().upper;
    if (upper > 0) operation.fields["clocks"] = {lower, upper};
    // The bounds differ during any clock fault. With a slow clock, a member cannot tell how late it responds.
    if (operation.fields.contains("ttl") && upper == lower &&
        context_.responds_promptly(client.node() - 1, began))
      operation.fields["prompt"] = true;
    return status;
  });
}

absl::Status LeaseWorkload::Grant(LoadClient& client, TrackedLease& held, seconds ttl,
                                  const kv::client::CallOptions& options) {
  return Invoke(
      client, Effect::kWrite, "grant", {{"asked", ttl.count()}}, [&](Operation& operation) -> absl::Status {
        CAIRN_ASSIGN_OR_RETURN(const pb::LeaseGrantResponse response,
                               client.client().lease().Grant(ttl, 0, options));
        operation.revision = response.header().revision();
        operation.fields["lease"] = response.id();
        operation.fields["ttl"] = response.ttl();
        held = {.lease = response.id(),
                .key = fmt::format("{}e/{}", context_.prefix, ++keys_),
                .ttl = std::max(ttl, seconds(response.ttl())),
                .renewals = client.rng().Below(kMaxRenewals)};
        if (client.rng().Chance(1, 3)) {
          const std::chrono::nanoseconds after = ttl + std::chrono::milliseconds(client.rng().Below(500));
          held.late_renewal = operation.start + after.count();
          held.renewals = 0;
        }
        return absl::OkStatus();
      });
}

absl::Status LeaseWorkload::Attach(LoadClient& client, TrackedLease& held) {
  // A second key tests whether a lease that is gone still accepts puts.
  const std::string key = held.gone ? held.key + "/late" : held.key;
  return Invoke(client, Effect::kWrite, "attach", {{"lease", held.lease}, {"key", key}},
                [&](Operation& operation) {
                  pb::PutRequest request;
                  request.set_key(key);
                  request.set_lease(held.lease);
                  const absl::Status status =
                      RecordAlive(client.client().kv().Put(request, client.call_options()), held, operation);
                  held.attached = held.attached || status.ok();
                  return status;
                });
}

absl::Status LeaseWorkload::Renew(LoadClient& client, TrackedLease& held,
                                  const kv::client::CallOptions& options) {
  return Invoke(client, Effect::kWrite, "renew", {{"lease", held.lease}}, [&](Operation& operation) {
    const absl::StatusOr<pb::LeaseKeepAliveResponse> response =
        client.client().lease().KeepAliveOnce(held.lease, options);
    if (response.ok()) operation.fields["ttl"] = response->ttl();
    return RecordAlive(response, held, operation);
  });
}

absl::Status LeaseWorkload::Revoke(LoadClient& client, TrackedLease& held) {
  return Invoke(client, Effect::kWrite, "revoke", {{"lease", held.lease}}, [&](Operation& operation) {
    return RecordAlive(client.client().lease().Revoke(held.lease, client.call_options()), held, operation);
  });
}

absl::Status LeaseWorkload::ReadKey(LoadClient& client, TrackedLease& held) {
  nlohmann::json arguments = {{"lease", held.lease}, {"key", held.key}};
  if (const std::optional<Nanoseconds> since = context_.healthy_since()) arguments["healthy_since"] = *since;
  return Invoke(client, Effect::kRead, "look", std::move(arguments),
                [&](Operation& operation) -> absl::Status {
                  pb::RangeRequest request;
                  request.set_key(held.key);
                  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                                         client.client().kv().Get(request, client.call_options()));
                  operation.revision = response.header().revision();
                  operation.fields["alive"] = response.kvs_size() > 0;
                  held.gone = held.gone || response.kvs_size() == 0;
                  return absl::OkStatus();
                });
}

absl::Status LeaseWorkload::ReadLease(LoadClient& client, TrackedLease& held) {
  return Invoke(
      client, Effect::kRead, "look", {{"lease", held.lease}}, [&](Operation& operation) -> absl::Status {
        CAIRN_ASSIGN_OR_RETURN(const pb::LeaseTimeToLiveResponse response,
                               client.client().lease().TimeToLive(
                                   held.lease, kv::client::AttachedKeys::kLeaveOut, client.call_options()));
        operation.revision = response.header().revision();
        // In etcd, an overdue lease has a negative TTL until it is revoked, which an alarm delays.
        const bool alive = response.ttl() >= 0 || response.grantedttl() > 0;
        operation.fields["alive"] = alive;
        operation.fields["left"] = response.ttl();
        held.gone = held.gone || !alive;
        return absl::OkStatus();
      });
}

// Only a healthy cluster has to expire a lease in time, so one is observed after the faults.
absl::Status LeaseWorkload::AwaitExpiry() {
  constexpr seconds kLate{6};  // More than the checker allows.
  LoadClient client(context_, 0);
  TrackedLease held;
  for (int attempt = 1; !held.attached && !held.gone; ++attempt) {
    absl::Status status =
        held.lease == 0 ? Grant(client, held, kShortestTtl, client.call_options()) : Attach(client, held);
    if (!status.ok() && attempt > 5) return status;
  }
  const auto end = std::chrono::steady_clock::now() + held.ttl + kLate;
  while (!held.gone && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    ReadKey(client, held).IgnoreError();
  }
  return absl::OkStatus();
}

// Reads all remaining keys at each member.
absl::Status LeaseWorkload::FinalRead() {
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    LoadClient client(context_, node);
    for (auto& of_client : held_) {
      for (TrackedLease& held : of_client) {
        if (held.attached) CAIRN_RETURN_IF_ERROR(ReadKey(client, held));
      }
    }
  }
  return AwaitExpiry();
}

}  // namespace

std::unique_ptr<Workload> StartLease(const WorkloadContext& context) {
  return std::make_unique<LeaseWorkload>(context);
}

}  // namespace cairn::jepsen
