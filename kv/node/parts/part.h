#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <optional>
#include <stop_token>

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
  [[nodiscard]] api::MemberPhase phase() const;
  // Whether the data is intact, and the phase table admits the job.
  [[nodiscard]] bool Runs(api::BackgroundJob job) const;
  // The same for a job of the main thread, which shows it as `name` while it runs.
  [[nodiscard]] bool Begins(api::BackgroundJob job, const char* name) const {
    jobs.Enter(name);
    return Runs(job);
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
  JobTracker& jobs;  // Of the main thread.
  raft::RunId run;
  raft::Group* client_group = &replica;  // For clients' requests. A part may replace it when it is made.
  std::function<std::optional<bool>()> reaches_etcd = nullptr;  // Set by the takeover, for the main thread.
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
  virtual void Extend(ApiDependencies& /*api*/) {}  // Once for each port, before it opens.
  virtual void Start() {}                           // The ports listen, and the replica runs.
  // Called about every 100 ms, and must not block. An error stops the member.
  virtual absl::Status Step(const Tick& /*tick*/) { return absl::OkStatus(); }
  [[nodiscard]] virtual bool IsReady() const { return true; }
  // Called at each stage of a shutdown, also without Start(). Only a graceful one has time to finish work.
  virtual void Stop(Stage /*stage*/, bool /*graceful*/) {}

  // --- On any thread, while a port is open; these must not block ---
  virtual bool ServePeer(raft::UnaryRequest& /*request*/) { return false; }  // True if it took the request.
  virtual void Describe(cairn::v1::MemberDetails& /*details*/) const {}      // For `cairnctl doctor`.
  virtual void AddMetrics(api::MetricFamilies& /*out*/) {}
};

// Parses a peer's request. Responds with an error and returns false if it is malformed or too large.
bool ParsePeerRequest(raft::UnaryRequest& request, google::protobuf::MessageLite& message,
                      std::size_t max_bytes = 32 << 10);

}  // namespace cairn::kv::node
