#include <cairn_version.h>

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
  void AddFlags(FlagSet&) override {}

  int Run(CommandContext& context, const FlagSet::Parsed&) override { return context.Out(VersionText()); }
};

}  // namespace

std::string VersionText() {
  return "cairnctl version: " CAIRN_VERSION "\nGit commit: " CAIRN_COMMIT "\nAPI version: 3.6\n";
}

std::unique_ptr<Command> NewVersionCommand() { return std::make_unique<VersionCommand>(); }

}  // namespace cairn::ctl
