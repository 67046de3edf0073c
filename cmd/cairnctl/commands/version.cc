#include <cairn_version.h>
#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"

namespace cairn::ctl {
namespace {

constexpr Usage kVersionUsage = {
    .path = "version",
    .arguments = "",
    .summary = "Prints the version of cairnctl",
    .details = "",
    .examples =
        "cairnctl version\n"
        "cairnctl --version   the same",
};

class VersionCommand final : public Command {
 public:
  const Usage& usage() const override { return kVersionUsage; }

  int Run(CommandContext& context, const FlagSet::Parsed&) override {
    if (!context.options().has_etcd_name()) return context.Out(VersionText());
    return context.Out(fmt::format("{0} version: {1}.0\nAPI version: {1}\n",
                                   kv::ClientName(context.options().program), kv::kEtcdApiVersion));
  }
};

}  // namespace

std::string VersionText() {
  return fmt::format("cairnctl version: {}\nGit commit: {}\nAPI version: {}\n", CAIRN_VERSION, CAIRN_COMMIT,
                     kv::kEtcdApiVersion);
}

std::unique_ptr<Command> NewVersionCommand() { return std::make_unique<VersionCommand>(); }

}  // namespace cairn::ctl
