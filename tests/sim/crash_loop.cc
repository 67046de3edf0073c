#include "tests/sim/crash_loop.h"

#include <algorithm>
#include <memory>
#include <string>
#include <utility>

#include "raft/base/assert.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "raft/log/format.h"
#include "raft/log/metadata.h"
#include "raft/log/recovery.h"
#include "raft/log/segmented_log.h"

namespace cairn::sim {
namespace {

constexpr int kCrashesPerLoop = 60;
// Of every record, so that the pieces of different torn batches line up.
constexpr std::uint64_t kLoopRecordBytes = 256;

raft::EntryId LastIdOf(const raft::LogContents& log) {
  return log.entries.empty() ? log.base : log.entries.back().id;
}

class CrashLoop {
 public:
  CrashLoop(const raft::SimDisk& disk, std::uint64_t seed) : disk_(disk.Clone()), rng_(seed) {}

  void Run() {
    disk_->Repair();
    disk_->KillProcess();
    // The segments must be safe by themselves: the metadata file may be lost.
    if (!keep_metadata_) {
      CAIRN_ASSERT(disk_->Remove(raft::kLogMetadataFile).ok() && disk_->SyncDirectory().ok(),
                   "cannot remove the metadata file");
    }
    durable_ = attempted_ = Recovered().contents;
    for (int i = 0; i < kCrashesPerLoop; ++i) {
      if (i > 0 && rng_.Chance(1, 5)) InjectFailure(10);
      if (Open().ok()) OperateUntilFailure();
      Crash();
    }
    CheckDamageIsReported();
  }

 private:
  raft::RecoveredLog Recovered() {
    absl::StatusOr<raft::RecoveredLog> found = raft::Recover(*disk_);
    CAIRN_ASSERT(found.ok(), "crash loop: {}", MessageOf(found.status()));
    return *std::move(found);
  }

  [[nodiscard]] bool Matches(const raft::LogContents& found, const raft::LogContents& model) const {
    return found.hard_state == model.hard_state && LastIdOf(found) == LastIdOf(model) &&
           found.base.index <= std::max(released_, model.base.index) &&
           found.entries.size() <= model.entries.size() &&
           std::equal(found.entries.rbegin(), found.entries.rend(), model.entries.rbegin());
  }

  absl::Status Open() {
    auto opened = raft::SegmentedLog::Open(*disk_, {.segment_bytes = 16 << 10,
                                                    .must_exist = true,
                                                    .salt = raft::Salt{rng_.Next() | 1},
                                                    .keep_metadata = keep_metadata_});
    if (absl::IsAborted(opened.status()) || absl::IsUnavailable(opened.status())) return opened.status();
    CAIRN_ASSERT(opened.ok(), "crash loop: {}", MessageOf(opened.status()));
    const bool is_atomic = Matches(opened->contents, durable_) || Matches(opened->contents, attempted_);
    CAIRN_ASSERT(is_atomic,
                 "crash loop: the log up to {} is neither the durable one ({}) nor the attempted one ({})",
                 LastIdOf(opened->contents).index, LastIdOf(durable_).index, LastIdOf(attempted_).index);
    if (opened->contents.torn_tail) CheckNoTornTail();
    durable_ = attempted_ = std::move(opened->contents);
    log_ = std::move(opened->log);
    return absl::OkStatus();
  }

  void CheckNoTornTail() {
    const raft::RecoveredLog found = Recovered();
    CAIRN_ASSERT(!found.clear_tail, "crash loop: a torn tail without a crash, at offset {}", found.end);
  }

  void InjectFailure(std::uint64_t within_operations) {
    const std::uint64_t at = disk_->operations_begun() + rng_.Below(within_operations);
    if (rng_.Chance(7, 8)) return disk_->CrashAt(at);
    disk_->FailAt(at, absl::UnavailableError("Input/output error"));
  }

  void OperateUntilFailure() {
    InjectFailure(rng_.Chance(2, 3) ? 2 : 24);
    while (Operate().ok()) {
      durable_ = attempted_;
      if (rng_.Chance(1, 8)) CheckNoTornTail();
    }
  }

  absl::Status Operate() {
    const std::uint64_t dice = rng_.Below(20);
    if (dice < 14) return Append(batch_entries_);
    if (dice < 16) return log_->PrepareSpares();
    const raft::EntryId last = LastIdOf(durable_);
    if (dice < 19) {
      released_ = last.index;
      return log_->ReleaseUpTo(released_);
    }
    attempted_.base = {.term = last.term, .index = Next(last.index)};
    attempted_.entries.clear();
    return log_->Reset(attempted_.base);
  }

  absl::Status Append(std::uint64_t entries) {
    raft::LogWrite write;
    for (; entries > 0; --entries) {
      raft::Entry entry;
      entry.id = LastIdOf(attempted_);
      entry.id.index = Next(entry.id.index);
      entry.kind = raft::EntryKind::kCommand;
      entry.payload = Payload::FromString(
          std::string(kLoopRecordBytes - raft::kEntryHeaderBytes, rng_.Chance(1, 4) ? 'a' : 'b'));
      attempted_.entries.push_back(entry);
      write.entries.push_back(std::move(entry));
    }
    return log_->Write({&write, 1});
  }

  void Crash() {
    using raft::Survival;
    log_.reset();
    if (rng_.Chance(1, 3)) return disk_->KillProcess();
    disk_->LosePower({.writes = rng_.Chance(1, 2) ? Survival::Writes::kPages
                                                  : static_cast<Survival::Writes>(rng_.Below(4)),
                      .names = static_cast<Survival::Names>(rng_.Below(3)),
                      .prefix_bytes = rng_.Below(4096),
                      .seed = rng_.Next()});
  }

  // Damage to the last batch of an idle log must not pass for a torn write.
  void CheckDamageIsReported() {
    CAIRN_ASSERT(Open().ok() && Append(1).ok() && log_->PrepareSpares().ok(),
                 "crash loop: the log fails on a healthy disk");
    const raft::RecoveredLog found = Recovered();
    if (found.end == found.segments.back().bytes) return;  // No space for a sync marker.
    const std::uint64_t at = found.end - 1 - rng_.Below(raft::FrameBytes(kLoopRecordBytes));
    disk_->FlipBit(raft::SegmentName(found.segments.back().generation), at, static_cast<int>(rng_.Below(8)));
    CAIRN_ASSERT(absl::IsDataLoss(raft::Recover(*disk_).status()),
                 "crash loop: a flipped bit at offset {}, in a synced batch, is not reported", at);
  }

  const std::unique_ptr<raft::SimDisk> disk_;
  Rng rng_;
  const bool keep_metadata_ = rng_.Chance(1, 2);
  const std::uint64_t batch_entries_ = rng_.Between(4, 20);
  std::unique_ptr<raft::SegmentedLog> log_;
  raft::LogContents durable_;
  raft::LogContents attempted_;  // `durable_` and the operation in flight.
  raft::Index released_;
};

}  // namespace

void RunCrashLoop(const raft::SimDisk& disk, std::uint64_t seed) { CrashLoop(disk, seed).Run(); }

}  // namespace cairn::sim
