#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/destination.h"
#include "cmd/cairnctl/commands/kv/mirror.h"
#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kMakeMirrorUsage = {
    .path = "make-mirror",
    .arguments = "<destination>",
    .summary = "Makes a mirror at the destination cluster",
    .details =
        "Copies keys and values, then every change, until it is interrupted; prints every 30 s how many it "
        "copied.\n"
        "Leases are not copied. Keys that only the destination has are left alone.",
    .examples =
        "cairnctl make-mirror standby.example:2379\n"
        "cairnctl make-mirror --prefix app/ --dest-prefix copy/ standby.example:2379   app/x becomes copy/x\n"
        "cairnctl make-mirror --prefix app/ --no-dest-prefix standby.example:2379      app/x becomes x\n"
        "cairnctl make-mirror --rev 1234 standby.example:2379                          only changes, from "
        "there on",
};

struct MakeMirrorFlags {
  std::string prefix;
  std::string destination_prefix;
  bool no_destination_prefix = false;
  std::int64_t revision = 0;
  std::int64_t max_operations = 128;
  Destination destination;

  void AddTo(FlagSet& flags) {
    flags.Add("prefix", &prefix, "the prefix of the keys to mirror")
        .Add("dest-prefix", &destination_prefix, "the prefix that they have at the destination")
        .Add("no-dest-prefix", &no_destination_prefix, "strip the prefix at the destination")
        .Add("rev", &revision, "mirror changes from this revision on; 0: current keys, then changes")
        .Add("max-txn-ops", &max_operations, "how many operations a transaction at the destination may have");
    destination.AddFlags(flags);
  }
};

absl::Status RunMakeMirror(CommandContext& context, const Arguments& arguments,
                           const MakeMirrorFlags& flags) {
  if (arguments.size() != 1) return BadArguments("make-mirror takes one destination argument");
  if (flags.no_destination_prefix && !flags.destination_prefix.empty()) {
    return BadArguments("`--dest-prefix` and `--no-dest-prefix` cannot be set at the same time, choose one");
  }
  if (flags.max_operations < 1) return BadArguments("--max-txn-ops must be at least 1");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const auto destination, flags.destination.Connect(context, arguments[0]));

  MirrorOptions options;
  options.prefix = flags.prefix;
  if (!flags.no_destination_prefix) {
    options.destination_prefix = flags.destination_prefix.empty() ? flags.prefix : flags.destination_prefix;
  }
  options.revision = flags.revision;
  options.max_operations = flags.max_operations;
  options.call = context.call_options();
  return Mirror(context.client(), *destination, std::move(options)).Run([&](std::int64_t total) {
    return context.Write(fmt::format("{}\n", total));
  });
}

}  // namespace

constexpr CliCommand kMakeMirrorCommand = {kMakeMirrorUsage, WithFlags<MakeMirrorFlags, RunMakeMirror>};

}  // namespace cairn::ctl
