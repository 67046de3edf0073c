#include "jepsen/workload/lease.h"

#include <fmt/format.h>

#include <array>
#include <atomic>
#include <chrono>
#include <string>
#include <thread>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;
using std::chrono::seconds;

constexpr seconds kShortestTtl{2};
constexpr std::size_t kLeasesPerClient = 20;
constexpr std::uint64_t kMostRenewals = 8;
// The pause per step. TTLs are whole seconds, so faster polling adds little.
constexpr std::chrono::milliseconds kLeasePause{5};

// A client's view of one lease.
struct Held {
  std::int64_t lease = 0;  // 0 if not granted yet.
  std::string key = {};
  bool attached = false;
  bool gone = false;  // A response showed that it expired or was revoked.
  std::uint64_t renewals = 0;
  std::optional<Nanoseconds> late_renewal = {};  // Timed to race with the expiry.
};

class Lease final : public Workload {
 public:
  explicit Lease(const Stage& stage)
      : stage_(stage),
        held_(stage.clients_per_node * stage.endpoints.size()),
        threads_(stage, [this](LoadClient& client) {
          std::this_thread::sleep_for(kLeasePause);
          for (Held& held : held_[client.number()]) {
            if (!held.late_renewal || client.recorder().Now() < *held.late_renewal) continue;
            held.late_renewal.reset();
            return Renew(client, held);
          }
          return Step(client, held_[client.number()][client.rng().Below(kLeasesPerClient)]);
        }) {}

  void Stop() override { threads_.Stop(); }
  absl::Status ReadAtEnd() override;

 private:
  absl::Status Step(LoadClient& client, Held& held);
  // Like LoadClient::Invoke(), and records the clock gain.
  absl::Status Do(LoadClient& client, Effect effect, std::string f, nlohmann::json asked,
                  absl::FunctionRef<absl::Status(Operation& operation)> ask);
  absl::Status Grant(LoadClient& client, Held& held, seconds ttl);
  absl::Status AwaitExpiry();
  absl::Status Attach(LoadClient& client, Held& held);
  absl::Status Renew(LoadClient& client, Held& held);
  absl::Status Revoke(LoadClient& client, Held& held);
  absl::Status Look(LoadClient& client, Held& held);
  absl::Status LookAtLease(LoadClient& client, Held& held);

  // Records whether the lease existed. NotFound counts as a result, not as an error.
  template <typename Response>
  static absl::Status Alive(const absl::StatusOr<Response>& response, Held& held, Operation& operation) {
    if (!response.ok() && !absl::IsNotFound(response.status())) return response.status();
    operation.fields["alive"] = response.ok();
    if (response.ok()) operation.revision = response->header().revision();
    held.gone = held.gone || !response.ok();
    return absl::OkStatus();
  }

  const Stage stage_;
  std::atomic<std::uint64_t> keys_ = 0;
  std::vector<std::array<Held, kLeasesPerClient>> held_;  // By client; used by its thread.
  ClientThreads threads_;                                 // Last: the threads use the other fields.
};

absl::Status Lease::Step(LoadClient& client, Held& held) {
  if (held.lease == 0) return Grant(client, held, kShortestTtl + seconds(client.rng().Below(3)));
  if (!held.attached && !held.gone) return Attach(client, held);
  const std::uint64_t dice = client.rng().Below(100);
  if (held.gone) {
    // Check a few times that the lease stays gone, then replace it.
    if (dice < 30) return Renew(client, held);
    if (dice < 60) return Attach(client, held);
    if (dice < 80) return Look(client, held);
    held = {};
    return absl::OkStatus();
  }
  if (dice < 10 && held.renewals > 0) {
    --held.renewals;
    return Renew(client, held);
  }
  if (dice < 11) return Revoke(client, held);
  return dice < 80 ? Look(client, held) : LookAtLease(client, held);
}

absl::Status Lease::Do(LoadClient& client, Effect effect, std::string f, nlohmann::json asked,
                       absl::FunctionRef<absl::Status(Operation&)> ask) {
  const Nanoseconds least = stage_.clocks().least;
  return client.Do(effect, std::move(f), std::move(asked), [&](Operation& operation) {
    absl::Status status = ask(operation);
    if (const Nanoseconds most = stage_.clocks().most; most > 0) operation.fields["clocks"] = {least, most};
    return status;
  });
}

absl::Status Lease::Grant(LoadClient& client, Held& held, seconds ttl) {
  return Do(
      client, Effect::kWrite, "grant", {{"asked", ttl.count()}}, [&](Operation& operation) -> absl::Status {
        CAIRN_ASSIGN_OR_RETURN(const pb::LeaseGrantResponse response,
                               client.client().lease().Grant(ttl, 0, client.calls()));
        operation.revision = response.header().revision();
        operation.fields["lease"] = response.id();
        operation.fields["ttl"] = response.ttl();
        held = {.lease = response.id(),
                .key = fmt::format("{}e/{}", stage_.prefix, ++keys_),
                .renewals = client.rng().Below(kMostRenewals)};
        if (client.rng().Chance(1, 3)) {
          const std::chrono::nanoseconds after = ttl + std::chrono::milliseconds(client.rng().Below(500));
          held.late_renewal = operation.start + after.count();
          held.renewals = 0;
        }
        return absl::OkStatus();
      });
}

absl::Status Lease::Attach(LoadClient& client, Held& held) {
  // A second key tests whether a lease that is gone still accepts puts.
  const std::string key = held.gone ? held.key + "/late" : held.key;
  return Do(
      client, Effect::kWrite, "attach", {{"lease", held.lease}, {"key", key}}, [&](Operation& operation) {
        pb::PutRequest request;
        request.set_key(key);
        request.set_lease(held.lease);
        const absl::Status status = Alive(client.client().kv().Put(request, client.calls()), held, operation);
        held.attached = held.attached || status.ok();
        return status;
      });
}

absl::Status Lease::Renew(LoadClient& client, Held& held) {
  return Do(client, Effect::kWrite, "renew", {{"lease", held.lease}}, [&](Operation& operation) {
    const absl::StatusOr<pb::LeaseKeepAliveResponse> response =
        client.client().lease().KeepAliveOnce(held.lease, client.calls());
    if (response.ok()) operation.fields["ttl"] = response->ttl();
    return Alive(response, held, operation);
  });
}

absl::Status Lease::Revoke(LoadClient& client, Held& held) {
  return Do(client, Effect::kWrite, "revoke", {{"lease", held.lease}}, [&](Operation& operation) {
    return Alive(client.client().lease().Revoke(held.lease, client.calls()), held, operation);
  });
}

absl::Status Lease::Look(LoadClient& client, Held& held) {
  nlohmann::json asked = {{"lease", held.lease}, {"key", held.key}};
  if (const std::optional<Nanoseconds> since = stage_.whole_since()) asked["healthy_since"] = *since;
  return Do(client, Effect::kRead, "look", std::move(asked), [&](Operation& operation) -> absl::Status {
    pb::RangeRequest request;
    request.set_key(held.key);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                           client.client().kv().Get(request, client.calls()));
    operation.revision = response.header().revision();
    operation.fields["alive"] = response.kvs_size() > 0;
    held.gone = held.gone || response.kvs_size() == 0;
    return absl::OkStatus();
  });
}

absl::Status Lease::LookAtLease(LoadClient& client, Held& held) {
  return Do(client, Effect::kRead, "look", {{"lease", held.lease}},
            [&](Operation& operation) -> absl::Status {
              CAIRN_ASSIGN_OR_RETURN(const pb::LeaseTimeToLiveResponse response,
                                     client.client().lease().TimeToLive(
                                         held.lease, kv::client::AttachedKeys::kLeaveOut, client.calls()));
              operation.revision = response.header().revision();
              operation.fields["alive"] = response.ttl() >= 0;
              operation.fields["left"] = response.ttl();
              held.gone = held.gone || response.ttl() < 0;
              return absl::OkStatus();
            });
}

// Only a healthy cluster has to expire a lease in time, so one is observed after the faults.
absl::Status Lease::AwaitExpiry() {
  constexpr seconds kLate{11};  // More than the checker allows.
  LoadClient client(stage_, 0);
  Held held;
  for (int attempt = 1; !held.attached && !held.gone; ++attempt) {
    absl::Status status = held.lease == 0 ? Grant(client, held, kShortestTtl) : Attach(client, held);
    if (!status.ok() && attempt > 5) return status;
  }
  const auto end = std::chrono::steady_clock::now() + kShortestTtl + kLate;
  while (!held.gone && std::chrono::steady_clock::now() < end) {
    std::this_thread::sleep_for(std::chrono::milliseconds(100));
    Look(client, held).IgnoreError();
  }
  return absl::OkStatus();
}

// Reads all remaining keys at each member.
absl::Status Lease::ReadAtEnd() {
  for (std::size_t node = 0; node < stage_.endpoints.size(); ++node) {
    LoadClient client(stage_, node);
    for (auto& of_client : held_) {
      for (Held& held : of_client) {
        if (held.attached) CAIRN_RETURN_IF_ERROR(Look(client, held));
      }
    }
  }
  return AwaitExpiry();
}

}  // namespace

std::unique_ptr<Workload> StartLease(const Stage& stage) { return std::make_unique<Lease>(stage); }

}  // namespace cairn::jepsen
