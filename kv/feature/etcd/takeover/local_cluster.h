#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <deque>
#include <string_view>

#include "kv/apply/database.h"
#include "kv/feature/etcd/takeover/write_origins.h"
#include "kv/model/command.h"
#include "kv/model/monotonic_time.h"
#include "raft/replica/group.h"

namespace cairn::kv::etcd::takeover {

// Blocking access to this member's Raft group and state. As the database's feed, it sees revisions arrive.
// Thread-safe.
class LocalGroup final : public RevisionFeed {
 public:
  LocalGroup(raft::Group& group, KvDatabase& database, RevisionFeed& next)
      : group_(group), database_(database), next_(next), revision_(database.reader().current_revision()) {}

  [[nodiscard]] raft::Group& group() const { return group_; }
  [[nodiscard]] KvDatabase& database() const { return database_; }
  [[nodiscard]] FollowState state() const { return database_.follow(); }
  [[nodiscard]] FollowPhase phase() const { return database_.follow_phase(); }
  [[nodiscard]] Revision revision() const { return database_.reader().current_revision(); }
  [[nodiscard]] WriteOrigins& origins() { return origins_; }
  [[nodiscard]] const WriteOrigins& origins() const { return origins_; }

  // Returns Raft's error or the command's.
  absl::Status Propose(CommandKind kind, std::string_view body);
  // Replaces the state that `state` was read from, or fails with errors::FollowConflict().
  absl::Status Enter(FollowPhase phase, FollowState state);
  absl::Status Compact(Revision revision);
  absl::Status Barrier();
  absl::Status AwaitRevision(Revision revision, MonotonicTime deadline);
  absl::Status Await(const raft::AwaitedStatus& result);

  // Fails with errors::FollowConflict() unless this member leads, and the state has that version.
  [[nodiscard]] absl::Status CheckLeads(std::optional<std::uint64_t> version = std::nullopt) const;

  // Fails if an alarm or low disk space stops this cluster from copying keys.
  [[nodiscard]] absl::Status CheckWritable() const;
  [[nodiscard]] absl::Status CheckNoOwnData() const;

  bool Sleep(absl::Duration time);  // False once stopped.
  void Stop();                      // Ends all waits.
  [[nodiscard]] bool stopped() const { return stopped_; }

  void OnRevisions(std::span<const std::shared_ptr<const RevisionEvents>> revisions) override;
  void OnStateReplaced(Revision current, Revision compacted) override;

 private:
  raft::Group& group_;
  KvDatabase& database_;
  RevisionFeed& next_;
  WriteOrigins origins_;
  absl::Mutex mu_;
  Revision revision_ ABSL_GUARDED_BY(mu_);
  std::atomic<bool> stopped_ = false;  // Set under `mu_`.
};

// Proposes commands of any size in order, with a bounded number in flight. One thread.
class ProposalWindow {
 public:
  // Raft accepts an entry of this size whatever --max-request-bytes is.
  static constexpr std::size_t kEntryBytes = 500 << 10;

  explicit ProposalWindow(LocalGroup& local) : local_(local) {}

  // Both return the first error of a proposal. Later ones are then rejected too.
  absl::Status Add(CommandKind kind, std::string_view body);
  absl::Status Drain();

 private:
  absl::Status AddEntry(Payload command);
  absl::Status AwaitOldest();

  LocalGroup& local_;
  std::deque<std::pair<raft::AwaitedStatus, std::size_t>> in_flight_;
  std::size_t bytes_ = 0;
};

}  // namespace cairn::kv::etcd::takeover
