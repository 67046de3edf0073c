#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kCompactionUsage = {
    .path = "compaction",
    .arguments = "<revision>",
    .summary = "Compacts the history of keys",
    .details =
        "Afterwards reads and watches from before the revision are rejected; the present state is untouched.",
    .examples =
        "cairnctl compaction 1234\n"
        "cairnctl compaction --physical 1234   waits until the responding member has removed the old "
        "versions",
};

struct CompactionFlags {
  bool physical = false;

  void AddTo(FlagSet& flags) {
    flags.Add("physical", &physical, "wait until old versions are physically removed");
  }
};

absl::Status RunCompaction(CommandContext& context, const Arguments& arguments,
                           const CompactionFlags& flags) {
  if (arguments.size() != 1) return BadArguments("compaction command needs 1 argument");
  CAIRN_ASSIGN_OR_RETURN(const std::int64_t revision, ParseInt(arguments[0], 10));
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  pb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(flags.physical);
  CAIRN_RETURN_IF_ERROR(context.client().kv().Compact(request, context.call_options()).status());
  return context.Write(fmt::format("compacted revision {}\n", revision));
}

}  // namespace

constexpr CliCommand kCompactionCommand = {kCompactionUsage, WithFlags<CompactionFlags, RunCompaction>};

}  // namespace cairn::ctl
