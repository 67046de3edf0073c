#pragma once

#include <absl/status/statusor.h>
#include <absl/time/time.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/feature/recovery/archive/change_source.h"
#include "kv/feature/recovery/archive/cleanup.h"
#include "kv/feature/recovery/objects/object_store.h"
#include "kv/model/member.h"
#include "raft/log/entropy.h"

namespace cairn::kv::recovery::archive {

// How often the destination is used. The defaults are those for a directory. Uploads are considered once a
// second, so their intervals are half a second short.
struct Pace {
  std::int64_t upload_ms = 0;
  // An idle cluster only overwrites its manifest, to show that nothing has changed.
  std::int64_t idle_manifest_ms = 2500;
  std::uint64_t manifests_per_run = UINT64_MAX;
  absl::Duration check_interval = absl::Seconds(10);  // For lost objects, and of a follower's view.
  // Requests cost money, and the destination is no mount that could be absent.
  bool is_bucket = false;
};

// Two requests in four seconds. A versioned bucket may limit the versions of one name.
inline constexpr Pace kBucketPace{.upload_ms = 3500,
                                  .idle_manifest_ms = 59'500,
                                  .manifests_per_run = 1000,
                                  .check_interval = absl::Seconds(100),
                                  .is_bucket = true};

// Whether the manifest was written by a cluster with one of these data directories, or a copy of one.
bool SharesMember(const pb::Manifest& manifest, const Members& members);

// Uploads a leader's changes and manifests during one term. All its objects have a random run ID in
// their names, so it cannot overwrite those of another writer. Not thread-safe.
class Uploader {
 public:
  struct Options {
    std::uint64_t cluster = 0;
    std::uint64_t member = 0;
    std::chrono::milliseconds retention{};
    std::size_t segment_bytes = kSegmentBytes;
    std::function<std::shared_ptr<const Members>()> members = {};
    // OK if the member still leads in the run's term, and has applied all that was committed before the call.
    std::function<absl::Status()> confirm = {};
    std::function<void(const absl::Status& cause)> on_gap = {};
    std::uint64_t known_history = 0;  // The one that this cluster last had at the destination; 0 if unknown.
    Pace pace = {};
    RecentSegments* recent = nullptr;  // Receives the segments, unless it is null.
    std::function<std::uint64_t()> new_id = RandomNonZero;
  };

  Uploader(ObjectStore& objects, ChangeSource& source, Options options)
      : objects_(objects), source_(source), options_(std::move(options)) {}

  // Uploads the changes up to now, and then a manifest, as far as the pace allows. After an error, the next
  // call resumes.
  absl::Status Step();
  // Makes the next Step() ignore the pace.
  void Hurry() { changed_ = true; }
  // Takes a result of FindNewFirstBase(), for the next manifest.
  void SetFirstBase(std::uint64_t id);
  // Lists the base in the next manifest, unless a gap follows it.
  void AddBase(pb::Base base) { new_base_ = std::move(base); }
  [[nodiscard]] bool has_unlisted_base() const { return new_base_.has_value(); }

  // The newest manifest at the destination. Null until one was read or written.
  [[nodiscard]] const std::shared_ptr<const pb::Manifest>& stored() const { return stored_; }
  // Whether that manifest has been missing for so long that a new run should take over.
  [[nodiscard]] bool is_lost() const;
  // Whether the destination has refused to replace a manifest. Each run then has a single one, and readers
  // find the end of the history in its later segments.
  [[nodiscard]] bool is_write_once() const { return write_once_; }
  [[nodiscard]] std::uint64_t previous_writer() const { return previous_writer_; }
  // The destination has all that was acknowledged by this monotonic time.
  [[nodiscard]] std::optional<std::int64_t> archived_at() const { return archived_at_; }

 private:
  struct Clocks {
    std::int64_t wall = 0;
    std::int64_t monotonic = 0;
    bool disputed = false;
  };

  struct Upload {
    Clocks cut_at;
    pb::Position end;
    std::int64_t observed = 0;
    pb::Fingerprint fingerprint;
    Records rows;
    Records changes;
    RevisionId next;    // The first change that is not read yet.
    std::string frame;  // A retry must send the same bytes: the failed attempt may arrive later.

    [[nodiscard]] bool has_records() const {
      return !rows.empty() || !changes.empty() || next.main.value() <= end.revision();
    }
  };

  [[nodiscard]] Clocks ReadClocks() const;
  void AdvanceAge();
  bool IsDue();
  absl::Status Begin();
  void StartRun();
  absl::Status CheckStored();
  absl::Status ContinueHistory(const pb::Position& position);
  absl::Status NoteLostHistory();
  absl::Status StartSpan();
  absl::Status UploadChanges();
  absl::StatusOr<Upload> Cut();
  absl::Status Send(Upload& upload);
  absl::StatusOr<std::string> NextFrame(Upload& upload);
  void ListNewBase();
  absl::Status WriteManifest();
  absl::Status StoreWriteOnce();
  // The contents of the object, if `error` is a refusal to replace it.
  std::optional<std::string> Obstacle(const std::string& name, const absl::Status& error);
  void WriteCopy();

  ObjectStore& objects_;
  ChangeSource& source_;
  const Options options_;
  pb::Manifest manifest_;  // Has no run before Begin() has succeeded.
  std::shared_ptr<const pb::Manifest> stored_;
  std::optional<Upload> upload_;
  std::optional<pb::Base> new_base_;
  std::optional<std::int64_t> missing_since_;  // Monotonic, like the next three.
  std::optional<std::int64_t> archived_at_;
  std::int64_t upload_due_ = 0;
  std::int64_t manifest_due_ = 0;
  Clocks aged_at_;
  std::optional<Clocks> last_cut_;
  absl::Status gap_;  // If not OK, the cause of a gap that is not recorded yet.
  std::uint64_t next_segment_ = 0;
  std::uint64_t span_start_index_ = 0;
  std::uint64_t previous_writer_ = 0;
  int manifest_failures_ = 0;       // Consecutive ones.
  bool overwrite_refused_ = false;  // The last manifest could not replace an object, as none of its run had.
  bool name_taken_ = false;         // The next manifest of this run would be refused.
  bool write_once_ = false;
  bool copy_outdated_ = false;
  bool needs_all_rows_ = false;
  bool changed_ = true;  // Since the last manifest, other than in time.
};

}  // namespace cairn::kv::recovery::archive
