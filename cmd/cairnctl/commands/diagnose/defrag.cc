#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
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
ExitCode SkipOfflineDefrag(CommandContext& context, const std::string& directory) {
  if (directory.empty()) return context.Fail(absl::InvalidArgumentError("defrag needs --data-dir"));
  const auto owner = kv::LockedDirectory::OwnerOf(directory);
  if (!owner.ok()) return context.Fail(owner.status());
  if (!owner->has_value()) {
    return context.Fail(absl::NotFoundError(fmt::format(
        "{} is not a data directory of cairn; only etcd's own tools defragment etcd's files", directory)));
  }
  context.Err(fmt::format("{} is unchanged: cairn frees unused space while it runs\n", directory));
  return kSuccess;
}

class DefragCommand final : public Command {
 public:
  const Usage& usage() const override { return kDefragUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("cluster", &cluster_, "use all endpoints from the cluster member list")
        .Add("data-dir", &data_directory_, "a directory that no server uses; not supported");
  }

  int Run(CommandContext& context, const FlagSet::Parsed&) override {
    if (!data_directory_.empty() || context.options().program == kv::ProgramName::kEtcdutl) {
      if (context.options().has_etcd_name()) return SkipOfflineDefrag(context, data_directory_);
      return context.Fail(
          BadFeature("files of a server that does not run cannot be defragmented: leave out --data-dir"));
    }
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);
    const absl::StatusOr<std::unique_ptr<kv::client::Client>> client = EndpointClient(context, cluster_);
    if (!client.ok()) return context.Fail(client.status());
    ExitCode code = kSuccess;
    for (std::size_t i = 0; i < (*client)->endpoints().size(); ++i) {
      const std::string name = Printable((*client)->endpoints().name(i));
      const absl::Status status = (*client)->maintenance().Defragment(i, context.call_options()).status();
      if (status.ok()) {
        const ExitCode shown = context.Out(fmt::format("Finished defragmenting etcd member[{}]\n", name));
        if (shown != kSuccess) code = shown;
      } else {
        context.Err(fmt::format("Failed to defragment etcd member[{}] ({})\n", name, MessageOf(status)));
        code = kError;
      }
    }
    return code;
  }

 private:
  bool cluster_ = false;
  std::string data_directory_;
};

}  // namespace

std::unique_ptr<Command> NewDefragCommand() { return std::make_unique<DefragCommand>(); }

}  // namespace cairn::ctl
