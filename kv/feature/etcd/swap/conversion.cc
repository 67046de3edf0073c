#include "kv/feature/etcd/swap/conversion.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/datadir/member_folder.h"
#include "kv/feature/etcd/format/etcd_auth.h"
#include "kv/feature/etcd/format/etcd_source.h"
#include "kv/feature/etcd/swap/participant.h"
#include "kv/membership/join_credentials.h"
#include "kv/membership/membership_monitor.h"
#include "kv/membership/stored_member.h"
#include "kv/model/monotonic_time.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/entropy.h"

namespace cairn::kv::etcd::swap {
namespace {

Progress LoggedProgress() {
  constexpr absl::Duration kInterval = absl::Seconds(5);
  return [kInterval, next = MonotonicNow() + kInterval](std::string_view task, std::uint64_t done,
                                                        std::uint64_t total) mutable {
    if (total == 0 || MonotonicNow() < next) return absl::OkStatus();
    next = MonotonicNow() + kInterval;
    LogInfo("conversion in progress",
            {{"task", std::string(task)}, {"percent", fmt::to_string(std::min(done, total) * 100 / total)}});
    return absl::OkStatus();
  };
}

absl::StatusOr<EtcdFiles> InspectMember(const Settings& settings, const Layout& layout) {
  const std::size_t max_learners = settings.max_learners == SIZE_MAX ? 1 : settings.max_learners;
  CAIRN_ASSIGN_OR_RETURN(EtcdFiles etcd, EtcdFiles::Inspect(settings.data_directory, layout.etcd_wal(),
                                                            max_learners, LoggedProgress()));
  const raft::NodeId self{etcd.log.member()};
  if (etcd.committed_members.WasRemoved(self))
    return RemovalError("this member was removed from etcd's cluster");
  CAIRN_RETURN_IF_ERROR(CheckNotAnotherMember(etcd.members, self, settings));
  // Without the flag, etcd did not serve them either. A chosen store is past this decision.
  if (etcd.has_v2_keys && settings.serves_v2 && !layout.HasChosenStore()) {
    return absl::FailedPreconditionError(
        "keys were written through etcd's v2 API, which cairn lacks; once no client needs them, "
        "remove --enable-v2 or ETCD_ENABLE_V2");
  }
  if (settings.self_managed) {
    // A member with damaged rows can still copy the store of the others.
    const absl::StatusOr<auth::State> users = ReadAuthBuckets(etcd.database);
    CAIRN_RETURN_IF_ERROR(JoinCredentials(settings).CheckUsable(users.ok() && users->enabled));
  }
  // Only a warning: much of etcd's database may be free pages.
  const std::uint64_t needed = etcd.database.file().bytes() + (256 << 20);
  if (const std::uint64_t free = files::FreeBytes(settings.data_directory).value_or(needed); free < needed) {
    LogWarning("the disk may be too small for the conversion",
               {{"free_bytes", fmt::to_string(free)}, {"recommended_bytes", fmt::to_string(needed)}});
  }
  return etcd;
}

// A crash can come between any two steps, and the next start repeats this function. So each step leaves a
// file that shows it: the accepted store, then the chosen one, and last the identity, which makes the
// directory a member's. etcd's files are only read, so they remain the way back.
absl::Status ConvertLocked(const Settings& settings, const SwapEnvironment& environment, const Layout& layout,
                           const LockedDirectory& data) {
  CAIRN_ASSIGN_OR_RETURN(EtcdFiles etcd, InspectMember(settings, layout));
  const DirectoryOwner self{.cluster = raft::ClusterId{etcd.log.cluster()},
                            .member = raft::NodeId{etcd.log.member()},
                            .incarnation = raft::Incarnation{RandomNonZero()}};
  if (!layout.HasChosenStore()) {
    LogInfo("looking for the most complete log", {{"step", "agree"},
                                                  {"member", fmt::format("{:x}", self.member)},
                                                  {"last_term", fmt::to_string(etcd.log.last().term)},
                                                  {"last_index", fmt::to_string(etcd.log.last().index)}});
    const absl::StatusOr<std::string> chosen = Participant({.settings = settings,
                                                            .environment = environment,
                                                            .layout = layout,
                                                            .etcd = etcd,
                                                            .self = self,
                                                            .progress = LoggedProgress()})
                                                   .Run();
    CAIRN_RETURN_IF_ERROR(chosen.status());
    CAIRN_RETURN_IF_ERROR(layout.Choose(*chosen));
  }
  LogInfo("a majority has the converted store", {{"step", "commit"}});
  const ConvertedStore store{.directory = layout.chosen_store(), .options = environment.database};
  CAIRN_ASSIGN_OR_RETURN(const raft::EntryId applied, store.ReadApplied());
  CAIRN_RETURN_IF_ERROR(layout.Finish(data, self, applied));
  LogInfo("converted etcd's data directory",
          {{"step", "converted"}, {"index", fmt::to_string(applied.index)}});
  return absl::OkStatus();
}

absl::Status Convert(const Settings& settings, const SwapEnvironment& environment,
                     const BeforeConversion& before, const Layout& layout) {
  LogInfo("found etcd's data directory", {{"step", "inspect"}, {"directory", settings.data_directory}});
  CAIRN_RETURN_IF_ERROR(CheckNotFollowing(settings));
  const auto etcd_lock = OpenLocked(layout.etcd_database());
  if (absl::IsFailedPrecondition(etcd_lock.status())) {
    return absl::FailedPreconditionError(
        fmt::format("etcd is still running on {}; stop all of etcd's members, then start cairnd again",
                    settings.data_directory));
  }
  CAIRN_RETURN_IF_ERROR(etcd_lock.status());
  CAIRN_RETURN_IF_ERROR(before());
  CAIRN_RETURN_IF_ERROR(environment.ports.OpenTls());
  CAIRN_ASSIGN_OR_RETURN(const auto data, LockedDirectory::Open(settings.data_directory, "--data-dir"));
  if (layout.IsTakenOver()) CAIRN_RETURN_IF_ERROR(layout.TakeOver());
  CAIRN_RETURN_IF_ERROR(environment.ports.Open());
  absl::Status status = ConvertLocked(settings, environment, layout, *data);
  if (!absl::IsDataLoss(status)) return status;
  return absl::DataLossError(fmt::format(
      "{}; convert the other members and replace this one ('cairnctl member replace'), or restore a snapshot",
      MessageOf(status)));
}

absl::Status CheckMemberFolder(const Settings& settings) {
  const MemberFolder folder(settings.data_directory);
  if (absl::Status volume = folder.CheckSameVolume(); !volume.ok()) {
    // An earlier release has put data there. Exiting could discard the container that holds it.
    const auto has = [&](const char* name) { return files::Size(settings.data_directory + "/" + name).ok(); };
    if (!has("identity") && !has(kConvertedFile)) return volume;
    LogWarning(MessageOf(volume));
  }
  return folder.CheckUnchanged();
}

}  // namespace

absl::StatusOr<std::string> PrepareDirectory(const Settings& settings, const SwapEnvironment& environment,
                                             const BeforeConversion& before) {
  const Layout layout(settings);
  CAIRN_RETURN_IF_ERROR(CheckMemberFolder(settings));
  if (layout.NeedsConversion()) CAIRN_RETURN_IF_ERROR(Convert(settings, environment, before, layout));
  if (!layout.IsTakenOver()) {
    // A converted member that has joined under a new ID keeps its log beside etcd's.
    if (files::Size(layout.log() + (settings.self_managed ? "/LOCK" : "/identity")).ok()) return layout.log();
    // A new log stays out of `member` here too, since operators delete that folder.
    return layout.log() == settings.data_directory + "/log" ? layout.log() : settings.log_directory;
  }
  CAIRN_RETURN_IF_ERROR(layout.TakeOver());
  CAIRN_RETURN_IF_ERROR(layout.RemoveWorkFiles());
  const MemberFolder folder(settings.data_directory);
  const std::string way_back = layout.HowToGoBack(/*database_is_retired=*/true);
  if (layout.HasEtcdFiles()) {
    const absl::Status retired =
        folder.RetireEtcdDatabase(fmt::format("To go back while 'member' has etcd's files: {}.", way_back));
    // A member must also start on a full disk, and renews the placeholder later.
    if (!folder.HasRetiredDatabase()) return Annotate(retired, "cannot move etcd's database aside");
  }
  if (folder.HasRetiredDatabase()) {
    LogInfo(
        "etcd's files are no longer used; they can be deleted once all members serve and you have a backup",
        {{"to_free_space", layout.HowToDeleteEtcdFiles()}, {"to_go_back", way_back}});
  }
  return layout.log();
}

}  // namespace cairn::kv::etcd::swap
