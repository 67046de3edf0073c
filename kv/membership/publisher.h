#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "kv/model/cluster_version.h"
#include "kv/model/member.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// Publishes this member's name, client URLs and incarnation, by proposing a command until it is applied
// locally. If the cluster is new or comes from an earlier release, it first raises the cluster version
// (docs/internals/membership.md). Step() is called from one thread; proposal callbacks run on others.
class Publisher {
 public:
  struct State {
    std::function<std::shared_ptr<const Members>()> members;
    std::function<ClusterVersion()> version;
  };

  // `state` is the applied one. It and the groups must outlive all proposals (ReplicaRuntime::Stop).
  Publisher(raft::Group& group, raft::Group& as_root, State state, MemberInfo self)
      : group_(group),
        as_root_(as_root),
        state_(std::move(state)),
        self_(std::move(self)),
        progress_(std::make_shared<Progress>()) {}

  // Proposes if needed; call periodically. An error means that the cluster rejects this member permanently.
  absl::Status Step(std::chrono::steady_clock::time_point now);
  [[nodiscard]] bool done() const { return done_; }
  // Whether the member is published; if not, Step() proposes again. Call it once the state is current: the
  // recovered one may have matched, while a later entry has other URLs. Any thread.
  [[nodiscard]] bool Recheck();

 private:
  // Shared with the proposal's callback, which may outlive this object.
  struct Progress {
    absl::Mutex mu;
    bool waiting ABSL_GUARDED_BY(mu) = false;   // A proposal is in flight.
    absl::Status rejected ABSL_GUARDED_BY(mu);  // The applier's error, if any.
  };

  [[nodiscard]] bool IsPublished() const;
  void Propose();

  raft::Group& group_;
  raft::Group& as_root_;
  const State state_;
  const MemberInfo self_;
  const std::shared_ptr<Progress> progress_;
  std::optional<std::chrono::steady_clock::time_point> retry_at_;
  std::atomic<bool> done_ = false;
};

}  // namespace cairn::kv
