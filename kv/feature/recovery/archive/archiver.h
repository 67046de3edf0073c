#pragma once

#include <absl/synchronization/mutex.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "kv/feature/recovery/archive/uploader.h"
#include "kv/feature/recovery/archive/verify.h"
#include "kv/feature/recovery/backup/backup_schedule.h"
#include "raft/thread/thread.h"

namespace cairn::kv::recovery::archive {

// Writes the archive while this member leads. Changes, base backups and cleanup each have a thread, so that
// none delays another, and nothing in the member waits for them. Thread-safe.
class Archiver {
 public:
  struct Options {
    BackupSchedule::Options backups;  // The schedule of the bases.
    std::chrono::milliseconds retention{};
    absl::Duration upload_interval = absl::Seconds(1);
    Pace pace;
    std::function<std::shared_ptr<const Members>()> members;
    std::function<bool(raft::NodeId)> is_quarantined;
    // The term in which this member leads with intact data, or 0.
    std::function<std::uint64_t()> leading_term;
    // Waits, with a timeout, until a local read is linearizable.
    std::function<absl::Status()> read_barrier;
    // The history that this member last saw at the destination, or 0, and the receiver of its changes.
    // Without that memory, an emptied destination looks like a new one.
    std::uint64_t known_history = 0;
    std::function<absl::Status(std::uint64_t history)> record_history = [](std::uint64_t) {
      return absl::OkStatus();
    };
    // An error if the key with which the objects are encrypted is no longer in its file.
    std::function<absl::Status()> check_key = absl::OkStatus;
    // `cause` is OK for good news.
    std::function<void(std::string_view event, const absl::Status& cause)> log;
  };

  // What a member finds at the destination. Members that share it find the leader's history.
  struct View {
    std::vector<std::uint64_t> histories = {};  // The histories that are written in the present term.
    std::uint64_t term = 0;
    std::int64_t since_ms =
        0;  // Monotonic: when a follower looked, or since when the leader's uploads succeed.
    absl::Status error = absl::OkStatus();
  };

  struct Stats {
    // These fields describe the present term, and are empty unless this member leads.
    bool writing = false;
    absl::Duration lag;
    std::shared_ptr<const pb::Manifest> manifest;  // May be null.
    absl::Status error;
    absl::Status base_error;
    absl::Status cleanup_error;
    bool needs_base = false;
    Coverage coverage;                       // As of the last inventory.
    std::vector<absl::Status> other_losses;  // The key file, and the history before this one.

    std::optional<View> view;
    std::uint64_t failures = 0;
  };

  // Both must outlive the archiver.
  Archiver(ObjectStore& objects, ChangeSource& source, Options options);
  ~Archiver();

  // Uploads now, unless uploads fail, and waits for that.
  void Flush(absl::Duration timeout);
  void Cancel();  // Does not block.

  [[nodiscard]] Stats stats() const;

 private:
  class BaseTarget;

  // What the threads share during one term.
  struct Term {
    std::uint64_t number = 0;  // 0 on a follower.
    std::int64_t began = 0;    // Monotonic, like the next.
    std::optional<std::int64_t> archived_at = {};
    std::shared_ptr<const pb::Manifest> manifest = nullptr;
    absl::Status error = absl::OkStatus();
    absl::Status base_error = absl::OkStatus();
    absl::Status cleanup_error = absl::OkStatus();
    std::optional<pb::Base> new_base = {};  // Until the base is listed.
    bool distrusted = false;                // The newest base and the changes after it may not restore.
    bool write_once = false;
    std::optional<std::uint64_t> first_base = {};  // Until the uploader has it.
    Coverage coverage = {};
    bool predecessor_is_back = false;
    std::map<std::uint64_t, absl::Status> damaged_bases = {};
    std::shared_ptr<RecentSegments> recent = nullptr;

    [[nodiscard]] bool Is(const Term& other) const { return number == other.number && began == other.began; }
  };

  void RunUploads();
  void Lead(std::uint64_t term);
  void Upload(Uploader& uploader);
  absl::Status Confirm(std::uint64_t term);
  void Follow();
  void Remember(const pb::Manifest& history);
  bool AwaitUpload(absl::Duration time);  // False if cancelled.
  void RunCleanup();
  absl::StatusOr<Inventory> Survey(const Term& before);
  void CheckKey();
  void DistrustIfLost(const Term& before, const absl::Status& newest);
  absl::Status ExpireAndMerge(const Term& before);
  void CleanUpOnce(const Term& before, bool discard_unfinished);
  void Distrust(const absl::Status& cause);
  [[nodiscard]] Term term() const;

  ObjectStore& objects_;
  ChangeSource& source_;
  const Options options_;
  std::uint64_t known_history_ = options_.known_history;  // This and the next belong to the upload thread.
  std::uint64_t recorded_history_ = known_history_;
  mutable absl::Mutex mu_;
  SteadyCondition wake_;
  std::optional<View> view_ ABSL_GUARDED_BY(mu_);
  Term term_ ABSL_GUARDED_BY(mu_);
  absl::Status key_error_ ABSL_GUARDED_BY(mu_);
  std::uint64_t failures_ ABSL_GUARDED_BY(mu_) = 0;
  bool upload_requested_ ABSL_GUARDED_BY(mu_) = false;
  bool hurry_ ABSL_GUARDED_BY(mu_) = false;
  bool uploading_ ABSL_GUARDED_BY(mu_) = false;
  bool cancelled_ ABSL_GUARDED_BY(mu_) = false;
  BackupSchedule bases_;
  Thread uploads_;
  Thread cleanup_;
};

}  // namespace cairn::kv::recovery::archive
