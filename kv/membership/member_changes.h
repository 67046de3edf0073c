#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <vector>

#include "cairn/member_changes.pb.h"
#include "kv/membership/plan.h"
#include "kv/model/command.h"
#include "kv/model/member.h"
#include "kv/model/monotonic_time.h"
#include "raft/replica/group.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv {

// Executes membership changes on the leader, one at a time. Other members forward them to the leader.
//
// Thread-safe. Calls block on elections and commits, at most until their deadline: use a worker thread.
class MemberChanges {
 public:
  struct Options {
    std::size_t max_learners;          // Excludes joining voters.
    bool needs_started_quorum = true;  // See ClusterView.
    raft::TlsCredentialsFor tls_credentials = nullptr;
    // Called on the leader, after a read barrier.
    std::function<absl::Status(const Principal&)> authorize = nullptr;
    // Chooses the next leader. Without a choice, the follower with the longest log leads.
    std::function<std::optional<raft::NodeId>()> choose_successor = [] { return std::nullopt; };
  };
  // `group` and the captures of `members` must outlive this object, which must outlive its pending calls to
  // the group (ReplicaRuntime::Stop).
  MemberChanges(raft::Group& group, std::function<std::shared_ptr<const Members>()> members,
                const Options& options)
      : group_(group), members_(std::move(members)), options_(options) {}

  // Executes or forwards the change. On OK it is also applied locally, unless it removed this member.
  // Rejections use etcd's errors; Unavailable may mean that the outcome is unknown.
  absl::StatusOr<v1::MemberChanged> Request(const v1::MemberChange& change, MonotonicTime deadline);

  // Executes the change on the leader. Elsewhere returns errors::NotLeader() without any effect.
  absl::StatusOr<v1::MemberChanged> Execute(const v1::MemberChange& change, MonotonicTime deadline)
      ABSL_LOCKS_EXCLUDED(mu_);

  // Likewise for the change that `plan` makes of the current view, given an unused ID. It may be called
  // again.
  using Planner = absl::FunctionRef<absl::StatusOr<raft::MembershipChange>(const ClusterView&, raft::NodeId)>;
  absl::Status ExecutePlan(Planner plan, MonotonicTime deadline) ABSL_LOCKS_EXCLUDED(mu_);

  // On the leader, promotes a joining member that has caught up, unless a change is in flight. Call
  // periodically, from any thread; does not block.
  void PromoteJoiningMembers() ABSL_LOCKS_EXCLUDED(mu_);

  // Transfers leadership to Options::choose_successor(). Returns whether that succeeded by `deadline`.
  bool TransferLeadership(MonotonicTime deadline);

  // Cancels the forwarded call in flight and rejects new ones. Local waits end when the Group stops.
  void Stop() { stop_.request_stop(); }

 private:
  absl::Status AwaitReadBarrier(MonotonicTime deadline);
  absl::Status ExecuteExclusively(Planner plan, MonotonicTime deadline);
  void EndChange() ABSL_LOCKS_EXCLUDED(mu_);
  absl::StatusOr<raft::MembershipChange> Plan(const v1::MemberChange& change, const ClusterView& view,
                                              raft::NodeId new_id) const;
  absl::StatusOr<v1::MemberChanged> ForwardToLeader(raft::NodeId leader, const v1::MemberChange& change,
                                                    MonotonicTime deadline) ABSL_LOCKS_EXCLUDED(mu_);

  raft::Group& group_;
  const std::function<std::shared_ptr<const Members>()> members_;
  const Options options_;

  absl::Mutex mu_;
  bool change_in_flight_ ABSL_GUARDED_BY(mu_) = false;  // Each plan must see the previous change's result.
  std::stop_source stop_;
};

}  // namespace cairn::kv
