#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDelUsage = {
    .path = "del",
    .arguments = "<key> [range_end]",
    .summary = "Removes the specified key or range of keys [key, range_end)",
    .details = "Prints the number of deleted keys.",
    .examples =
        "cairnctl del greeting\n"
        "cairnctl del --prefix app/            all keys that begin with app/\n"
        "cairnctl del a m                      keys from a up to, and not including, m\n"
        "cairnctl del greeting --prev-kv       prints the previous value",
};

absl::Status RunDel(CommandContext& context, const Arguments& arguments, const DelFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeRequest request, flags.Request(arguments));
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const pb::DeleteRangeResponse response,
                         context.client().kv().Delete(request, context.call_options()));
  return context.Write(context.printer().Del(response));
}

}  // namespace

constexpr CliCommand kDelCommand = {kDelUsage, WithFlags<DelFlags, RunDel>};

}  // namespace cairn::ctl
