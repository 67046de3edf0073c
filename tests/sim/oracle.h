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
#include "tests/sim/membership_invariants.h"
#include "tests/sim/reference_store.h"
#include "tests/sim/sim_clock.h"
#include "tests/sim/storage_invariants.h"

namespace cairn::sim {

// Tracks everything that the cluster commits, and checks members and responses against it.
//
// Each response carries its position in the commit order: an entry index or a read revision. A history is
// therefore linearizable if and only if each response is correct for its position, and no operation is
// ordered before a change that was visible when it began. Both are checked as each response arrives.
class Oracle {
 public:
  explicit Oracle(SimClock& clock) : clock_(clock) {}

  // For faults that break Raft's assumptions (disaster.h). Member events are then ignored, and client events
  // must not occur.
  void Disable() { enabled_ = false; }
  [[nodiscard]] bool enabled() const { return enabled_; }

  // --- Member events ---

  void OnOutput(raft::NodeId id, const raft::Core& changed, const raft::Output& output);
  void Started(raft::NodeId id, const raft::Core& core);
  void Stopped(raft::NodeId id, const raft::Core& core);
  [[nodiscard]] StorageInvariants& storage() { return storage_; }
  [[nodiscard]] MembershipInvariants& membership() { return membership_; }
  [[nodiscard]] KnowledgeInvariants& knowledge(raft::NodeId id) { return knowledge_[id]; }

  // Call before a member applies the entry.
  void Applying(const raft::Entry& entry);
  // Asserts that all members have the same state digest after entry `index`.
  void CheckDigest(raft::NodeId id, std::uint64_t index, std::uint64_t digest);
  // Compares a member's whole state with the reference store.
  void CheckState(raft::NodeId id, kv::Reader& reader) const;

  // --- Client events ---

  // A proposal in flight. `value` is unique for each request that writes one.
  struct Write {
    std::uint64_t payload = 0;  // Its checksum.
    std::uint64_t known = 0;    // Entries that were applied somewhere when it began.
    std::string value;
    SimClock::Micros start = 0;
  };
  struct Read {
    etcdserverpb::RangeRequest request;
    std::int64_t known = 0;  // The newest revision visible anywhere when it began.
    raft::Index committed;   // The highest commit index when it began.
  };
  [[nodiscard]] Write BeginWrite(const Payload& command, std::string value) const;
  [[nodiscard]] Read BeginRead(etcdserverpb::RangeRequest request) const;
  // `index` is the write's log index.
  void Written(const Write& write, raft::Index index, const raft::ApplyResult& result);
  void NotWritten(const Write& write, const absl::Status& status);
  // `applied` is the applied index of the serving member.
  void CheckRead(const Read& read, raft::Index applied,
                 const absl::StatusOr<kv::EncodedResponse>& response) const;

  // For a run without drift and jumps, in which no lease may end early at all.
  void AssumeExactClocks() { exact_clocks_ = true; }
  // Records that a client relies on a lease for `ttl` seconds from `start`.
  void OnLeaseExtended(std::int64_t lease, std::int64_t ttl, SimClock::Micros start);

  [[nodiscard]] const ReferenceStore& store() const { return store_; }
  [[nodiscard]] bool HasExpired(std::int64_t lease) const { return expired_at_.contains(lease); }
  [[nodiscard]] std::uint64_t applied() const { return outcomes_.size(); }
  [[nodiscard]] bool WasWritten(std::string_view value) const { return written_.contains(value); }

  struct Counts {
    std::uint64_t writes = 0;
    std::uint64_t reads = 0;
    std::uint64_t failures = 0;
    std::uint64_t states = 0;  // Full state comparisons.
  };
  [[nodiscard]] const Counts& counts() const { return counts_; }

 private:
  struct Applied {
    std::uint64_t entry;    // Checksum of the entry.
    std::uint64_t payload;  // Checksum of its payload.
    Outcome outcome;
    ReferenceStore::Readable readable;         // After the entry.
    std::optional<std::uint64_t> digest = {};  // The first digest reported after the entry.
  };
  void RecordValues(std::int64_t revision, std::uint64_t index);
  void CheckLease(std::int64_t lease) const;

  SimClock& clock_;
  bool enabled_ = true;
  bool exact_clocks_ = false;
  ReferenceStore store_;
  std::vector<Applied> outcomes_;  // Index 1 first.
  raft::ClusterInvariants raft_;
  StorageInvariants storage_;
  MembershipInvariants membership_{store_};
  std::map<raft::NodeId, KnowledgeInvariants> knowledge_;
  std::map<raft::NodeId, raft::MemberInvariants> members_;
  std::vector<const raft::Core*> running_;
  std::map<std::string, std::uint64_t, std::less<>> written_;   // Log index, by value.
  std::map<std::string, std::string, std::less<>> rejected_;    // Rejection reason, by value.
  std::map<std::int64_t, SimClock::Micros> lease_valid_until_;  // By lease.
  std::map<std::int64_t, SimClock::Micros> expired_at_;
  mutable Counts counts_;
};

}  // namespace cairn::sim
