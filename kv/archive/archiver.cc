#include "kv/archive/archiver.h"

#include <pthread.h>

#include <algorithm>

#include "kv/archive/base_backup.h"
#include "kv/archive/catalog.h"
#include "kv/archive/cleanup.h"

namespace cairn::kv::archive {
namespace {

constexpr absl::Duration kCleanupInterval = absl::Minutes(5);
// Notices an emptied or replaced destination.
constexpr absl::Duration kBaseCheckInterval = absl::Seconds(10);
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
    if (term.number != term_.number || term.began != term_.began) return NotLeading();
    term.base_error = base.status();
    if (!base.ok()) return base.status();
    term.new_base = *base;
    if (term_.distrusted) term.distrusted = false;
    archiver_.upload_requested_ = true;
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
      uploads_([this] { RunUploads(); }),
      cleanup_([this] { RunCleanup(); }) {
  bases_.Begin();
}

Archiver::~Archiver() {
  Cancel();
  uploads_.join();
  cleanup_.join();
}

void Archiver::Cancel() {
  bases_.Cancel();
  const absl::MutexLock lock(&mu_);
  cancelled_ = true;
}

void Archiver::Flush(absl::Duration timeout) {
  const auto done = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
    return term_.number == 0 || !term_.error.ok() || (!upload_requested_ && !uploading_);
  };
  const absl::MutexLock lock(&mu_);
  upload_requested_ = true;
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
  // The uploads may be blocked in a call of an earlier term.
  if (term_.number == 0 || options_.leading_term() == 0) return stats;
  const std::int64_t archived = term_.manifest ? EndOf(*term_.manifest).time() : term_.began.value();
  stats.writing = true;
  stats.lag = absl::Milliseconds(std::max<std::int64_t>(source_.now().value() - archived, 0));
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
  mu_.AwaitWithTimeout(absl::Condition(&woken), time);
  upload_requested_ = false;
  uploading_ = true;
  return !cancelled_;
}

void Archiver::RunUploads() {
  pthread_setname_np(pthread_self(), "cairn-archive");
  constexpr unsigned kPollsPerUpload = 10;
  for (unsigned polls = 0; AwaitUpload(options_.upload_interval / kPollsPerUpload); ++polls) {
    if (const std::uint64_t term = options_.leading_term(); term != 0) {
      Lead(term);
    } else if (polls % kPollsPerUpload == 0 && source_.holds_snapshots()) {
      ReleaseArchivedSnapshots();
    }
  }
}

void Archiver::ReleaseArchivedSnapshots() {
  const absl::StatusOr<Catalog> catalog =
      ReadCatalog(objects_, ManifestPrefix(options_.backups.origin.cluster_id));
  const absl::StatusOr<pb::Position> position = source_.Position();
  if (!catalog.ok() || !position.ok()) return;  // They expire.
  const auto own = std::ranges::find_if(catalog->histories, [&](const pb::Manifest& history) {
    return EndOf(history).term() == position->term() && SharesMember(history, *options_.members());
  });
  if (own != catalog->histories.end()) source_.ReleaseThrough(EndOf(*own));
}

absl::Status Archiver::Confirm(std::uint64_t term) {
  CAIRN_RETURN_IF_ERROR(options_.read_barrier());
  // The barrier also succeeds on a follower, which has then applied an entry of a later term.
  CAIRN_ASSIGN_OR_RETURN(const pb::Position position, source_.Position());
  return position.term() == term && options_.leading_term() == term ? absl::OkStatus() : NotLeading();
}

void Archiver::Lead(std::uint64_t term) {
  const auto set_term = [this](std::uint64_t number) {
    const absl::MutexLock lock(&mu_);
    term_ = {.number = number, .began = source_.now()};
  };
  set_term(term);
  Uploader uploader(
      objects_, source_,
      {.cluster = options_.backups.origin.cluster_id,
       .member = options_.backups.origin.member_id,
       .retention = options_.retention,
       .members = options_.members,
       .confirm = [this, term] { return Confirm(term); },
       .on_gap = std::bind_front(options_.log, "the archive has a gap; taking a new base backup")});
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
  const absl::Status status = uploader.Step();
  if (!status.ok() && options_.leading_term() != before.number) return;
  if (status.code() != before.error.code())
    options_.log(status.ok() ? "the archive is written again" : "cannot write the archive", status);
  const absl::MutexLock lock(&mu_);
  if (before.new_base && !uploader.has_unlisted_base()) term_.new_base.reset();
  term_.manifest = uploader.stored();
  term_.error = status;
  if (!status.ok()) ++failures_;
}

void Archiver::Distrust(const absl::Status& cause) {
  options_.log("the archive needs a new base backup", cause);
  const absl::MutexLock lock(&mu_);
  term_.distrusted = true;
}

void Archiver::RunCleanup() {
  pthread_setname_np(pthread_self(), "cairn-prune");
  const absl::Duration interval = std::min(kCleanupInterval, absl::FromChrono(options_.retention) / 4);
  const absl::Duration tick = std::min(interval, kBaseCheckInterval);
  const auto pause = [&] {
    const absl::MutexLock lock(&mu_);
    return !mu_.AwaitWithTimeout(absl::Condition(&cancelled_), tick);
  };
  for (absl::Duration waited = tick; pause(); waited += tick) {
    const Term before = term();
    if (before.manifest == nullptr) continue;
    const bool due = waited >= interval;
    if (before.error.ok() && !before.distrusted && !before.new_base) {
      absl::Status present = CheckBasePresent(objects_, *before.manifest);
      if (due) present.Update(CheckChangesPresent(objects_, *before.manifest));
      if (absl::IsDataLoss(present)) Distrust(present);
    }
    if (!due) continue;
    waited = absl::ZeroDuration();
    CleanUpOnce(before);  // Also while uploads fail, which may be for lack of space.
  }
}

void Archiver::CleanUpOnce(const Term& before) {
  const absl::Status cleaned = CleanUp(objects_, *before.manifest);
  if (!cleaned.ok() && cleaned != before.cleanup_error) {
    options_.log("cannot clean up the archive", cleaned);
    if (absl::IsDataLoss(cleaned)) Distrust(cleaned);
  }
  const absl::MutexLock lock(&mu_);
  term_.cleanup_error = cleaned;
  if (!cleaned.ok()) ++failures_;
}

}  // namespace cairn::kv::archive
