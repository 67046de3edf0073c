#include "kv/recovery/archive/restore_member.h"

#include <fmt/format.h>

#include "kv/recovery/archive/find_target.h"
#include "kv/recovery/archive/restore.h"
#include "kv/recovery/objects/open_store.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery::archive {
namespace {

absl::StatusOr<std::optional<Moment>> MomentToRestore(const MemberRestore& request, bool several_members,
                                                      const Catalog& catalog) {
  const std::optional<std::string>& to = request.to;
  if (!to) return std::nullopt;
  const absl::StatusOr<Moment> moment = ParseMoment(*to);
  if (!moment.ok())
    return request.reject_to(
        fmt::format("--to: {}; the archive holds:{}", MessageOf(moment.status()), catalog.Describe()));
  const auto* ago = std::get_if<std::chrono::milliseconds>(&*moment);
  if (ago != nullptr && ago->count() == 0) return std::nullopt;
  if (ago != nullptr && several_members) {
    return request.reject_to(
        fmt::format("--to {} would be a different time for each member; give them all --to {}", *to,
                    FormatWallTime(TimeOfMoment(*moment, WallTimeNow()))));
  }
  return *moment;
}

void AnnounceRestore(const MemberRestore& request, const Catalog& catalog, const Target& target,
                     bool several_members) {
  for (const absl::Status& problem : catalog.problems)
    request.notice(fmt::format("warning: {}", MessageOf(problem)));
  request.notice(
      fmt::format("restoring revision {} of history {}", target.revision, catalog.IdOf(*target.manifest)));
  if (several_members) {
    request.notice(fmt::format(
        "restore the other members with --archive-history {} and {} --to; all must print the same cluster",
        catalog.IdOf(*target.manifest), target.time == kMaxWallTime ? "without" : "the same"));
  }
  if (target.time == kUnknownTime)
    request.notice("leases, users and auth settings are those from when that revision was written");
  if (target.time != kMaxWallTime) return;
  if (target.span != &LastSpan(*target.manifest)) {
    request.notice(fmt::format("warning: the cluster reached {}, but no base backup follows the last gap",
                               Describe(EndOf(*target.manifest))));
  }
  request.notice(fmt::format("the newest state that can be restored is from {}",
                             FormatWallTime(WallTime{target.span->end().time()})));
  if (several_members)
    request.notice("if the archived cluster still runs, stop it first: this state would move");
}

}  // namespace

absl::StatusOr<RestoredMember> RestoreMember(const Settings& settings, const MemberRestore& request) {
  const Bootstrap bootstrap = MakeBootstrap(settings);
  const bool several_members = bootstrap.members.members.size() > 1;
  // The checksum covers the bump, so the cluster ID is derived without it.
  const ArchiveRestoreOptions options{
      .members = bootstrap.members,
      .revision_bump = request.revision_bump,
      .self = bootstrap.self,
      .cluster_id = [&](std::uint64_t checksum) { return RestoredClusterId(bootstrap, checksum, 0, {}); },
      .progress = request.progress,
      .on_retry =
          [&](const absl::Status& damage) {
            request.notice(fmt::format("{}; trying another base backup", MessageOf(damage)));
          }};
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<ObjectStore> objects,
                         OpenObjectStore({.url = request.url, .key_file = request.key_file}));
  CAIRN_ASSIGN_OR_RETURN(const Catalog catalog, ReadCatalog(*objects));
  CAIRN_RETURN_IF_ERROR(Annotate(catalog.Find(request.history).status(), request.url));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<Moment> moment,
                         MomentToRestore(request, several_members, catalog));
  CAIRN_ASSIGN_OR_RETURN(const Target target, FindTarget(*objects, catalog, request.history, moment,
                                                         WallTimeNow(), options.progress));
  AnnounceRestore(request, catalog, target, several_members);
  const auto make_store = [&](const std::string& directory, const RestoreOptions& /*options*/) {
    return RestoreTarget(*objects, catalog, target, directory, options);
  };
  return RestoreDirectory(settings, make_store, 0);
}

}  // namespace cairn::kv::recovery::archive
