#include "kv/feature/recovery/parts/backups.h"

#include <absl/time/clock.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <filesystem>

#include "kv/feature/recovery/backup/backup_directory.h"
#include "kv/model/text.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery {

namespace {

class BackupsPart final : public node::Part {
 public:
  BackupsPart(const node::PartContext& member, const NodeArchive& archive) : member_(member) {
    const Settings& settings = member.settings;
    if (!settings.backup) return;
    const DirectoryOwner& identity = member.storage.identity();
    // A cluster that is recreated empty has the same IDs. Its incarnations differ, so it does not delete the
    // backups of the lost data.
    const BackupDirectory::Options directory = {
        .path = settings.backup->directory,
        .prefix = fmt::format("cairn-{:x}-{:x}-", identity.member, identity.incarnation.value()),
        .retention = settings.backup->retention,
        .keep_free_bytes = 2 * settings.disk_low_bytes.value_or(0),
        .key = archive.key()};
    auto options = BackupOptionsOf(member.storage, member.replica, settings.backup->interval);
    // Without its key a backup is useless, and must not be reported as a success.
    options.make_image =
        [&archive, make = std::move(options.make_image)]() -> absl::StatusOr<std::unique_ptr<StoreImage>> {
      CAIRN_RETURN_IF_ERROR(archive.CheckKeyFile());
      return make();
    };
    schedule_.emplace(std::move(options), MakeDirectoryTarget(directory));
  }

  absl::Status Step(const Tick& tick) override {
    if (schedule_ && tick.ready && member_.Runs(api::Needs::kData)) schedule_->Begin();
    return absl::OkStatus();
  }
  void Stop(Stage /*stage*/, bool /*graceful*/) override {
    if (schedule_) schedule_->Cancel();
  }

  void Describe(cairn::v1::MemberDetails& details) const override {
    if (!schedule_) return;
    const BackupSchedule::Stats stats = schedule_->stats();
    auto& backups = *details.mutable_backups();
    std::error_code error;
    backups.set_directory(std::filesystem::absolute(member_.settings.backup->directory, error).string());
    backups.set_uid(::geteuid());
    backups.set_error(EscapeInvalidUtf8(MessageOf(stats.last_error)));
    const auto seconds = [](absl::Duration time) {
      return std::max<std::int64_t>(absl::ToInt64Seconds(time), 0);
    };
    backups.set_seconds_since_success(
        stats.last_success == absl::UnixEpoch() ? -1 : seconds(absl::Now() - stats.last_success));
    backups.set_seconds_until_attempt(seconds(stats.next_attempt - absl::Now()));
  }

  void AddMetrics(api::MetricFamilies& out) override {
    const auto stats = schedule_ ? schedule_->stats() : BackupSchedule::Stats();
    out.Gauge("cairn_backup_interval_seconds", "Time between scheduled backups; 0 if they are off.",
              absl::ToDoubleSeconds(stats.interval));
    out.Gauge("cairn_backup_last_success_timestamp_seconds",
              "When this member's newest verified backup was taken, since the epoch; 0 without one.",
              static_cast<double>(absl::ToUnixSeconds(stats.last_success)));
    out.Counter("cairn_backup_failures_total", "Scheduled backups that failed.", stats.failures);
  }

 private:
  const node::PartContext& member_;
  std::optional<BackupSchedule> schedule_;
};

}  // namespace

std::unique_ptr<node::Part> MakeBackups(const node::PartContext& member, const NodeArchive& archive) {
  return std::make_unique<BackupsPart>(member, archive);
}

}  // namespace cairn::kv::recovery
