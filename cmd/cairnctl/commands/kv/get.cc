#include <fmt/format.h>

#include <algorithm>
#include <chrono>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/kv/key_levels.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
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
        "document per piece. An interrupted stream ends with an error.\n"
        "With -w jsonl, `watch --rev` takes each line's watch_from, and then misses and repeats no change.\n"
        "--summary tells it also if there is no key.",
    .examples =
        "cairnctl get greeting                 one key\n"
        "cairnctl get greeting --must-exist    fails if it is missing\n"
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
  bool must_exist = false;
  bool summary = false;

  void AddTo(FlagSet& flags) {
    request.AddTo(flags);
    flags.Add("stream", &stream, "for results of any size: print them while they arrive")
        .Add("must-exist", &must_exist, "exit with 10 if no key is found")
        .Add("summary", &summary, "with -w jsonl: end with a line of count, more and watch_from")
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

absl::Status CheckGetOutput(const std::string& format, const GetCommandFlags& flags) {
  if (flags.request.count_only && format != "fields" && !format.starts_with("json"))
    return BadArguments("--count-only is only for `--write-out=fields` and `--write-out=json` or `jsonl`");
  if (flags.summary && format != "jsonl") return BadArguments("--summary is only for `--write-out=jsonl`");
  return absl::OkStatus();
}

// Reads one range and prints it.
class RangePrinter {
 public:
  RangePrinter(CommandContext& context, const GetCommandFlags& flags, pb::RangeRequest request)
      : context_(context), flags_(flags), request_(std::move(request)) {}

  absl::Status Run() {
    CAIRN_RETURN_IF_ERROR(context_.Prepare({.value_only = flags_.request.value_only,
                                            .keys_only = flags_.request.keys_only,
                                            .pretty = flags_.pretty,
                                            .seconds_left = &seconds_left_}));
    CAIRN_RETURN_IF_ERROR(flags_.stream ? Stream() : ReadAtOnce());
    if (found_ || !flags_.must_exist) return absl::OkStatus();
    return NotMet(request_.range_end().empty() ? fmt::format("there is no key {}", Quoted(request_.key()))
                                               : "no key matches");
  }

 private:
  absl::Status ReadAtOnce() {
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response,
                           context_.client().kv().Get(request_, context_.call_options()));
    // Under `docker exec -t` or `ssh -t` a script has a terminal too, and would read the hint as the result.
    if (response.count() == 0 && request_.range_end().empty() && prints_whole_keys())
      MaybeHintAtPrefix(context_, request_.key(), request_.revision());
    return Print(response);
  }

  absl::Status Stream() {
    if (prints_json_lines() && request_.revision() == 0) CAIRN_RETURN_IF_ERROR(PinRevision());
    kv::client::CallOptions options = context_.call_options();
    options.timeout = std::max(options.timeout, kStreamTimeout);
    return context_.client().kv().Stream(request_, options,
                                         [this](const pb::RangeResponse& chunk) { return Print(chunk); });
  }

  // Every line tells the revision, but only the last chunk of a stream does.
  absl::Status PinRevision() {
    pb::RangeRequest first_key;
    first_key.set_key(request_.key());
    first_key.set_serializable(request_.serializable());
    first_key.set_count_only(true);
    CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse now,
                           context_.client().kv().Get(first_key, context_.call_options()));
    request_.set_revision(now.header().revision());
    return absl::OkStatus();
  }

  absl::Status Print(const pb::RangeResponse& response) {
    // The count ignores the bounds on revisions, so it matters only if no keys are sent.
    found_ = found_ || !response.kvs().empty() || (request_.count_only() && response.count() > 0);
    if (prints_json_lines()) return context_.Write(JsonLines(response));
    if (flags_.pretty && prints_whole_keys()) AddLeaseTimes(context_, response, seconds_left_);
    const Printer& printer = context_.printer();
    return context_.Write(flags_.stream ? printer.GetChunk(response) : printer.Get(response));
  }

  [[nodiscard]] std::string JsonLines(const pb::RangeResponse& response) const {
    // The header has the current revision, also if an earlier one was read.
    const std::int64_t watch_from =
        (request_.revision() > 0 ? request_.revision() : response.header().revision()) + 1;
    std::string lines;
    for (const mvccpb::KeyValue& kv : response.kvs())
      lines += JsonLine()
                   .KeyOfRange(kv, {.keys_only = request_.keys_only()})
                   .Number("watch_from", watch_from)
                   .Line();
    if (!response.has_header() || !(flags_.summary || request_.count_only())) return lines;
    return lines + JsonLine()
                       .Number("count", response.count())
                       .Raw("more", fmt::to_string(response.more()))
                       .Number("watch_from", watch_from)
                       .Line();
  }

  [[nodiscard]] bool prints_json_lines() const { return context_.options().format == "jsonl"; }
  [[nodiscard]] bool prints_whole_keys() const {
    return !flags_.request.value_only && !flags_.request.keys_only;
  }

  CommandContext& context_;
  const GetCommandFlags& flags_;
  pb::RangeRequest request_;
  SecondsByLease seconds_left_;
  bool found_ = false;
};

absl::Status RunGet(CommandContext& context, const Arguments& arguments, const GetCommandFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(pb::RangeRequest request, flags.request.Request(arguments));
  CAIRN_RETURN_IF_ERROR(RejectAccidentalRange(context.flags()));
  CAIRN_RETURN_IF_ERROR(CheckGetOutput(context.options().format, flags));
  return RangePrinter(context, flags, std::move(request)).Run();
}

}  // namespace

constexpr CliCommand kGetCommand = {kGetUsage, WithFlags<GetCommandFlags, RunGet>};

}  // namespace cairn::ctl
