#include "kv/feature/recovery/parts/archive.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <filesystem>

#include "cairn_version.h"
#include "kv/config/urls.h"
#include "kv/datadir/checksummed_file.h"
#include "kv/feature/recovery/objects/open_store.h"
#include "kv/model/text.h"
#include "kv/node/node_options.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {
namespace {

using archive::Archiver;

constexpr std::chrono::seconds kHoldCompactedHistory{60};
constexpr char kArchivedFile[] = "archived";

// Keeps the history in the data directory. The record is void for another cluster ID or destination.
void RememberHistoryIn(const DataDirectory& directory, const std::string& url, Archiver::Options& options) {
  const std::string owner = fmt::format("cluster {:016x}\ndestination {:016x}\n",
                                        directory.identity().cluster.value(), Checksum(url));
  const std::string fields = ReadFields(directory.path(), kArchivedFile).value_or("") + "\n";
  if (std::string_view rest = fields; rest.starts_with(owner)) {
    rest.remove_prefix(owner.size());
    if (std::uint64_t history = 0; TakeField(rest, "history", 16, history)) options.known_history = history;
  }
  options.record_history = [path = directory.path(), owner](std::uint64_t history) {
    return WriteFields(path, kArchivedFile, fmt::format("{}history {:016x}", owner, history));
  };
}

void LogArchiveEvent(std::string_view event, const absl::Status& cause) {
  cause.ok() ? LogInfo(event) : LogWarning(event, {{"reason", std::string(MessageOf(cause))}});
}

// Corrects what the manifest says.
void DescribeLosses(const archive::Coverage& coverage, cairn::v1::MemberDetails::Archive& details) {
  if (coverage.problems.empty()) return;
  details.set_lost_objects(static_cast<std::uint32_t>(coverage.problems.size()));
  details.set_loss(EscapeInvalidUtf8(MessageOf(coverage.problems.front())));
  const auto& intervals = coverage.intervals;
  details.set_first_revision(intervals.empty() ? 0 : intervals.front().first.revision());
  details.set_first_time(intervals.empty() ? 0 : intervals.front().first.time());
  if (intervals.size() > details.gaps()) details.set_gaps(static_cast<std::uint32_t>(intervals.size() - 1));
}

cairn::v1::MemberDetails::Archive DetailsOf(const Archiver::Stats& stats) {
  cairn::v1::MemberDetails::Archive details;
  details.set_writing(stats.writing);
  details.set_error(EscapeInvalidUtf8(MessageOf(stats.error)));
  details.set_base_error(EscapeInvalidUtf8(MessageOf(stats.base_error)));
  details.set_cleanup_error(EscapeInvalidUtf8(MessageOf(stats.cleanup_error)));
  details.set_lag_seconds(absl::ToDoubleSeconds(stats.lag));
  details.set_needs_base(stats.needs_base);
  if (stats.manifest == nullptr) return details;
  details.set_revision(archive::EndOf(*stats.manifest).revision());
  details.set_gaps(static_cast<std::uint32_t>(stats.manifest->spans_size() - 1));
  for (const auto& span : stats.manifest->spans()) {
    if (span.bases().empty()) continue;
    details.set_base_time(span.bases().rbegin()->position().time());
    if (details.first_revision() != 0) continue;
    details.set_first_revision(span.bases(0).position().revision());
    details.set_first_time(span.bases(0).position().time());
  }
  DescribeLosses(stats.coverage, details);
  for (const absl::Status& loss : stats.other_losses) {
    if (details.lost_objects() == 0) details.set_loss(EscapeInvalidUtf8(MessageOf(loss)));
    details.set_lost_objects(details.lost_objects() + 1);
  }
  return details;
}

}  // namespace

BackupSchedule::Options BackupOptionsOf(const node::NodeStorage& storage, raft::Group& group,
                                        std::chrono::milliseconds interval) {
  const DirectoryOwner& identity = storage.identity();
  BackupSchedule::Options options;
  options.origin = {
      .program = CAIRN_VERSION, .cluster_id = identity.cluster.value(), .member_id = identity.member.value()};
  options.interval = absl::FromChrono(interval);
  options.make_image = [&storage, &group]() -> absl::StatusOr<std::unique_ptr<StoreImage>> {
    if (storage.corruption_state().is_corrupt())
      return absl::FailedPreconditionError("this member's data is corrupt");
    if (!group.status().leader)
      return absl::UnavailableError("this member has no leader, so its data may be stale");
    // A member can know a leader and still be far behind, as on an older copy of its disk.
    CAIRN_RETURN_IF_ERROR(
        Annotate(raft::AwaitReadBarrier(group, std::chrono::seconds(10)), "this member's data may be stale"));
    return storage.database().MakeImage();
  };
  options.on_result = [](const absl::StatusOr<std::string>& path) {
    if (path.ok()) return LogInfo("saved and verified a backup", {{"file", *path}});
    LogWarning("the scheduled backup failed", {{"reason", std::string(MessageOf(path.status()))}});
  };
  return options;
}

absl::Status NodeArchive::Open(const Settings& settings) {
  CAIRN_ASSIGN_OR_RETURN(key_, ReadOptionalKey(settings.archive_key_file));
  std::error_code error;
  if (std::filesystem::is_regular_file(settings.archive_key_file, error))
    key_file_ = settings.archive_key_file;
  if (!settings.archive) return absl::OkStatus();
  url_ = settings.archive->url;
  // cairnctl reads it from another working directory.
  if (!url_.contains(':')) url_ = std::filesystem::absolute(url_, error);
  CAIRN_ASSIGN_OR_RETURN(objects_,
                         OpenObjectStore({.url = url_,
                                          .keep_free_bytes = 2 * settings.disk_low_bytes.value_or(0),
                                          // Retention frees space only after it has written a manifest.
                                          .essential_folder = std::string(archive::kManifestFolder)},
                                         key_));
  source_ = std::make_unique<archive::ChangeSource>(archive::ChangeSource::Options{
      .now = node::RevisionClock::Estimate, .clock_is_disputed = node::RevisionClock::IsDisputed});
  return absl::OkStatus();
}

absl::Status NodeArchive::CheckKeyFile() const {
  if (!key_ || key_file_.empty()) return absl::OkStatus();
  const absl::StatusOr<ObjectKey> key = ReadObjectKey(key_file_);
  if (key.ok() && key->id == key_->id) return absl::OkStatus();
  return absl::DataLossError(fmt::format(
      "the key that this member encrypts with is no longer in {}, and a restore needs it", key_file_));
}

void NodeArchive::ReleaseHistory(absl::Duration timeout) {
  if (!source_) return;
  // Later compactions keep theirs.
  const auto began = std::chrono::steady_clock::now();
  source_->AwaitRelease(timeout);
  source_->ReleaseOlderThan(std::chrono::steady_clock::now() - began);
}

class NodeArchive::Writer final : public node::Part {
 public:
  Writer(const NodeArchive& archive, const node::PartContext& member)
      : member_(member), url_(archive.url_), source_(archive.source_.get()) {
    const Settings& settings = member.settings;
    const node::NodeStorage& storage = member.storage;
    raft::Group& group = member.replica;
    if (!settings.archive) return;
    Archiver::Options options;
    options.backups = BackupOptionsOf(storage, group, settings.archive->base_interval);
    options.retention = settings.archive->retention;
    if (const auto url = ParseObjectUrl(url_); url.ok() && !url->bucket.empty())
      options.pace = archive::kBucketPace;
    options.members = [&storage] { return storage.database().members(); };
    options.is_quarantined = [&storage](raft::NodeId member) {
      return std::ranges::binary_search(storage.database().alarms()->quarantined, member);
    };
    options.leading_term = [this, &group]() -> std::uint64_t {
      if (!ready_ || !member_.Runs(api::Needs::kData)) return 0;
      const raft::GroupStatus status = group.status();
      return status.is_leader() ? status.term.value() : 0;
    };
    options.read_barrier = [&group] { return raft::AwaitReadBarrier(group, std::chrono::seconds(10)); };
    RememberHistoryIn(storage.directory(), url_, options);
    options.check_key = [&archive] { return archive.CheckKeyFile(); };
    options.log = LogArchiveEvent;
    archiver_ = std::make_unique<Archiver>(*archive.objects_, *source_, std::move(options));
  }

  void Extend(ApiDependencies& api) override {
    if (source_ != nullptr)
      api.maintenance.archive_pins_history = [this] { return source_->holds_snapshots(); };
  }

  absl::Status Step(const Tick& tick) override {
    ready_ = tick.ready;
    if (source_ != nullptr) source_->ReleaseOlderThan(kHoldCompactedHistory);
    return absl::OkStatus();
  }

  // Uploads the latest changes while the other members, which may be stopping too, still run. A sole voter
  // leads until the end, and uploads again.
  void Stop(Stage stage, bool graceful) override {
    if (archiver_ && graceful && stage != Stage::kReplicaStopped) archiver_->Flush(absl::Seconds(1));
  }

  void Describe(cairn::v1::MemberDetails& details) const override {
    if (!archiver_) return;
    const Archiver::Stats stats = archiver_->stats();
    *details.mutable_archive() = DetailsOf(stats);
    details.mutable_archive()->set_url(EscapeInvalidUtf8(url_));
    if (!stats.view) return;
    auto& view = *details.mutable_archive()->mutable_view();
    view.mutable_histories()->Assign(stats.view->histories.begin(), stats.view->histories.end());
    view.set_age_seconds(static_cast<double>(source_->monotonic_ms() - stats.view->since_ms) / 1000);
    view.set_error(EscapeInvalidUtf8(MessageOf(stats.view->error)));
  }

  void AddMetrics(api::MetricFamilies& out) override {
    const Archiver::Stats stats = archiver_ ? archiver_->stats() : Archiver::Stats();
    const cairn::v1::MemberDetails::Archive details = DetailsOf(stats);
    out.Gauge("cairn_archive_enabled", "1 if this member has --archive.", archiver_ ? 1 : 0);
    out.Gauge("cairn_archive_restorable",
              "1 on the leader if the newest archived changes have a base backup.",
              stats.writing && !stats.needs_base ? 1 : 0);
    out.Gauge("cairn_archive_lag_seconds", "Age of the newest archived state; 0 except on the leader.",
              details.lag_seconds());
    out.Gauge("cairn_archive_revision", "Newest archived revision; 0 except on the leader.",
              static_cast<double>(details.revision()));
    out.Gauge("cairn_archive_gaps", "Gaps in the archive within its retention; 0 except on the leader.",
              details.gaps());
    out.Gauge("cairn_archive_lost_objects",
              "Objects that the archive needs and has lost; 0 except on the leader.", details.lost_objects());
    out.Counter(
        "cairn_archive_failures_total",
        "Uploads, base backups and cleanups of the archive that failed, and checks in which a follower "
        "did not find it.",
        stats.failures);
  }

 private:
  const node::PartContext& member_;
  const std::string& url_;
  archive::ChangeSource* const source_;
  std::atomic<bool> ready_ = false;
  std::unique_ptr<Archiver> archiver_;
};

std::unique_ptr<node::Part> NodeArchive::MakePart(const node::PartContext& member) const {
  return std::make_unique<Writer>(*this, member);
}

}  // namespace cairn::kv::recovery
