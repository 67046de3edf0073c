#include <fmt/format.h>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/reader_monitor.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/commands/lease/holder.h"
#include "cmd/cairnctl/commands/lease/lease.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/json_line.h"
#include "kv/client/election.h"
#include "kv/client/election_view.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kElectUsage = {
    .path = "elect",
    .arguments = "<election-name> [proposal] [-- command arg1 arg2 ...]",
    .summary = "Observes and participates in leader election",
    .details =
        "With a proposal it campaigns, waits until it leads, prints its key and leads until it is "
        "interrupted.\n"
        "With a command it leads while that runs, as `lock` does. It exits with 9 if it loses its key.\n"
        "With -l it prints the leader and every change, and says on standard error when there is none.",
    .examples =
        "cairnctl elect primary node1   campaigns\n"
        "cairnctl elect primary node1 --ttl 10s -- ./scheduler\n"
        "cairnctl elect primary -l      observes",
};

struct ElectFlags {
  bool listen = false;
  HoldFlags hold = {.ttl = std::chrono::seconds(60)};

  void AddTo(FlagSet& flags) {
    flags.Add("listen", &listen, "observation mode", {}, 'l');
    hold.AddTo(flags);
  }
};

class Candidacy final : public Claim {
 public:
  Candidacy(kv::client::Session& session, std::string_view name, std::string proposal)
      : election_(session, name), proposal_(std::move(proposal)) {}

  absl::Status Acquire(const kv::client::WaitOptions& options) override {
    return election_.Campaign(proposal_, options);
  }
  absl::Status Release(const kv::client::CallOptions& options) override { return election_.Resign(options); }
  std::stop_token lost() override { return election_.lost(); }
  const std::string& key() const override { return election_.key(); }
  std::int64_t token() const override { return election_.token(); }
  std::int64_t revision() const override { return election_.token(); }
  std::string_view expiry_message() const override { return "elect: session expired"; }

 private:
  kv::client::Election election_;
  const std::string proposal_;
};

// In etcdctl's formats, scripts take everything on standard output for a leader.
absl::Status ReportVacancy(CommandContext& context, const std::string& name,
                           const pb::ResponseHeader& header) {
  if (context.options().format == "jsonl")
    return context.Out(JsonLine().Number("revision", header.revision()).Bytes("type", "NO_LEADER").Line());
  context.Err(fmt::format("{} has no leader\n", QuotedUnlessPlain(name)));
  return absl::OkStatus();
}

absl::Status ObserveElection(CommandContext& context, const std::string& name) {
  for (const char* const flag : {"ttl", "timeout", "kill-after"}) {
    if (context.flags().IsSet(flag)) return BadArguments(fmt::format("--{} given but -l is set", flag));
  }
  const InterruptHandler interrupt;
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  const ReaderMonitor reader;
  const kv::client::ElectionView view(context.client(), name);
  const absl::Status end = view.Observe(
      [&](const pb::RangeResponse& leader) { return context.Out(context.printer().Get(leader)); },
      [&](const pb::ResponseHeader& header) { return ReportVacancy(context, name, header); },
      {.cancel = interrupt.token(), .timeout = {}, .call = context.call_options()});
  if (interrupt.token().stop_requested()) return absl::OkStatus();
  // Out() has already reported an output error.
  if (absl::IsAborted(end)) return ExitWith(kError);
  return WithMessage(end, "elect: observer lost");
}

absl::Status RunElect(CommandContext& context, const Arguments& arguments, const ElectFlags& flags) {
  // An earlier `--` only protects a name or a proposal that looks like a flag.
  const bool has_command = arguments.size() > 2 && context.flags().parsed().before_dashes <= 2;
  if (arguments.empty() || (arguments.size() > 2 && !has_command)) {
    return BadArguments("elect takes one election name argument and an optional proposal argument");
  }
  if (has_command && context.flags().parsed().before_dashes < 2)
    return BadArguments("elect needs the election name and a proposal before -- and a command");
  const bool campaigns = arguments.size() >= 2;
  if (!campaigns && !flags.listen) return BadArguments("no proposal argument but -l not set");
  if (campaigns && flags.listen) return BadArguments("proposal given but -l is set");
  if (!campaigns) return ObserveElection(context, arguments[0]);
  return Hold(context, flags.hold, {arguments.begin() + 2, arguments.end()},
              [&](kv::client::Session& session) {
                return std::make_unique<Candidacy>(session, arguments[0], arguments[1]);
              });
}

}  // namespace

constexpr CliCommand kElectCommand = {kElectUsage, WithFlags<ElectFlags, RunElect>};

}  // namespace cairn::ctl
