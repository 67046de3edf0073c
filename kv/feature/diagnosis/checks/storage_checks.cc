// Corruption, repairs, disk latency, scheduled backups and the archive.
#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <set>

#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/feature/diagnosis/checks/history.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

// Such an alarm is listed without a member ID.
bool HasClusterWideCorruptAlarm(const Reports& all) {
  return std::ranges::any_of(all, [](const MemberReport& member) {
    return std::ranges::any_of(member.status().errors(),
                               [](const std::string& error) { return error.starts_with("alarm:CORRUPT"); });
  });
}

void CheckCorruption(const Reports& all, const MemberReport& member, const Commands& commands,
                     Findings& out) {
  if (member.details().corruption().empty()) return;
  const std::string name = DisplayName(member);
  Commands::Remedy remedy = commands.Replace(member);
  if (member.details().repairs().enabled()) {
    remedy = {.advice =
                  "It repairs itself once the others form a healthy majority; its log says what it "
                  "waits for. Replace it only if that fails.",
              .command = commands.Log(member)};
  } else if (all.size() == 1) {
    remedy = {.advice =
                  "It is the only member: restore a backup. See \"Corruption and divergence\" in the "
                  "runbook.",
              .command = "cairnctl snapshot restore --help"};
  }
  out.push_back({.check = "corruption",
                 .severity = Severity::kCritical,
                 .members = {name},
                 .cause = name + " found its data corrupt and is quarantined",
                 .summary = "Members found their data corrupt and are quarantined",
                 .evidence = member.details().corruption(),
                 .advice = remedy.advice,
                 .command = remedy.command});
}

void CheckRepairs(const MemberReport& member, Findings& out) {
  constexpr std::int64_t kReportedSeconds = 86400;
  const auto& repairs = member.details().repairs();
  if (repairs.cause().empty() || repairs.seconds_since_attempt() > kReportedSeconds) return;
  if (!repairs.backoff() && !member.details().corruption().empty()) return;
  const std::string name = DisplayName(member);
  out.push_back(
      {.check = repairs.backoff() ? CheckName("repeated-repairs") : CheckName("self-repair"),
       .severity = repairs.backoff() ? Severity::kWarning : Severity::kNote,
       .members = {name},
       .cause = repairs.backoff() ? fmt::format("{} began {} repairs in a row, and delays the next", name,
                                                repairs.recent_attempts())
                                  : name + " repaired itself",
       .summary =
           repairs.backoff() ? "Members began several repairs in a row" : "Members repaired themselves",
       .evidence = fmt::format("{} s ago: {}. Repairs completed: {}.", repairs.seconds_since_attempt(),
                               repairs.cause(), repairs.completed()),
       .advice = "Check the disk and the memory of its host.",
       .command = "journalctl --dmesg --priority=warning"});
}

void CheckDiskLatency(const MemberReport& member, const Commands& commands, Findings& out) {
  const auto& details = member.details();
  const bool slow = details.slow_log_writes() >= std::max<std::uint64_t>(3, details.log_writes() / 10);
  if ((!slow && !details.disk_stalled()) || !details.waiting_write().empty()) return;
  const std::string name = DisplayName(member);
  Finding finding{.check = "slow-disk",
                  .members = {name},
                  .advice = "Look for other load on that disk, or put --wal-dir on a faster one.",
                  .command = "iostat -x 1 5"};
  if (details.disk_stalled()) {
    finding.severity = Severity::kCritical;
    finding.cause = fmt::format("The disk of {} is stalled", name);
    finding.summary = "Disks are stalled";
    finding.evidence = "A log write has not returned for several election timeouts.";
  } else {
    finding.cause = fmt::format("The disk of {} is slow", name);
    finding.summary = "Disks are slow";
    finding.evidence = fmt::format(
        "{} of {} log writes in the last {} s took over {} ms; the mean is {:.0f} ms.",
        details.slow_log_writes(), details.log_writes(), kDiskWindow.count(), kSlowLogWrite.count(),
        1000 * details.log_write_seconds() / static_cast<double>(details.log_writes()));
  }
  if (member.status().leader() == member.member().id())
    finding.member_advice =
        fmt::format("{} is the leader: consider `{}`.", name, commands.Ctl("move-leader NAME"));
  out.push_back(std::move(finding));
}

Commands::Remedy BackupRemedy(const MemberReport& member, const Commands& commands) {
  const auto& backups = member.details().backups();
  const auto mentions = [&](const char* part) { return backups.error().contains(part); };
  const std::string directory = ShellWord(backups.directory());
  if (mentions("has no leader")) {
    return {.advice = "It had no leader at the last attempt. If it has had one since, wait for the next.",
            .command = commands.EndpointStatus()};
  }
  if (mentions("Permission denied") || mentions("Operation not permitted")) {
    return {
        .advice = "Give the member's user the directory.",
        .command = Commands::OnHostOf(member, fmt::format("mkdir -p {0} && chown {1} {0} && chmod u+rwx {0}",
                                                          directory, backups.uid()))};
  }
  if (mentions("not enough space") || mentions("No space left") || mentions("quota exceeded")) {
    return {.advice = "Free space there, for instance by moving old backups away.",
            .command = "df -h " + directory};
  }
  if (mentions("Read-only file system")) {
    return {.advice =
                "With cairn's systemd unit, add the directory to ReadWritePaths=. Otherwise check the mount.",
            .command = "findmnt --target " + directory};
  }
  if (mentions("Not a directory") || mentions("File exists")) {
    return {.advice = "Move the file that is in the way, or change --backup-dir.",
            .command = fmt::format("namei -l {}", directory)};
  }
  return {.advice = "Check the disk or the mount of --backup-dir.",
          .command = "findmnt --target " + directory};
}

void CheckBackups(const MemberReport& member, const Commands& commands, Findings& out) {
  const auto& backups = member.details().backups();
  // A corrupt or leaderless member takes no backups, and has its own finding.
  if (backups.error().empty() || !member.details().corruption().empty() || member.status().leader() == 0)
    return;
  const std::string name = DisplayName(member);
  const auto duration = [](std::int64_t seconds) { return absl::FormatDuration(absl::Seconds(seconds)); };
  const Commands::Remedy remedy = BackupRemedy(member, commands);
  out.push_back({.check = "backup-failing",
                 .members = {name},
                 .cause = fmt::format("The scheduled backups of {} fail", name),
                 .summary = "Scheduled backups fail",
                 .evidence = fmt::format("{}. {}", backups.error(),
                                         backups.seconds_since_success() < 0
                                             ? "It has no backup."
                                             : fmt::format("Its newest backup is {} old.",
                                                           duration(backups.seconds_since_success()))),
                 .advice = remedy.advice,
                 .member_advice = fmt::format("{} tries again in {}, or at its next start.", name,
                                              duration(backups.seconds_until_attempt())),
                 .command = remedy.command});
}

}  // namespace

void CheckStorage(const Reports& all, const Commands& commands, Findings& out) {
  if (HasStatusError(all, "alarm:CORRUPT")) {
    Finding& finding = out.emplace_back(RaisedAlarm(all, "CORRUPT"));
    finding.cause = "The CORRUPT alarm is active";
    finding.advice =
        "A member that repairs itself clears its alarm; its log says what it waits for. Otherwise find the "
        "members that agree, and replace the others.";
    finding.command = commands.Ctl("check --cluster");
    if (finding.members.empty() && !HasClusterWideCorruptAlarm(all)) {
      finding.evidence = "Raised for a member that has been removed.";
      finding.advice = "The alarm stays until it is disarmed.";
      finding.command = commands.Ctl("alarm disarm");
    }
  }
  for (const MemberReport& member : all) {
    CheckCorruption(all, member, commands, out);
    CheckRepairs(member, out);
    CheckDiskLatency(member, commands, out);
    CheckBackups(member, commands, out);
  }
}

namespace {

// Twice the lag that the archive promises.
constexpr double kArchiveLagSeconds = 10;

void CheckArchiveFlags(const Reports& all, Findings& out) {
  std::set<std::string> urls;
  std::vector<std::string> settings;
  for (const MemberReport& member : all) {
    if (!member.has_details() || !member.details().corruption().empty()) continue;
    const std::string& url = member.details().archive().url();
    urls.insert(url);
    settings.push_back(fmt::format("{}: {}", DisplayName(member), url.empty() ? "none" : url));
  }
  if (urls.size() < 2) return;
  out.push_back({.check = "archive-mismatch",
                 .cause = "The members have different --archive settings",
                 .evidence = fmt::format("{}.", JoinText(settings, ", ")),
                 .advice = "Only the leader writes the archive. Give every member the same --archive."});
}

void CheckArchiveShared(const MemberReport& leader, const Reports& all, Findings& out) {
  constexpr double kReportSkewSeconds = 3;
  const auto& written = leader.details().archive();
  if (!written.writing() || written.view().histories().empty()) return;
  for (const MemberReport& member : all) {
    const auto& archive = member.details().archive();
    if (!archive.has_view() || archive.url() != written.url() ||
        archive.view().age_seconds() + kReportSkewSeconds > written.view().age_seconds() ||
        std::ranges::count(archive.view().histories(), written.view().histories(0)) > 0)
      continue;
    out.push_back({.check = "archive-unshared",
                   .members = {DisplayName(member)},
                   .cause = "A member does not find the archive that the leader writes",
                   .evidence = fmt::format("{} writes history {:016x} to {}. On {}: {}.", DisplayName(leader),
                                           written.view().histories(0), written.url(), DisplayName(member),
                                           archive.view().error().empty() ? "its latest manifest is not there"
                                                                          : archive.view().error()),
                   .advice = "As leader, it could not continue that history. Give all members the same "
                             "shared mount or bucket, and the same key."});
  }
}

void CheckArchiveWriter(const MemberReport& member, const Commands& commands, Findings& out) {
  const auto& archive = member.details().archive();
  const auto add = [&](CheckName check, const char* cause, std::string evidence) -> Finding& {
    return out.emplace_back(Finding{
        .check = check,
        .members = {DisplayName(member)},
        .cause = cause,
        .evidence = std::move(evidence),
        .advice = fmt::format(
            "Check the free space, the permissions and the connection of {}. The leader keeps trying.",
            archive.url()),
        .command = commands.Ctl("archive status")});
  };
  if (!archive.error().empty() || archive.lag_seconds() > kArchiveLagSeconds) {
    add("archive-failing", "Changes are not archived",
        fmt::format("{}. The archive is {:.0f} s behind.",
                    archive.error().empty() ? "The destination is slow" : archive.error(),
                    archive.lag_seconds()));
  } else if (!archive.base_error().empty()) {
    add("archive-failing", "The archive's base backup fails",
        archive.base_error() + (archive.needs_base() ? ". New changes cannot be restored without it." : "."));
  } else if (!archive.cleanup_error().empty()) {
    add("archive-failing", "The archive's old objects are not cleaned up", archive.cleanup_error() + ".");
  }
  if (archive.lost_objects() > 0) {
    Finding& lost =
        add("archive-damaged", "The archive has lost objects",
            fmt::format("{} ({} in all).{}", archive.loss(), archive.lost_objects(),
                        archive.needs_base() ? " The newest state needs a new base backup." : ""));
    lost.advice =
        "Put them back if you can, and check that nothing else deletes there, such as a lifecycle rule.";
    lost.command = commands.Ctl("archive verify");
    return;
  }
  if (archive.gaps() == 0) return;
  Finding& gap = add("archive-gap", "Some moments cannot be restored from the archive",
                     fmt::format("History was compacted before it was archived; gaps: {}.", archive.gaps()));
  gap.severity = Severity::kNote;
  gap.advice = "Keep history for longer than the destination may be unavailable.";
}

}  // namespace

void CheckArchive(const Reports& all, const Commands& commands, Findings& out) {
  CheckArchiveFlags(all, out);
  for (const MemberReport& member : all) {
    CheckArchiveWriter(member, commands, out);
    CheckArchiveShared(member, all, out);
  }
}

}  // namespace cairn::kv::diagnosis
