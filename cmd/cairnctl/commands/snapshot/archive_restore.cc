#include "cmd/cairnctl/commands/snapshot/archive_restore.h"

#include <fmt/format.h>

#include "cmd/cairnctl/commands/snapshot/progress_lines.h"
#include "kv/recovery/archive/find_target.h"
#include "kv/recovery/archive/restore.h"

namespace cairn::ctl {
namespace {

absl::StatusOr<std::optional<kv::Moment>> MomentToRestore(const std::optional<std::string>& to,
                                                          bool several_members,
                                                          const kv::recovery::archive::Catalog& catalog) {
  if (!to) return std::nullopt;
  const absl::StatusOr<kv::Moment> moment = kv::ParseMoment(*to);
  if (!moment.ok())
    return BadArguments(
        fmt::format("--to: {}; the archive holds:{}", MessageOf(moment.status()), catalog.Describe()));
  const auto* ago = std::get_if<std::chrono::milliseconds>(&*moment);
  if (ago != nullptr && ago->count() == 0) return std::nullopt;
  if (ago != nullptr && several_members) {
    return BadArguments(
        fmt::format("--to {} would be a different time for each member; give them all --to {}", *to,
                    kv::FormatWallTime(kv::TimeOfMoment(*moment, kv::WallTimeNow()))));
  }
  return *moment;
}

void AnnounceRestore(CommandContext& context, const kv::recovery::archive::Catalog& catalog,
                     const kv::recovery::archive::Target& target, bool several_members) {
  for (const absl::Status& problem : catalog.problems)
    context.Err(fmt::format("warning: {}\n", MessageOf(problem)));
  context.Err(
      fmt::format("restoring revision {} of history {}\n", target.revision, catalog.IdOf(*target.manifest)));
  if (several_members) {
    context.Err(fmt::format(
        "restore the other members with --archive-history {} and {} --to; all must print the same cluster\n",
        catalog.IdOf(*target.manifest), target.time == kv::kMaxWallTime ? "without" : "the same"));
  }
  if (target.time == kv::kUnknownTime)
    context.Err("leases, users and auth settings are those from when that revision was written\n");
  if (target.time != kv::kMaxWallTime) return;
  if (target.span != &kv::recovery::archive::LastSpan(*target.manifest)) {
    context.Err(fmt::format("warning: the cluster reached {}, but no base backup follows the last gap\n",
                            kv::recovery::archive::Describe(kv::recovery::archive::EndOf(*target.manifest))));
  }
  context.Err(fmt::format("the newest state that can be restored is from {}\n",
                          kv::FormatWallTime(kv::WallTime{target.span->end().time()})));
  if (several_members)
    context.Err("if the archived cluster still runs, stop it first: this state would move\n");
}

}  // namespace

absl::StatusOr<kv::recovery::RestoredMember> RestoreFromArchive(CommandContext& context,
                                                                const ArchiveFlags& archive,
                                                                const std::optional<std::string>& to,
                                                                const kv::Settings& settings,
                                                                std::optional<std::int64_t> revision_bump) {
  const kv::Bootstrap bootstrap = kv::MakeBootstrap(settings);
  const bool several_members = bootstrap.members.members.size() > 1;
  // The checksum covers the bump, so the cluster ID is derived without it.
  const kv::recovery::archive::ArchiveRestoreOptions options{
      .members = bootstrap.members,
      .revision_bump = revision_bump,
      .self = bootstrap.self,
      .cluster_id =
          [&](std::uint64_t checksum) { return kv::recovery::RestoredClusterId(bootstrap, checksum, 0, {}); },
      .progress = ProgressLines(context),
      .on_retry =
          [&](const absl::Status& damage) {
            context.Err(fmt::format("{}; trying another base backup\n", MessageOf(damage)));
          }};
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<kv::recovery::ObjectStore> objects, archive.Open());
  CAIRN_ASSIGN_OR_RETURN(const kv::recovery::archive::Catalog catalog,
                         kv::recovery::archive::ReadCatalog(*objects));
  CAIRN_RETURN_IF_ERROR(Annotate(catalog.Find(archive.history).status(), archive.url));
  CAIRN_ASSIGN_OR_RETURN(const std::optional<kv::Moment> moment,
                         MomentToRestore(to, several_members, catalog));
  CAIRN_ASSIGN_OR_RETURN(
      const kv::recovery::archive::Target target,
      FindTarget(*objects, catalog, archive.history, moment, kv::WallTimeNow(), options.progress));
  AnnounceRestore(context, catalog, target, several_members);
  const auto make_store = [&](const std::string& directory, const kv::recovery::RestoreOptions& /*options*/) {
    return RestoreTarget(*objects, catalog, target, directory, options);
  };
  return kv::recovery::RestoreDirectory(settings, make_store, 0);
}

}  // namespace cairn::ctl
