#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/history_file.h"
#include "jepsen/history/operation.h"
#include "kv/client/endpoint.h"

namespace cairn::jepsen {

// Records the operations of a run's clients, and provides their clock and process IDs. Thread-safe.
class Recorder {
 public:
  // Time starts at construction. `writer` must outlive the recorder.
  explicit Recorder(HistoryWriter& writer) : writer_(writer) {}

  // A recorder that tags operations with `workload`, for a mixed history. `parent` must outlive it.
  Recorder(Recorder& parent, std::string workload)
      : writer_(parent.writer_), began_(parent.began_), parent_(&parent), workload_(std::move(workload)) {}

  Nanoseconds Now() const { return At(std::chrono::steady_clock::now()); }
  // 0 for a time before the run.
  Nanoseconds At(std::chrono::steady_clock::time_point time) const {
    return time < began_ ? 0 : std::chrono::nanoseconds(time - began_).count();
  }

  // Returns an unused process ID.
  std::uint32_t NewProcess() { return parent_ != nullptr ? parent_->NewProcess() : processes_++; }

  void Write(Operation operation);

  struct Counts {
    std::int64_t ok = 0;
    std::int64_t failed = 0;
    std::int64_t unknown = 0;
  };
  Counts counts() const { return {.ok = ok_, .failed = failed_, .unknown = unknown_}; }

 private:
  HistoryWriter& writer_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  Recorder* const parent_ = nullptr;  // If set, operations are forwarded to it.
  const std::string workload_;
  std::atomic<std::uint32_t> processes_ = 0;
  std::atomic<std::int64_t> ok_ = 0;
  std::atomic<std::int64_t> failed_ = 0;
  std::atomic<std::int64_t> unknown_ = 0;
};

// Bounds on how far the members' clocks have run ahead of real time, and so on how early a lease may expire.
struct ClocksGained {
  Nanoseconds lower = 0;
  Nanoseconds upper = 0;
};

// The inputs of a workload.
struct WorkloadContext {
  std::vector<kv::client::Endpoint> endpoints;  // One per member, in order.
  kv::client::ChannelOptions channel = {};      // With the login of the clients, if any.
  std::size_t clients_per_node = 2;
  std::optional<int> max_rate = {};  // Steps per second, over all clients.
  std::uint64_t seed = 0;
  std::string prefix;            // Key prefix that separates this run from earlier ones.
  Recorder* recorder = nullptr;  // Must outlive the workload. Thread-safe.
  // The time since which the cluster has been free of faults; nullopt before that. Thread-safe.
  std::function<std::optional<Nanoseconds>()> healthy_since = [] { return std::nullopt; };
  // Thread-safe.
  std::function<ClocksGained()> clocks = [] { return ClocksGained(); };
  // Whether a member, counted from 0, owes the TTL in a response from that response's arrival on, if the
  // request began at `since`. Thread-safe.
  std::function<bool(std::size_t node, std::chrono::steady_clock::time_point since)> responds_promptly =
      [](std::size_t, std::chrono::steady_clock::time_point) { return false; };
  // The members of an etcd cluster that this one follows. The register workload has clients there too.
  std::vector<kv::client::Endpoint> source_endpoints = {};
  // False once reads from that cluster may be stale. Thread-safe.
  std::function<bool()> source_is_current = [] { return true; };
};

// A recovery that made a new cluster of the old one's data, at some time between `start` and `end`.
struct NewCluster {
  Nanoseconds start = 0;
  Nanoseconds end = 0;
  std::optional<std::int64_t> compacted = {};  // History before this revision may be gone.
};

// Generates and records client operations while faults are injected. The checkers
// (jepsen/checker/history_checkers.h) later validate them from the history alone.
//
// The constructor starts the clients. One thread then calls Stop(), FinalRead() and the destructor, in order.
class Workload {
 public:
  virtual ~Workload() = default;

  // Records the documented effects of the recovery. Called while the clients run.
  virtual void OnNewCluster(const NewCluster& /*recovery*/) {}
  // Called while no server runs, after etcd has ended and before cairn starts on its data.
  virtual void OnSwap() {}

  // While this is false, no new round of faults begins. Called while the clients run.
  virtual bool WantsFaults() const { return true; }
  // Called after each round of faults has been healed, while the clients run.
  virtual void OnRoundEnded() {}
  // While this is true, the run goes on beyond its time. Called while the clients run.
  virtual bool NeedsMoreTime() const { return false; }

  // Stops the clients and waits for their operations in flight.
  virtual void Stop() = 0;

  // Reads and records the final state, once all members are healthy. Fails only if it cannot be read.
  virtual absl::Status FinalRead() = 0;
};

// An entry of the table in registry.cc.
struct WorkloadKind {
  std::string_view name;  // As in the history header.
  std::string_view summary;
  std::unique_ptr<Workload> (*start)(const WorkloadContext& context);
  bool in_mixed = true;  // False for a workload that is expected to fail, or runs alone.
  // Successful operations per second needed for a verdict. Divided by the number of workloads in a mixed run.
  double min_rate = 20;
  bool needs_auth = false;  // It runs only with --secure.
  // If not 0, each member gets a volume of this size, which the workload fills. It then runs alone.
  std::uint64_t fills_mib = 0;
  // What it does to the whole cluster, beyond its own keys. It then spares a cluster that holds others.
  std::string_view harm = {};
};
const std::vector<WorkloadKind>& WorkloadKinds();

// The load beside a user's command. It shows when writes are possible, but changes no key or revision, and
// does not mind what the command does to them. It has no checker.
extern const WorkloadKind kProbeWorkload;

}  // namespace cairn::jepsen
