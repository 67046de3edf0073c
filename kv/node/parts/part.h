#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "kv/api/admin/metric_families.h"
#include "kv/api/backend/dependencies.h"
#include "kv/config/settings.h"
#include "kv/node/node_storage.h"
#include "kv/node/node_tls.h"
#include "kv/node/resources/resources.h"
#include "raft/replica/runtime/runtime.h"
#include "raft/transport/options.h"

namespace cairn::raft {

class Transport;
struct Hello;

}  // namespace cairn::raft

namespace cairn::kv::api {
struct Backend;
}

namespace cairn::kv::node {

// Shows other threads which periodic job a thread is in.
class JobTracker {
 public:
  // `job` is a literal. It lasts until the next call.
  void Enter(const char* job) {
    ++entries_;
    job_ = job;
  }

  [[nodiscard]] const char* job() const { return job_; }
  [[nodiscard]] std::uint64_t entries() const { return entries_; }

 private:
  std::atomic<const char*> job_{nullptr};
  std::atomic<std::uint64_t> entries_{0};
};

// The core of a member. It outlives the parts; the methods are thread-safe.
struct PartContext {
  [[nodiscard]] KvDatabase& database() const { return storage.database(); }
  [[nodiscard]] raft::NodeId self() const { return storage.identity().member; }
  [[nodiscard]] absl::Status CheckOffers(api::Needs needs) const {
    return gate ? gate(needs) : absl::OkStatus();
  }
  // Whether a background job may run: the data is intact, and the cluster offers what the job needs.
  [[nodiscard]] bool Runs(api::Needs needs) const {
    return !storage.corruption_state().is_corrupt() && CheckOffers(needs).ok();
  }
  // The same for a job of the main thread, which shows it as `name` while it runs.
  [[nodiscard]] bool Begins(api::Needs needs, const char* name) const {
    jobs.Enter(name);
    return Runs(needs);
  }
  [[nodiscard]] bool CanSelfRepair() const;
  // Whether this member is one of a cluster's first members, none of which has published itself yet. That
  // also holds after a restore and after a conversion from etcd. Ask before the replica starts.
  [[nodiscard]] bool FoundsCluster() const;
  // These two methods block until the outcome is known, or `stop` is requested.
  absl::Status ProposeAndWait(Payload command, const std::stop_token& stop) const;
  absl::Status AwaitReadBarrier(const std::stop_token& stop) const;

  const Settings& settings;
  const Resources& resources;
  NodeTls& tls;
  NodeStorage& storage;
  raft::ReplicaRuntime& replica;
  RevisionFeed& watchers;
  JobTracker& jobs;  // Of the main thread.
  raft::RunId run;
  // Adds what the core and all parts report to `cairnctl doctor`. Any thread, while a port is open.
  std::function<void(cairn::v1::MemberDetails&)> describe;

  // A feature that gets the cluster's state from elsewhere sets these when it is made.
  raft::Group* client_group = &replica;  // For clients' requests.
  api::Gate gate = nullptr;
  std::function<std::optional<bool>()> reaches_etcd = nullptr;  // For the main thread.

  // From Start() until the peer port has closed.
  raft::Transport* transport = nullptr;
  // Set by the supervision.
  std::function<std::optional<raft::NodeId>()> choose_successor = nullptr;
  std::function<bool(const raft::Hello&, bool dialled)> admits_run = nullptr;
};

// A feature that runs beside the core. It is made once the store is recovered, and destroyed after the ports
// have closed and before the store does. Parts stop and are destroyed in reverse order.
class Part {
 public:
  struct Tick {
    std::chrono::steady_clock::time_point now;
    bool ready;  // Node::IsReady().
    const raft::TransportStats& transport;
  };
  enum class Stage : std::uint8_t { kServing, kClientsDrained, kReplicaStopped };

  virtual ~Part() = default;

  // --- On the main thread ---
  virtual void Extend(ApiDependencies& /*api*/) {}  // Before the Backend is made.
  // Adds the part's RPCs and pages, before the ports open. Their handlers are destroyed before the part.
  virtual void Register(api::Backend& /*backend*/) {}
  virtual void Start() {}  // The ports listen, and the replica runs.
  // Called about every 100 ms, and must not block. An error stops the member.
  virtual absl::Status Step(const Tick& /*tick*/) { return absl::OkStatus(); }
  [[nodiscard]] virtual bool IsReady() const { return true; }
  // Called at each stage of a shutdown, also without Start(). Only a graceful one has time to finish work.
  virtual void Stop(Stage /*stage*/, bool /*graceful*/) {}

  // --- On any thread, while a port is open; these must not block ---
  virtual void Describe(cairn::v1::MemberDetails& /*details*/) const {}  // For `cairnctl doctor`.
  virtual void AddMetrics(api::MetricFamilies& /*out*/) {}
};

// All that a Node has beside its core. It outlives the store and the parts.
class Features {
 public:
  virtual ~Features() = default;

  virtual absl::Status Open(const Settings& settings) = 0;          // Before the data directory is opened.
  [[nodiscard]] virtual StoreObserver* store_observer() const = 0;  // May be null.
  // The parts start after those of the core, and stop before them.
  virtual absl::Status AddParts(PartContext& member, std::vector<std::unique_ptr<Part>>& parts) = 0;
  // Gives up the compacted history that the observer holds, after waiting for its use. Thread-safe.
  virtual void ReleaseHistory(absl::Duration timeout) = 0;
};

}  // namespace cairn::kv::node
