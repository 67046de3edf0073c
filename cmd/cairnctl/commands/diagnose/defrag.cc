#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/cli/stray_arguments.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/datadir/locked_directory.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDefragUsage = {
    .path = "defrag",
    .arguments = "",
    .summary = "Defragments the storage of the members with given endpoints",
    .details =
        "One after the other. With etcd, a member does not serve meanwhile; cairn's storage compacts in the "
        "background, and\n"
        "its members keep serving.",
    .examples =
        "cairnctl defrag\n"
        "cairnctl defrag --cluster --command-timeout 60s   all members",
};

// Maintenance scripts defragment a stopped etcd. On cairn's data there is nothing to do, so they must not
// fail.
absl::Status SkipOfflineDefrag(CommandContext& context, const std::string& directory) {
  if (directory.empty()) return absl::InvalidArgumentError("defrag needs --data-dir");
  CAIRN_ASSIGN_OR_RETURN(const auto owner, kv::LockedDirectory::OwnerOf(directory));
  if (!owner.has_value()) {
    return absl::NotFoundError(fmt::format(
        "{} is not a data directory of cairn; only etcd's own tools defragment etcd's files", directory));
  }
  context.Err(fmt::format("{} is unchanged: cairn frees unused space while it runs\n", directory));
  return absl::OkStatus();
}

struct DefragFlags {
  bool cluster = false;
  std::string data_directory;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list")
        .Add("data-dir", &data_directory, "a directory that no server uses; not supported");
  }
};

absl::Status RunDefrag(CommandContext& context, const Arguments& arguments, const DefragFlags& flags) {
  CAIRN_RETURN_IF_ERROR(RejectStrayArguments(context, arguments));
  if (!flags.data_directory.empty() || context.options().program == kv::ProgramName::kEtcdutl) {
    if (context.options().has_etcd_name()) return SkipOfflineDefrag(context, flags.data_directory);
    return BadFeature("files of a server that does not run cannot be defragmented: leave out --data-dir");
  }
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<kv::client::Client> client,
                         EndpointClient(context, flags.cluster));
  absl::Status result;
  for (std::size_t i = 0; i < client->endpoints().size(); ++i) {
    const std::string name = Printable(client->endpoints().name(i));
    const absl::Status status = client->maintenance().Defragment(i, context.call_options()).status();
    if (status.ok()) {
      result.Update(context.Out(fmt::format("Finished defragmenting etcd member[{}]\n", name)));
    } else {
      context.Err(fmt::format("Failed to defragment etcd member[{}] ({})\n", name, MessageOf(status)));
      result = ExitWith(kError);
    }
  }
  return result;
}

}  // namespace

constexpr CliCommand kDefragCommand = {kDefragUsage, WithFlags<DefragFlags, RunDefrag>};

}  // namespace cairn::ctl
