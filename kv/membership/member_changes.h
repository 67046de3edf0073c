#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>

#include <cstddef>
#include <functional>
#include <memory>
#include <string>
#include <vector>

#include "cairn/member_changes.pb.h"
#include "kv/model/member.h"
#include "kv/model/user_command.h"
#include "raft/replica/group.h"
#include "raft/transport/peer_url.h"

namespace grpc {
class ClientContext;
}  // namespace grpc

namespace cairn::kv {

// Changes of the membership: the leader makes them, one at a time, and the others send it what they are
// asked.
//
// Thread-safe. The calls block, for as long as elections and the log take and at most until their deadline;
// they are for a worker's thread.
class MemberChanges {
 public:
  struct Options {
    std::size_t max_learners;  // That stay learners.
    raft::TlsCredentialsFor tls_credentials = nullptr;
    // Asked on the leader, after a read barrier.
    std::function<absl::Status(const Principal&)> authorize = nullptr;
  };
  // `group` and what `members` needs outlive this, and this outlives what it has asked of the group
  // (Group::Stop).
  MemberChanges(raft::Group& group, std::function<std::shared_ptr<const Members>()> members,
                const Options& options)
      : group_(group), members_(std::move(members)), options_(options) {}

  // On any member. OK: the change is applied here, too, unless it removed this member. Refusals are etcd's;
  // of a change whose outcome is not known, Unavailable.
  absl::StatusOr<v1::MemberChanged> Request(const v1::MemberChange& change, absl::Time deadline);

  // On the leader; errors::NotLeader() elsewhere, and nothing was done.
  absl::StatusOr<v1::MemberChanged> Make(const v1::MemberChange& change, absl::Time deadline)
      ABSL_LOCKS_EXCLUDED(mu_);

  // To be called now and then, from any thread; does not block. On the leader: gives a joining member that
  // has caught up its vote, unless a change is being made.
  void GiveVotes() ABSL_LOCKS_EXCLUDED(mu_);

  // Transfers leadership to the best follower; whether that succeeded by `deadline`.
  bool HandOver(absl::Time deadline);

  // Ends a call to the leader that is under way; others do not begin. For what waits here there is the end of
  // the Group.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  absl::Status AwaitReadBarrier(absl::Time deadline);
  absl::StatusOr<v1::MemberChanged> MakeInTurn(const v1::MemberChange& change, absl::Time deadline);
  void EndTurn() ABSL_LOCKS_EXCLUDED(mu_);
  absl::StatusOr<raft::MembershipChange> Plan(const v1::MemberChange& change, raft::NodeId new_id) const;
  absl::StatusOr<v1::MemberChanged> AskLeader(raft::NodeId leader, const v1::MemberChange& change,
                                              absl::Time deadline) ABSL_LOCKS_EXCLUDED(mu_);

  raft::Group& group_;
  const std::function<std::shared_ptr<const Members>()> members_;
  const Options options_;

  absl::Mutex mu_;
  bool making_ ABSL_GUARDED_BY(mu_) = false;  // Others wait: they must see the members as they will be then.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  grpc::ClientContext* asking_ ABSL_GUARDED_BY(mu_) = nullptr;  // The call to the leader, while there is one.
};

}  // namespace cairn::kv
