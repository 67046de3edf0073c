#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/destination.h"
#include "cmd/cairnctl/cli/progress.h"
#include "cmd/cairnctl/commands/snapshot/cluster_comparison.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMigrateVerifyUsage = {
    .path = "migrate verify",
    .arguments = "<destination>",
    .summary = "Compares two running clusters at one revision",
    .details =
        "--endpoints names the source. Each cluster may be etcd or cairn. Compares every key with its "
        "value,\n"
        "revisions, version and lease, then what each user and role may do. Exits with 6 if they differ,\n"
        "or if the members of an etcd differ from each other.",
    .examples = "cairnctl --endpoints etcd1.example:2379 migrate verify n1.example:2379 --rev 6189",
};

struct MigrateVerifyFlags {
  std::string trusted;
  std::int64_t revision = 0;
  Destination destination;

  void AddTo(FlagSet& flags) {
    flags.Add("rev", &revision, "the revision to compare; 0: the source's current one");
    flags.Add("trust-etcd-member", &trusted,
              "if the source's members differ, compare only this one: a name or ID");
    destination.AddFlags(flags);
  }
};

absl::StatusOr<ClusterComparison> CompareWithDestination(CommandContext& context,
                                                         const std::string& addresses,
                                                         const MigrateVerifyFlags& flags) {
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const auto access, flags.destination.Resolve(context, addresses));
  CAIRN_ASSIGN_OR_RETURN(const auto destination, Destination::Connect(access));
  return CompareClusters(
      {.name = "source",
       .client = context.client(),
       .access = AccessOf(context),
       .trusted_member = flags.trusted},
      {.name = "destination", .client = *destination, .access = access, .trusted_member = ""}, flags.revision,
      ProgressLines(context));
}

absl::Status RunMigrateVerify(CommandContext& context, const Arguments& arguments,
                              const MigrateVerifyFlags& flags) {
  if (arguments.size() != 1) return BadArguments("migrate verify takes one destination argument");
  if (flags.revision < 0) return BadArguments("--rev must not be negative");
  CAIRN_ASSIGN_OR_RETURN(const ClusterComparison result,
                         CompareWithDestination(context, arguments[0], flags));
  for (const std::string& warning : result.warnings) context.Err(fmt::format("Warning: {}\n", warning));
  if (result.differences == 0) {
    return context.Write(fmt::format("Equal at revision {} (keys: {}, leases: {}, users: {}, roles: {})\n",
                                     result.revision, result.keys, result.leases, result.users,
                                     result.roles));
  }
  CAIRN_RETURN_IF_ERROR(
      context.Write(fmt::format("{}\nDifferences at revision {}: {}\n", fmt::join(result.examples, "\n"),
                                result.revision, result.differences)));
  return ExitWith(kDamaged);
}

}  // namespace

constexpr CliCommand kMigrateVerifyCommand = {kMigrateVerifyUsage,
                                              WithFlags<MigrateVerifyFlags, RunMigrateVerify>};

}  // namespace cairn::ctl
