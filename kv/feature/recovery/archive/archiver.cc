#include "kv/feature/recovery/archive/archiver.h"

#include <algorithm>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/catalog.h"
#include "kv/feature/recovery/archive/cleanup.h"
#include "kv/feature/recovery/archive/lost_manifests.h"

namespace cairn::kv::recovery::archive {
namespace {

constexpr absl::Duration kCleanupInterval = absl::Minutes(5);
constexpr unsigned kCleanupsPerDiscard = 12;
// A bucket that a follower has once seen rarely changes.
constexpr absl::Duration kBucketViewInterval = absl::Hours(1);
// Between cleanups, a directory is listed for at most one part in this many of the time.
constexpr std::int64_t kSurveyTimeShare = 100;
// Bounds the manifest, which lists every base.
constexpr int kManyBases = 256;
// Bound the time of a restore, in which changes cost more than the base.
constexpr std::uint64_t kMinChangesForBase = 1 << 30;
constexpr std::uint64_t kChangesPerBase = 4;

absl::Status NotLeading() { return absl::AbortedError("this member no longer leads"); }

bool BaseIsDue(const pb::Manifest& manifest, absl::Duration interval, absl::Duration retention) {
  const auto& bases = LastSpan(manifest).bases();
  if (bases.empty()) return true;
  const pb::Base& newest = *bases.rbegin();
  const absl::Duration age = absl::Milliseconds(std::abs(EndOf(manifest).time() - newest.position().time()));
  if (newest.position().segment() == EndOf(manifest).segment()) return false;
  if (bases.size() >= kManyBases && age < retention / kManyBases) return false;
  return age >= std::min(interval, retention) ||
         manifest.bytes_since_base() >= std::max(kMinChangesForBase, kChangesPerBase * newest.bytes());
}

// The manifest tells when a base is due, because the interval continues across leaders.
BackupSchedule::Options BaseSchedule(BackupSchedule::Options options) {
  options.interval = absl::ZeroDuration();
  options.first_retry = absl::Seconds(1);
  options.max_retry = absl::Minutes(5);
  return options;
}

}  // namespace

class Archiver::BaseTarget final : public BackupTarget {
 public:
  explicit BaseTarget(Archiver& archiver) : archiver_(archiver) {}

  bool WantsBackup() override {
    term_ = archiver_.term();
    if (term_.manifest == nullptr || !term_.error.ok() || term_.new_base) return false;
    const Options& options = archiver_.options_;
    return term_.distrusted ||
           BaseIsDue(*term_.manifest, options.backups.interval, absl::FromChrono(options.retention));
  }

  absl::StatusOr<Saved> Save(const Job& job) override {
    const absl::StatusOr<pb::Base> base = Write(job);
    const absl::MutexLock lock(&archiver_.mu_);
    Term& term = archiver_.term_;
    if (!term.Is(term_)) return NotLeading();
    term.base_error = base.status();
    if (!base.ok()) return base.status();
    term.new_base = *base;
    if (term_.distrusted) term.distrusted = false;
    archiver_.upload_requested_ = true;
    archiver_.wake_.SignalAll();
    return Saved{.name = BaseName(term_.manifest->history(), *base)};
  }

  void Cancel() override { archiver_.objects_.Cancel(); }

 private:
  absl::StatusOr<pb::Base> Write(const Job& job) {
    const auto check = [&](auto... /*progress*/) {
      return archiver_.options_.leading_term() == term_.number ? job.check() : NotLeading();
    };
    CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<BackupSource> source, job.open());
    return WriteBase(archiver_.objects_, *term_.manifest, std::move(source), archiver_.source_.now(), check);
  }

  Archiver& archiver_;
  Term term_;  // As of the last WantsBackup().
};

Archiver::Archiver(ObjectStore& objects, ChangeSource& source, Options options)
    : objects_(objects),
      source_(source),
      options_(std::move(options)),
      bases_(BaseSchedule(options_.backups), std::make_unique<BaseTarget>(*this)),
      uploads_("cairn-backup", [this] { RunUploads(); }),
      cleanup_("cairn-backup", [this] { RunCleanup(); }) {
  bases_.Begin();
}

Archiver::~Archiver() {
  Cancel();
  uploads_.Stop();
  cleanup_.Stop();
}

void Archiver::Cancel() {
  bases_.Cancel();
  const absl::MutexLock lock(&mu_);
  cancelled_ = true;
  wake_.SignalAll();
}

void Archiver::Flush(absl::Duration timeout) {
  const auto done = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return term_.number == 0 || !term_.error.ok() || (!upload_requested_ && !uploading_);
  };
  const absl::MutexLock lock(&mu_);
  upload_requested_ = hurry_ = true;
  wake_.SignalAll();
  mu_.AwaitWithTimeout(absl::Condition(&done), timeout);
}

Archiver::Term Archiver::term() const {
  const absl::MutexLock lock(&mu_);
  return term_;
}

Archiver::Stats Archiver::stats() const {
  const std::uint64_t base_failures = bases_.stats().failures;
  const absl::MutexLock lock(&mu_);
  Stats stats;
  stats.failures = failures_ + base_failures;
  if (term_.number == 0) stats.view = view_;
  // The uploads may be blocked in a call of an earlier term.
  if (term_.number == 0 || options_.leading_term() == 0) return stats;
  std::int64_t lag = source_.monotonic_ms() - term_.archived_at.value_or(term_.began);
  if (!term_.archived_at && term_.manifest)
    lag = std::max(lag, source_.now().value() - EndOf(*term_.manifest).time());
  stats.writing = true;
  stats.lag = absl::Milliseconds(lag);
  stats.view = view_;
  stats.coverage = term_.coverage;
  if (!key_error_.ok()) stats.other_losses.push_back(key_error_);
  if (term_.manifest != nullptr && !term_.predecessor_is_back) {
    if (absl::Status lost = CheckPredecessor(*term_.manifest); !lost.ok())
      stats.other_losses.push_back(std::move(lost));
  }
  stats.manifest = term_.manifest;
  stats.error = term_.error;
  stats.base_error = term_.base_error;
  stats.cleanup_error = term_.cleanup_error;
  stats.needs_base =
      term_.distrusted || term_.manifest == nullptr || LastSpan(*term_.manifest).bases().empty();
  return stats;
}

bool Archiver::AwaitUpload(absl::Duration time) {
  const auto woken = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return cancelled_ || upload_requested_; };
  const absl::MutexLock lock(&mu_);
  uploading_ = false;
  wake_.Await(mu_, time, woken);
  upload_requested_ = false;
  uploading_ = true;
  return !cancelled_;
}

void Archiver::RunUploads() {
  constexpr unsigned kPollsPerUpload = 10;
  for (unsigned polls = 0; AwaitUpload(options_.upload_interval / kPollsPerUpload); ++polls) {
    if (const std::uint64_t term = options_.leading_term(); term != 0) {
      Lead(term);
    } else if (polls % kPollsPerUpload == 0) {
      Follow();
    }
  }
}

// Releases the snapshots that the leader has archived, and notes whether its archive is visible from here.
void Archiver::Follow() {
  const absl::StatusOr<pb::Position> position = source_.Position();
  if (!position.ok()) return;
  View view{.term = position->term(), .since_ms = source_.monotonic_ms()};
  const std::optional<View> last = stats().view;
  const bool same_term = last && last->term == view.term;
  const bool missed = same_term && last->histories.empty();
  const absl::Duration interval =
      options_.pace.is_bucket && !missed ? kBucketViewInterval : options_.pace.check_interval;
  const bool due = !same_term || absl::Milliseconds(view.since_ms - last->since_ms) >= interval;
  if (!due && !source_.holds_snapshots()) return;
  const absl::StatusOr<Catalog> read =
      ReadCatalog(objects_, {.cluster = options_.backups.origin.cluster_id, .recover = false});
  const Catalog catalog = read.value_or(Catalog());
  view.error = catalog.problems.empty() ? read.status() : catalog.problems.front();
  for (const pb::Manifest& history : catalog.histories) {
    if (EndOf(history).term() < view.term || !SharesMember(history, *options_.members())) continue;
    if (view.histories.empty() && EndOf(history).term() == view.term) source_.ReleaseThrough(EndOf(history));
    if (view.histories.empty()) Remember(history);
    view.histories.push_back(history.history());
  }
  const absl::MutexLock lock(&mu_);
  if (due && missed && view.histories.empty()) ++failures_;
  view_ = std::move(view);
}

// A failure to record it is retried at the next call.
void Archiver::Remember(const pb::Manifest& history) {
  // Without a base there is nothing to lose, and the next leader may start another history.
  if (history.spans(0).bases().empty()) return;
  known_history_ = history.history();
  if (recorded_history_ != known_history_ && options_.record_history(known_history_).ok())
    recorded_history_ = known_history_;
}

absl::Status Archiver::Confirm(std::uint64_t term) {
  CAIRN_RETURN_IF_ERROR(options_.read_barrier());
  // The barrier also succeeds on a follower, which has then applied an entry of a later term.
  CAIRN_ASSIGN_OR_RETURN(const pb::Position position, source_.Position());
  return position.term() == term && options_.leading_term() == term ? absl::OkStatus() : NotLeading();
}

void Archiver::Lead(std::uint64_t term) {
  const auto recent = options_.pace.is_bucket ? std::make_shared<RecentSegments>() : nullptr;
  const auto set_term = [&](std::uint64_t number) {
    const absl::MutexLock lock(&mu_);
    term_ = {.number = number, .began = source_.monotonic_ms(), .recent = number != 0 ? recent : nullptr};
    view_.reset();
  };
  set_term(term);
  Uploader uploader(
      objects_, source_,
      {.cluster = options_.backups.origin.cluster_id,
       .member = options_.backups.origin.member_id,
       .retention = options_.retention,
       .members = options_.members,
       .confirm = [this, term] { return Confirm(term); },
       .on_gap = std::bind_front(options_.log, "the archive has a gap; taking a new base backup"),
       .known_history = known_history_,
       .pace = options_.pace,
       .recent = recent.get()});
  bool trusts_previous = true;
  for (absl::Duration wait; !uploader.is_lost() && AwaitUpload(wait) && options_.leading_term() == term;) {
    const auto began = std::chrono::steady_clock::now();
    Upload(uploader);
    wait = options_.upload_interval - absl::FromChrono(std::chrono::steady_clock::now() - began);
    if (trusts_previous && options_.is_quarantined(raft::NodeId{uploader.previous_writer()})) {
      trusts_previous = false;
      Distrust(absl::DataLossError("the previous leader is quarantined"));
    }
  }
  set_term(0);
}

void Archiver::Upload(Uploader& uploader) {
  const Term before = term();
  if (before.new_base) uploader.AddBase(*before.new_base);
  {
    const absl::MutexLock lock(&mu_);
    if (const auto id = std::exchange(term_.first_base, std::nullopt)) uploader.SetFirstBase(*id);
    if (std::exchange(hurry_, false)) uploader.Hurry();
  }
  const absl::Status status = uploader.Step();
  if (!status.ok() && options_.leading_term() != before.number) return;
  if (status.code() != before.error.code())
    options_.log(status.ok() ? "the archive is written again" : "cannot write the archive", status);
  if (status.ok()) {
    const absl::Status lost = CheckPredecessor(*uploader.stored());
    if (!lost.ok() && before.manifest == nullptr) options_.log("the archive has lost objects", lost);
    Remember(*uploader.stored());
  }
  const absl::MutexLock lock(&mu_);
  if (before.new_base && !uploader.has_unlisted_base()) term_.new_base.reset();
  term_.manifest = uploader.stored();
  term_.error = status;
  term_.write_once = uploader.is_write_once();
  term_.archived_at = uploader.archived_at();
  if (!status.ok()) {
    ++failures_;
    view_.reset();
  } else if (!view_) {
    view_ = {
        .histories = {term_.manifest->history()}, .term = term_.number, .since_ms = source_.monotonic_ms()};
  }
}

void Archiver::Distrust(const absl::Status& cause) {
  options_.log("the archive needs a new base backup", cause);
  const absl::MutexLock lock(&mu_);
  term_.distrusted = true;
}

void Archiver::RunCleanup() {
  const absl::Duration interval = std::min(kCleanupInterval, absl::FromChrono(options_.retention) / 4);
  const absl::Duration tick = std::min(interval, options_.pace.check_interval);
  const auto pause = [&] {
    const absl::MutexLock lock(&mu_);
    return !wake_.Await(mu_, tick, [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return cancelled_; });
  };
  unsigned cleanups = 0;
  std::int64_t survey_due = 0;
  for (absl::Duration waited = tick; pause(); waited += tick) {
    const Term before = term();
    if (before.manifest == nullptr) continue;
    CheckKey();
    const std::int64_t now = source_.monotonic_ms();
    if (waited >= interval) {
      waited = absl::ZeroDuration();
      // Also while uploads fail, which may be for lack of space.
      CleanUpOnce(before, cleanups++ % kCleanupsPerDiscard == 0);
    } else if (!options_.pace.is_bucket && now >= survey_due) {
      Survey(before).IgnoreError();  // Uploads and cleanups report a failing destination.
      survey_due = now + kSurveyTimeShare * (source_.monotonic_ms() - now);
    } else {
      DistrustIfLost(before, CheckBasePresent(objects_, *before.manifest));
    }
  }
}

void Archiver::CheckKey() {
  const absl::Status status = options_.check_key();
  {
    const absl::MutexLock lock(&mu_);
    if (std::exchange(key_error_, status) == status || status.ok()) return;
  }
  options_.log("the archive's key is lost", status);
}

void Archiver::DistrustIfLost(const Term& before, const absl::Status& newest) {
  if (absl::IsDataLoss(newest) && before.error.ok() && !before.distrusted && !before.new_base)
    Distrust(newest);
}

absl::StatusOr<Inventory> Archiver::Survey(const Term& before) {
  CAIRN_ASSIGN_OR_RETURN(Inventory inventory, TakeInventory(objects_, before.manifest->history()));
  inventory.damaged_bases = before.damaged_bases;
  DistrustIfLost(before, inventory.CheckNewest(*before.manifest));
  CAIRN_ASSIGN_OR_RETURN(Coverage coverage, ListedCoverage(objects_, *before.manifest, inventory));
  if (coverage.problems.size() > before.coverage.problems.size())
    options_.log("the archive has lost objects", coverage.problems.back());
  const bool predecessor_is_back = CheckPredecessor(objects_, *before.manifest).ok();
  const absl::MutexLock lock(&mu_);
  if (!term_.Is(before)) return inventory;
  term_.coverage = std::move(coverage);
  term_.predecessor_is_back = predecessor_is_back;
  return inventory;
}

absl::Status Archiver::ExpireAndMerge(const Term& before) {
  CAIRN_ASSIGN_OR_RETURN(Inventory inventory, Survey(before));
  absl::Status status =
      CleanUp(objects_, *before.manifest, inventory, before.recent.get(), before.write_once);
  const auto first_base = FindNewFirstBase(objects_, *before.manifest, options_.retention, inventory);
  status.Update(first_base.status());
  const absl::MutexLock lock(&mu_);
  if (!term_.Is(before)) return status;
  term_.first_base = first_base.value_or(std::nullopt);
  term_.damaged_bases = std::move(inventory.damaged_bases);
  return status;
}

void Archiver::CleanUpOnce(const Term& before, bool discard_unfinished) {
  absl::Status cleaned = ExpireAndMerge(before);
  if (cleaned.ok() && discard_unfinished) {
    // If the clock is ahead, this can at worst make a write fail, which is then repeated.
    cleaned = objects_.DiscardUnfinished(HistoryFolder(before.manifest->history()),
                                         absl::FromUnixMillis(source_.now().value()) - absl::Hours(24));
  }
  if (!cleaned.ok() && cleaned != before.cleanup_error) {
    options_.log("cannot clean up the archive", cleaned);
    if (absl::IsDataLoss(cleaned)) Distrust(cleaned);
  }
  const absl::MutexLock lock(&mu_);
  term_.cleanup_error = cleaned;
  if (!cleaned.ok()) ++failures_;
}

}  // namespace cairn::kv::recovery::archive
