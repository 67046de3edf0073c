#include <algorithm>
#include <chrono>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/key_levels.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kGetUsage = {
    .path = "get",
    .arguments = "<key> [range_end]",
    .summary = "Gets the key or a range of keys",
    .details =
        "Reads are linearizable on every member: they see every acknowledged write. With "
        "--consistency=s the\n"
        "member reads its local state, which may be stale but needs no majority.\n"
        "With --stream the result may have any size, in any order: it is printed while it arrives, a JSON\n"
        "document per piece. An interrupted stream ends with an error.",
    .examples =
        "cairnctl get greeting                 one key\n"
        "cairnctl get --prefix app/            all keys that begin with app/\n"
        "cairnctl get a m                      keys from a up to, and not including, m\n"
        "cairnctl get --prefix \"\" --keys-only  all keys, without values\n"
        "cairnctl get greeting --rev 7         as it was at revision 7\n"
        "cairnctl get --prefix app/ --sort-by MODIFY --order DESCEND --limit 1\n"
        "cairnctl get greeting -w jsonl        as text in JSON, with revisions and version\n"
        "cairnctl get app/config --pretty      with JSON indented\n"
        "cairnctl get --stream --prefix app/   more than fits in one response",
};

// The member scans the whole range before it sends the first chunk of a sorted result.
constexpr std::chrono::milliseconds kStreamTimeout{30'000};

struct GetCommandFlags {
  GetFlags request;
  bool stream = false;
  bool pretty = false;

  void AddTo(FlagSet& flags) {
    request.AddTo(flags);
    flags.Add("stream", &stream, "for results of any size: print them while they arrive")
        .Add("pretty", &pretty,
             "indent JSON, decode Kubernetes' objects, show leases, and escape unprintable bytes");
  }
};

// Each lease costs a request, so a long result shows the TTLs of only its first leases.
constexpr std::size_t kLeasesTimedMax = 1000;

void AddLeaseTimes(CommandContext& context, const pb::RangeResponse& response, SecondsByLease& left) {
  for (const mvccpb::KeyValue& kv : response.kvs()) {
    if (kv.lease() == 0 || left.contains(kv.lease()) || left.size() == kLeasesTimedMax) continue;
    const absl::StatusOr<pb::LeaseTimeToLiveResponse> time = context.client().lease().TimeToLive(
        kv.lease(), kv::client::AttachedKeys::kLeaveOut, context.call_options());
    if (!time.ok()) return;  // A serializable read needs no leader, but a TTL does.
    left[kv.lease()] = time->ttl();
  }
}

absl::Status StreamRange(CommandContext& context, const pb::RangeRequest& request,
                         kv::client::Kv::TakePiece print) {
  kv::client::CallOptions options = context.call_options();
  options.timeout = std::max(options.timeout, kStreamTimeout);
  return context.client().kv().Stream(request, options, print);
}

absl::Status RunGet(CommandContext& context, const Arguments& arguments, const GetCommandFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeRequest request, flags.request.Request(arguments));
  if (flags.request.count_only && context.options().format != "fields" &&
      context.options().format != "json") {
    return BadArguments("--count-only is only for `--write-out=fields` and `--write-out=json`");
  }
  SecondsByLease left;
  CAIRN_RETURN_IF_ERROR(context.Prepare({.value_only = flags.request.value_only,
                                         .keys_only = flags.request.keys_only,
                                         .pretty = flags.pretty,
                                         .seconds_left = &left}));
  const bool whole_keys = !flags.request.value_only && !flags.request.keys_only;
  if (flags.stream) {
    return StreamRange(context, request, [&](const pb::RangeResponse& chunk) {
      if (flags.pretty && whole_keys) AddLeaseTimes(context, chunk, left);
      return context.Write(context.printer().GetChunk(chunk));
    });
  }
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                         context.client().kv().Get(request, context.call_options()));
  if (flags.pretty && whole_keys) AddLeaseTimes(context, response, left);
  // Under `docker exec -t` or `ssh -t` a script has a terminal too, and would read the hint as the result.
  if (response.count() == 0 && request.range_end().empty() && whole_keys)
    MaybeHintAtPrefix(context, request.key(), request.revision());
  return context.Write(context.printer().Get(response));
}

}  // namespace

constexpr CliCommand kGetCommand = {kGetUsage, WithFlags<GetCommandFlags, RunGet>};

}  // namespace cairn::ctl
