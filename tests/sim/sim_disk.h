#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "raft/log/disk.h"

namespace cairn::raft {

// Selects the unsynced operations that survive a power loss. By default none does.
struct Survival {
  enum class Writes {
    kNone,
    kAll,
    kPrefix,  // In the order of the calls, up to `prefix_bytes`: a write torn at any byte.
    kPages,   // A random subset of pages, one of them possibly torn.
  };
  enum class Names {
    kNone,
    kAll,
    kSome,  // A random subset of creations, renames and removals, in order; each is atomic.
  };
  Writes writes = Writes::kNone;
  Names names = Names::kNone;
  std::uint64_t prefix_bytes = 0;
  std::uint64_t seed = 1;
};

// An in-memory disk that loses unsynced data, for crash tests and the simulator. It can crash or fail at any
// numbered operation. After LosePower() or KillProcess() it is usable again, but files opened earlier return
// errors. Deterministic; not thread-safe.
class SimDisk final : public Disk {
 public:
  enum class Kind { kCreate, kWrite, kSync, kAllocate, kTruncate, kRename, kRemove, kSyncDirectory };
  // A call that modifies the disk. Operations are numbered from 0.
  struct Operation {
    Kind kind;
    std::string name;
    std::uint64_t bytes = 0;  // Writes only.
  };

  explicit SimDisk(std::uint64_t page_bytes = 4096);
  ~SimDisk() override;

  // Copies the contents, unsynced data and counters. Open files stay with the original.
  [[nodiscard]] std::unique_ptr<SimDisk> Clone() const;

  // Fails all operations from `number` on. A write or directory change with that number may survive like any
  // unsynced one; a sync has no effect.
  void CrashAt(std::uint64_t number) { crash_at_ = number; }
  // Operation `number`, once, fails with `error` and without effect; except that a sync drops what it should
  // have made durable, as Linux does: readers go on seeing it, and no later sync writes it.
  void FailAt(std::uint64_t number, absl::Status error) { failures_[number] = std::move(error); }
  void LosePower(const Survival& survival);
  void KillProcess();  // Unsynced data stays visible and unsynced.
  // Limits the total file size; a write beyond it fails without effect.
  void SetCapacity(std::uint64_t bytes) { capacity_ = bytes; }
  // Makes later syncs succeed without effect.
  void LoseSyncs() { loses_syncs_ = true; }
  // The next write of a file lands a page further on.
  void MisdirectNextWrite() { misdirects_ = true; }
  // Clears the capacity limit and injected failures.
  void Repair() {
    capacity_ = kUnlimited;
    failures_.clear();
    loses_syncs_ = false;
    misdirects_ = false;
  }
  [[nodiscard]] std::uint64_t UsedBytes() const;

  [[nodiscard]] const std::vector<Operation>& operations() const { return operations_; }
  [[nodiscard]] std::uint64_t operations_begun() const { return begun_; }
  // Stops recording operations(), to save memory in long simulations.
  void StopRecordingOperations() { keep_operations_ = false; }
  [[nodiscard]] std::uint64_t unsynced_bytes() const;
  // The contents, including unsynced writes. REQUIRES: the file exists.
  [[nodiscard]] const std::string& Contents(std::string_view name) const;
  [[nodiscard]] bool Exists(std::string_view name) const { return live_.contains(std::string(name)); }
  // These modify a file directly and durably, without counting as operations.
  void Put(std::string_view name, std::string contents);
  void FlipBit(std::string_view name, std::uint64_t offset, int bit);

  absl::StatusOr<std::unique_ptr<File>> Open(std::string_view name, OpenOptions options) override;
  absl::Status Rename(std::string_view from, std::string_view to) override;
  absl::Status Remove(std::string_view name) override;
  absl::Status SyncDirectory() override;
  [[nodiscard]] absl::StatusOr<std::vector<std::string>> List() const override;
  [[nodiscard]] absl::StatusOr<std::uint64_t> FreeBytes() const override;

 private:
  class SimFile;
  struct Inode;
  struct NameChange;
  using Names = std::map<std::string, std::shared_ptr<Inode>, std::less<>>;

  // The injected result of an operation.
  enum class Effect { kDone, kFails, kCrashes };
  struct Injection {
    Effect effect;
    absl::Status status;
  };
  Injection Begin(Kind kind, std::string_view name, std::uint64_t bytes = 0);
  [[nodiscard]] absl::Status Alive() const;
  void ApplyName(Names& names, const NameChange& change) const;
  void RestoreContents(const Survival& survival);

  static constexpr std::uint64_t kUnlimited = std::uint64_t{1} << 40;

  const std::uint64_t page_bytes_;
  std::uint64_t capacity_ = kUnlimited;
  std::uint64_t epoch_ = 0;     // Counts restarts; files from earlier epochs are invalid.
  std::uint64_t sequence_ = 0;  // Orders writes across files.
  bool dead_ = false;           // The power is gone, until LosePower() or KillProcess().
  std::optional<std::uint64_t> crash_at_;
  std::map<std::uint64_t, absl::Status> failures_;
  std::uint64_t begun_ = 0;  // Operation count.
  bool keep_operations_ = true;
  bool loses_syncs_ = false;
  bool misdirects_ = false;
  std::vector<Operation> operations_;

  Names live_;
  Names durable_;
  std::vector<NameChange> unsynced_names_;
};

}  // namespace cairn::raft
