#include <fmt/format.h>
#include <fmt/ranges.h>

#include <cstdint>
#include <memory>
#include <string>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/destination.h"
#include "cmd/cairnctl/commands/snapshot/cluster_comparison.h"
#include "cmd/cairnctl/commands/snapshot/etcd_access.h"
#include "cmd/cairnctl/commands/snapshot/progress_lines.h"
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

class MigrateVerifyCommand final : public Command {
 public:
  const Usage& usage() const override { return kMigrateVerifyUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("rev", &revision_, "the revision to compare; 0: the source's current one");
    flags.Add("trust-etcd-member", &trusted_,
              "if the source's members differ, compare only this one: a name or ID");
    destination_.AddFlags(flags);
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (parsed.arguments.size() != 1)
      return context.Fail(BadArguments("migrate verify takes one destination argument"));
    if (revision_ < 0) return context.Fail(BadArguments("--rev must not be negative"));
    const absl::StatusOr<ClusterComparison> result = Compare(context, parsed.arguments[0]);
    if (!result.ok()) return context.Fail(result.status());
    for (const std::string& warning : result->warnings) context.Err(fmt::format("Warning: {}\n", warning));
    if (result->differences == 0) {
      return context.Out(fmt::format("Equal at revision {} (keys: {}, leases: {}, users: {}, roles: {})\n",
                                     result->revision, result->keys, result->leases, result->users,
                                     result->roles));
    }
    const ExitCode written =
        context.Out(fmt::format("{}\nDifferences at revision {}: {}\n", fmt::join(result->examples, "\n"),
                                result->revision, result->differences));
    return written == kSuccess ? kDamaged : written;
  }

 private:
  absl::StatusOr<ClusterComparison> Compare(CommandContext& context, const std::string& addresses) const {
    CAIRN_RETURN_IF_ERROR(context.PrepareClient());
    CAIRN_ASSIGN_OR_RETURN(const auto access, destination_.Resolve(context, addresses));
    CAIRN_ASSIGN_OR_RETURN(const auto destination, Destination::Connect(access));
    return CompareClusters(
        {.name = "source",
         .client = context.client(),
         .access = AccessOf(context),
         .trusted_member = trusted_},
        {.name = "destination", .client = *destination, .access = access, .trusted_member = ""}, revision_,
        ProgressLines(context));
  }

  std::string trusted_;
  std::int64_t revision_ = 0;
  Destination destination_;
};

}  // namespace

std::unique_ptr<Command> NewMigrateVerifyCommand() { return std::make_unique<MigrateVerifyCommand>(); }

}  // namespace cairn::ctl
