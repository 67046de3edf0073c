#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <absl/synchronization/notification.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairn-bench/load/load_options.h"
#include "cmd/cairn-bench/operation/operation.h"
#include "kv/client/client.h"
#include "kv/client/kv.h"
#include "raft/base/rng.h"
#include "raft/thread/thread.h"

namespace cairn::bench {

// Not below /registry: the cluster may hold the objects of a real Kubernetes.
inline constexpr char kObjectPrefix[] = "/cairn-bench/pods/";
inline constexpr char kNodeLeasePrefix[] = "/cairn-bench/leases/kube-node-lease/";
inline constexpr char kEventPrefix[] = "/cairn-bench/events/";

// The objects of the Kubernetes mix with their last known revisions, like an API server's cache. The first
// options.key_space always exist. One more for each client is created and deleted in turn. Thread-safe.
class ObjectTable {
 public:
  explicit ObjectTable(const LoadOptions& options);

  // Reads the revisions, and creates the permanent objects that are missing.
  absl::Status Populate(kv::client::Kv& store, const kv::client::CallOptions& call);

  const char* prefix() const { return node_leases_ ? kNodeLeasePrefix : kObjectPrefix; }  // Of all keys.
  std::size_t permanent() const { return permanent_; }
  std::size_t NodeInTurn(std::uint64_t renewal) const;
  std::string NamespaceOf(std::size_t object) const;  // A prefix of its key.
  std::string KeyOf(std::size_t object) const;
  // The object's mod revision; 0: it does not exist.
  std::atomic<std::int64_t>& revision(std::size_t object) { return revisions_[object]; }

  std::string_view ObjectValue(Rng& rng) const;
  std::string_view EventValue(Rng& rng) const;

 private:
  const bool node_leases_;
  const std::size_t node_lease_bytes_;
  const std::size_t permanent_;
  const std::size_t namespaces_;
  std::vector<std::atomic<std::int64_t>> revisions_;
  std::string value_bytes_;  // Values are substrings of it.
};

// Shared state of the Kubernetes mix, and an API server's background work: a watch of all objects at each
// endpoint, lease grants for events, and compaction. Each has a thread. Thread-safe.
class ControlPlane {
 public:
  // Returns when all objects exist.
  static absl::StatusOr<std::unique_ptr<ControlPlane>> Start(const LoadOptions& options);
  ~ControlPlane();

  ObjectTable& objects() { return objects_; }
  std::int64_t lease() const { return lease_; }
  std::uint64_t NextOperation() { return operations_++; }  // One sequence for all clients.
  void CountChange() { ++changes_; }                       // A write of an object was acknowledged.
  std::int64_t changes() const { return changes_; }

  // A lean load runs the watches itself, from the revision after this one.
  std::int64_t start_revision() const { return start_revision_; }
  void CountEvents(std::size_t watch, std::int64_t events, std::int64_t last_revision);

  // After the last request: waits until each watch has an event for every change. An error if a watch is
  // silent for options.timeout, or if any background work has failed.
  absl::Status WaitForWatches();

 private:
  struct WatchProgress {
    std::int64_t events = 0;
    std::int64_t revision = 0;
  };

  explicit ControlPlane(const LoadOptions& options);
  void ReadWatch(std::size_t watch);
  void Repeat(std::chrono::milliseconds interval, absl::Status (ControlPlane::*work)());
  absl::Status GrantLease();
  absl::Status Compact();
  WatchProgress Slowest() const ABSL_SHARED_LOCKS_REQUIRED(mu_);

  const kv::client::CallOptions call_;
  const std::chrono::seconds lease_ttl_;
  kv::client::Client client_;
  ObjectTable objects_;
  std::int64_t start_revision_ = 0;
  std::atomic<std::int64_t> lease_ = 0;
  std::atomic<std::uint64_t> operations_ = 0;
  std::atomic<std::int64_t> changes_ = 0;
  std::vector<std::unique_ptr<kv::client::Watcher>> watchers_;
  std::vector<Thread> threads_;
  absl::Notification stop_;

  absl::Mutex mu_;
  std::vector<WatchProgress> progress_ ABSL_GUARDED_BY(mu_);  // One for each endpoint.
  std::int64_t next_compaction_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status failure_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::bench
