#pragma once

#include <cstdint>
#include <deque>
#include <memory>
#include <optional>
#include <vector>

#include "raft/base/types.h"
#include "raft/core/core.h"
#include "raft/core/invariants.h"

namespace cairn::raft {

// A core with a fake disk and state machine. Its effects complete only on the test's command, and a crash
// loses the incomplete ones.
class TestMember {
 public:
  // Starts with an empty log and the initial configuration `config`.
  TestMember(CoreOptions options, MemberConfig config);

  // The state machine, reduced to its snapshot metadata.
  struct Store {
    SnapshotMeta applied;  // In memory.
    SnapshotMeta flushed;  // Survives a crash.
  };

  [[nodiscard]] bool up() const { return core_ != nullptr; }
  [[nodiscard]] Core& core() const { return *core_; }
  [[nodiscard]] NodeId id() const { return options_.self; }
  [[nodiscard]] const CoreOptions& options() const { return options_; }
  [[nodiscard]] const Store& store() const { return store_; }
  MemberInvariants& invariants() { return *invariants_; }

  // Starts the effects of `output`, and returns the messages that can be sent now.
  std::vector<Envelope> Perform(const Output& output);

  // The disk completes `count` writes more; returns the messages that waited for them.
  std::vector<Envelope> Sync(std::size_t count);
  [[nodiscard]] std::size_t unsynced() const { return writes_.size(); }
  [[nodiscard]] const std::deque<Output>& writes() const { return writes_; }

  // The state machine applies `count` entries more.
  void Apply(std::size_t count);
  [[nodiscard]] std::size_t unapplied() const { return to_apply_.size(); }
  void Flush() { store_.flushed = store_.applied; }

  // A snapshot is installed durably in the store first, then in the log.
  [[nodiscard]] bool installing() const { return install_.has_value(); }
  void InstallStore();  // A crash after this leaves the store ahead of the log.
  void FinishInstall();

  // Drops the log up to `index`, on disk and in memory. REQUIRES: index <= flushed.
  void Compact(Index index);

  // Simulates a power loss that keeps the first `kept` writes in flight.
  void Crash(std::size_t kept);
  // Restarts from the disk with a new seed. REQUIRES: down.
  void Restart(std::uint64_t seed);
  // The same disk and store under other options. REQUIRES: down.
  void set_options(const CoreOptions& options) { options_ = options; }

  // Sets the disk's content. REQUIRES: down; nothing flushed.
  void Preload(HardState hard_state, std::vector<Entry> entries);

  // Whether the entry survives a crash of this member now.
  [[nodiscard]] bool HasDurably(const EntryId& id) const;
  [[nodiscard]] const HardState& durable_hard_state() const { return disk_.hard_state; }
  [[nodiscard]] EntryId durable_last() const;

 private:
  struct Disk {
    HardState hard_state;
    SnapshotMeta base;
    std::vector<Entry> entries;  // After base.
  };
  struct Waiting {
    WriteNumber sync_point;
    Envelope envelope;
  };

  void WriteToDisk(const Output& write);
  std::vector<Envelope> TakeReleased();

  CoreOptions options_;
  std::unique_ptr<Core> core_;
  std::unique_ptr<MemberInvariants> invariants_;
  Disk disk_;
  Store store_;
  std::deque<Output> writes_;  // Only the write parts are kept.
  WriteNumber synced_;
  std::vector<Waiting> waiting_;
  std::deque<Entry> to_apply_;
  std::optional<SnapshotMeta> install_;
};

}  // namespace cairn::raft
