#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "kv/store/reader.h"
#include "raft/core/core.h"
#include "raft/core/invariants.h"
#include "raft/replica/group.h"
#include "tests/sim/knowledge_invariants.h"
#include "tests/sim/reference_store.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/storage_invariants.h"

namespace cairn::sim {

// Knows everything that a simulated cluster has committed, and asserts that members and clients see nothing
// else.
//
// An answer carries its place in the order of all changes: its entry, or the revision that was read. So a
// history is linearizable if and only if each answer is the right one for its place, and no operation stands
// before something that anybody had seen when it began. That is checked with each answer, at once.
class Referee {
 public:
  Referee(SimClock& clock, std::chrono::milliseconds election_timeout)
      : clock_(clock), lease_grace_ms_(static_cast<std::uint64_t>(election_timeout.count())) {}

  // --- What members do ---

  void OnOutput(raft::NodeId id, const raft::Core& changed, const raft::Output& output);
  void Started(raft::NodeId id, const raft::Core& core);
  void Stopped(raft::NodeId id, const raft::Core& core);
  // Hears of disks and messages.
  [[nodiscard]] StorageInvariants& storage() { return storage_; }
  [[nodiscard]] KnowledgeInvariants& knowledge(raft::NodeId id) { return knowledge_[id]; }

  // A member is about to apply the entry; its answers come from Answering() on.
  void Applying(const raft::Entry& entry);
  // Eight bytes for the state of a member after that entry: the same of all members.
  void HasDigest(raft::NodeId id, std::uint64_t index, std::uint64_t digest);
  // The whole state that a member shows, against what it should be.
  void CheckState(raft::NodeId id, kv::Reader& reader) const;

  // --- What clients see ---

  // A request that goes through the log, from its beginning to its end. `value` marks those that write: each
  // writes another one.
  struct Write {
    std::uint64_t payload = 0;  // Its checksum.
    std::uint64_t known = 0;    // Entries that were applied somewhere when it began.
    std::string value;
    SimClock::Micros start = 0;
  };
  struct Read {
    etcdserverpb::RangeRequest request;
    std::int64_t known = 0;  // The newest revision that anybody had seen.
    raft::Index committed;   // Anywhere, when it began.
  };
  [[nodiscard]] Write BeginWrite(const Payload& command, std::string value) const;
  [[nodiscard]] Read BeginRead(etcdserverpb::RangeRequest request) const;
  // `index`: of the entry that carried it.
  void Written(const Write& write, raft::Index index, const raft::ApplyResult& result);
  void NotWritten(const Write& write, const absl::Status& status);
  // `applied`: by whoever answers.
  void HasRead(const Read& read, raft::Index applied, const absl::StatusOr<kv::ReadAnswer>& answer) const;

  // The holder of a lease was told that it has it for `ttl` seconds, having asked at `start`.
  void Promised(std::int64_t lease, std::int64_t ttl, SimClock::Micros start);

  [[nodiscard]] const ReferenceStore& store() const { return store_; }
  [[nodiscard]] std::uint64_t applied() const { return outcomes_.size(); }
  [[nodiscard]] bool WasWritten(std::string_view value) const { return written_.contains(value); }

  struct Counts {
    std::uint64_t writes = 0;
    std::uint64_t reads = 0;
    std::uint64_t failures = 0;
    std::uint64_t states = 0;  // Compared as a whole.
  };
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  struct Applied {
    std::uint64_t entry;    // A checksum of everything in it.
    std::uint64_t payload;  // That of its payload.
    Outcome outcome;
    ReferenceStore::Readable readable;         // After it.
    std::optional<std::uint64_t> digest = {};  // Of the state after it, from whoever told it first.
  };
  void NoteValues(std::int64_t revision, std::uint64_t index);
  void CheckLease(std::int64_t lease) const;

  SimClock& clock_;
  const std::uint64_t lease_grace_ms_;
  ReferenceStore store_;
  std::vector<Applied> outcomes_;  // Index 1 first.
  raft::ClusterInvariants raft_;
  StorageInvariants storage_;
  std::map<raft::NodeId, KnowledgeInvariants> knowledge_;
  std::map<raft::NodeId, raft::MemberInvariants> members_;
  std::vector<const raft::Core*> running_;
  std::map<std::string, std::uint64_t, std::less<>> written_;  // By value: the entry.
  std::map<std::string, std::string, std::less<>> denied_;     // Values that will never be there, and why.
  std::map<std::int64_t, SimClock::Micros> promised_until_;    // By lease.
  std::map<std::int64_t, SimClock::Micros> expired_at_;
  mutable Counts counts_;
};

}  // namespace cairn::sim
