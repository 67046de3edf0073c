#include <cairn_version.h>
#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "kv/model/etcd_version.h"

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

absl::Status RunVersion(CommandContext& context, const Arguments& /*arguments*/) {
  if (!context.options().has_etcd_name()) return context.Write(VersionText());
  return context.Write(fmt::format("{} version: {}\nAPI version: {}\n",
                                   kv::ClientName(context.options().program), kv::kEtcdVersion,
                                   kv::kEtcdApiVersion));
}

}  // namespace

std::string VersionText() {
  return fmt::format("cairnctl version: {}\nGit commit: {}\nAPI version: {}\n", CAIRN_VERSION, BuildCommit(),
                     kv::kEtcdApiVersion);
}

constexpr CliCommand kVersionCommand = {kVersionUsage, WithoutFlags<RunVersion>};

}  // namespace cairn::ctl
