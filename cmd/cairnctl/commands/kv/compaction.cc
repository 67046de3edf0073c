#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/server_error.h"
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
        "versions\n"
        "cairnctl compaction --latest          discards all history",
};

struct CompactionFlags {
  bool physical = false;
  bool latest = false;

  void AddTo(FlagSet& flags) {
    flags.Add("physical", &physical, "wait until old versions are physically removed")
        .Add("latest", &latest, "instead of a revision: the current one, even if it is compacted already");
  }
};

absl::Status RunCompaction(CommandContext& context, const Arguments& arguments,
                           const CompactionFlags& flags) {
  if (flags.latest && !arguments.empty()) return BadArguments("--latest replaces the revision");
  if (!flags.latest && arguments.size() != 1) return BadArguments("compaction command needs 1 argument");
  CAIRN_ASSIGN_OR_RETURN(std::int64_t revision, flags.latest ? 0 : ParseInt(arguments[0], 10));
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  if (flags.latest) {
    pb::RangeRequest any;
    any.set_key("any");
    any.set_count_only(true);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse now,
                           context.client().kv().Get(any, context.call_options()));
    revision = now.header().revision();
  }
  pb::CompactionRequest request;
  request.set_revision(revision);
  request.set_physical(flags.physical);
  const absl::Status status = context.client().kv().Compact(request, context.call_options()).status();
  if (!flags.latest || !IsError(status, kv::client::ServerError::kCompacted)) CAIRN_RETURN_IF_ERROR(status);
  return context.Write(fmt::format("compacted revision {}\n", revision));
}

}  // namespace

constexpr CliCommand kCompactionCommand = {kCompactionUsage, WithFlags<CompactionFlags, RunCompaction>};

}  // namespace cairn::ctl
