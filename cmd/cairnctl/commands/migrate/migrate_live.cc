// `migrate status`, `cutover` and `abort`. The cluster runs a cut-over itself; these start and observe it.

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "cairn/follow.grpc.pb.h"
#include "cairn/follow.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/signals.h"
#include "cmd/cairnctl/cli/suggested_command.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/response_check.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

std::string MigrationPhaseName(v1::MigrationStatus::Phase phase) {
  if (!v1::MigrationStatus::Phase_IsValid(phase)) return "unknown";
  return absl::AsciiStrToLower(v1::MigrationStatus::Phase_Name(phase));
}

std::string_view MigrationPhaseMeaning(v1::MigrationStatus::Phase phase) {
  switch (phase) {
    case v1::MigrationStatus::NONE:
      return "this cluster does not follow etcd";
    case v1::MigrationStatus::LOADING:
      return "etcd is the authority; cairn loads its snapshot and serves no keys";
    case v1::MigrationStatus::FOLLOWING:
      return "etcd is the authority; cairn forwards writes to it";
    case v1::MigrationStatus::VERIFYING:
      return "etcd is the authority; cairn compares the clusters";
    case v1::MigrationStatus::FENCING:
      return "writes are held while cairn fences etcd";
    case v1::MigrationStatus::UNFENCING:
      return "writes are held until etcd's fence is removed";
    case v1::MigrationStatus::FINISHING:
      return "cairn is the authority and copies the leases' remaining time";
    case v1::MigrationStatus::COMPLETE:
      return "cairn is the authority";
    default:
      return "the member is newer than this cairnctl";
  }
}

std::string MigrationLagText(const v1::MigrationStatus& status) {
  if (status.source_revision() == 0) return "etcd revision:   unknown, etcd did not respond\n";
  return fmt::format("etcd revision:   {}\nLag:             {} revisions, {}\n", status.source_revision(),
                     status.lag_revisions(),
                     status.lag_ms() < 0 ? "over 1 s" : fmt::format("{} ms", status.lag_ms()));
}

// The phase and its meaning, on one line without a line break.
std::string MigrationPhaseText(v1::MigrationStatus::Phase phase) {
  return fmt::format("{} ({})", MigrationPhaseName(phase), MigrationPhaseMeaning(phase));
}

// The output of `migrate status`.
std::string MigrationText(const v1::MigrationStatus& status, const kv::diagnosis::ConnectionFlags& flags) {
  std::string text = fmt::format("Phase:           {}\n", MigrationPhaseText(status.phase()));
  if (status.phase() == v1::MigrationStatus::NONE) return text;
  text += fmt::format("cairn revision:  {}\n", status.header().revision());
  if (status.source_cluster_id() != 0)
    text += fmt::format("etcd cluster:    {:x}\n", status.source_cluster_id());
  if (status.phase() >= v1::MigrationStatus::FINISHING) {
    text += fmt::format("etcd revision:   {}, its last\n", status.source_revision());
  } else {
    text += MigrationLagText(status);
  }
  if (!status.failure().empty()) {
    const bool complete = status.phase() == v1::MigrationStatus::COMPLETE;
    text +=
        fmt::format("Last cut-over:   {}{}\n", complete ? "" : "cancelled: ", Printable(status.failure()));
  }
  for (const std::string& warning : status.warnings())
    text += fmt::format("Warning:         {}\n", Printable(warning));
  for (const std::string& blocker : status.blockers())
    text += fmt::format("Blocked by:      {}\n", Printable(blocker));
  if (status.phase() == v1::MigrationStatus::FOLLOWING && status.blockers().empty())
    text += fmt::format("Both clusters are ready. Move all clients to cairn, then run `{}`.\n",
                        flags.Ctl("migrate cutover"));
  return text;
}

std::string MigrationJson(const v1::MigrationStatus& status) {
  const nlohmann::ordered_json json = {
      {"phase", MigrationPhaseName(status.phase())},
      {"revision", status.header().revision()},
      {"source_cluster_id", status.source_cluster_id()},
      {"source_revision", status.source_revision()},
      {"lag_revisions", status.lag_revisions()},
      {"lag_ms", status.lag_ms()},
      {"blockers", std::vector<std::string>(status.blockers().begin(), status.blockers().end())},
      {"attempt", status.attempt()},
      {"failure", status.failure()},
      {"warnings", std::vector<std::string>(status.warnings().begin(), status.warnings().end())}};
  return DumpJson(json) + "\n";
}

using v1::MigrationStatus;

constexpr Usage kMigrateStatusUsage = {
    .path = "migrate status",
    .arguments = "",
    .summary = "Shows the phase and lag of a cluster that follows etcd",
    .details =
        "Also lists what would block the cut-over. --endpoints names cairn. With authentication, needs root.",
    .examples =
        "cairnctl migrate status\n"
        "cairnctl migrate status -w json",
};

constexpr Usage kMigrateCutoverUsage = {
    .path = "migrate cutover",
    .arguments = "",
    .summary = "Fences etcd and makes the cluster that follows it the authority",
    .details =
        "Move all clients to cairn first: afterwards etcd rejects writes and serves stale reads.\n"
        "Fails if a client still puts keys or renews a lease at etcd. If one has just done so, it waits\n"
        "to see whether that goes on: up to 12 s for a put, and 45 s for a lease.\n"
        "Waits for the end, without a limit unless --command-timeout is given. The cut-over continues\n"
        "if this command is interrupted, and the command can be repeated.\n"
        "The cluster cancels a cut-over that cannot finish, and removes the fence.",
    .examples = "cairnctl --endpoints n1.example:2379,n2.example:2379,n3.example:2379 migrate cutover",
};

constexpr Usage kMigrateAbortUsage = {
    .path = "migrate abort",
    .arguments = "",
    .summary = "Cancels a cut-over and removes etcd's fence",
    .details =
        "cairn goes on following etcd and forwarding writes. Fails once cairn is the authority.\n"
        "Waits for the end, without a limit unless --command-timeout is given.",
    .examples = "cairnctl --endpoints n1.example:2379,n2.example:2379,n3.example:2379 migrate abort",
};

constexpr std::chrono::milliseconds kMigrationPollInterval{50};
constexpr std::chrono::milliseconds kBlockedPollInterval{500};
// Members remember a write at etcd for 10 s.
constexpr std::chrono::seconds kDirectWriteWait{12};
// A member asks etcd before it responds, and etcd may be down.
constexpr std::chrono::milliseconds kMigrationCallTimeout{20'000};

constexpr std::string_view kAfterCutover =
    "Stop etcd now: it rejects writes, but still serves stale reads.\n"
    "Never disarm its CORRUPT alarm, or both clusters accept writes.\n";

std::string AfterAbort(const CommandContext& context) {
  return fmt::format(
      "etcd is the authority and is not fenced. cairn still follows it and forwards writes.\n"
      "To try again, run `{}`. To give up, move the clients back to etcd and stop cairn.\n",
      ConnectionFlagsOf(context.options()).Ctl("migrate cutover"));
}

bool WantsMigrationJson(const CommandContext& context) { return context.options().format == "json"; }
bool HasCommandTimeout(const CommandContext& context) { return context.flags().IsSet("command-timeout"); }

using MigrationMethod = decltype(&v1::Migration::Stub::Status);

absl::Status PrepareMigrationCall(CommandContext& context, const Arguments& arguments, const Usage& usage) {
  if (!arguments.empty())
    return BadArguments(
        fmt::format("{} takes no arguments; name cairn's members with --endpoints", usage.path));
  if (!WantsMigrationJson(context) && context.options().format != "simple")
    return BadFeature(fmt::format("{} supports the output formats simple and json", usage.path));
  return context.PrepareClient();
}

absl::StatusOr<MigrationStatus> CallMigration(CommandContext& context, MigrationMethod method,
                                              const v1::MigrationRequest& request = {}) {
  kv::client::CallOptions options = context.call_options();
  if (!HasCommandTimeout(context)) options.timeout = kMigrationCallTimeout;
  MigrationStatus response;
  const absl::Status status = context.client().caller().CallOnChannel(
      method == &v1::Migration::Stub::Status ? kv::client::CallKind::kRead
                                             : kv::client::CallKind::kRepeatable,
      options, [&](const std::shared_ptr<grpc::Channel>& channel, grpc::ClientContext& call) {
        return kv::client::RejectEmpty(
            (v1::Migration::NewStub(channel).get()->*method)(&call, request, &response), response);
      });
  if (absl::IsUnimplemented(status)) {
    return absl::UnimplementedError(
        "the server is etcd or a proxy; give --endpoints the members that have "
        "--follow-etcd");
  }
  CAIRN_RETURN_IF_ERROR(status);
  return response;
}

absl::Status RunMigrateStatus(CommandContext& context, const Arguments& arguments) {
  CAIRN_RETURN_IF_ERROR(PrepareMigrationCall(context, arguments, kMigrateStatusUsage));
  CAIRN_ASSIGN_OR_RETURN(const MigrationStatus status, CallMigration(context, &v1::Migration::Stub::Status));
  return context.Write(WantsMigrationJson(context)
                           ? MigrationJson(status)
                           : MigrationText(status, ConnectionFlagsOf(context.options())));
}

// `migrate cutover` and `migrate abort` wait for the same end, and differ in which outcome is a success.
class MigrationChange {
 public:
  explicit MigrationChange(bool cutover, v1::MigrationRequest request = {})
      : cutover_(cutover), request_(std::move(request)) {}

  absl::Status Run(CommandContext& context, const Arguments& arguments) {
    const InterruptHandler interrupt;
    CAIRN_RETURN_IF_ERROR(
        PrepareMigrationCall(context, arguments, cutover_ ? kMigrateCutoverUsage : kMigrateAbortUsage));
    const auto started = cutover_ ? StartCutover(context, interrupt.token())
                                  : CallMigration(context, &v1::Migration::Stub::Abort);
    if (!started.ok()) return FailToStart(context, started.status());
    const absl::StatusOr<MigrationStatus> last = AwaitEnd(context, *started, interrupt.token());
    if (last.ok()) return Conclude(context, *last);
    absl::Status reported = context.Report(last.status());
    context.Err(fmt::format(
        "The cluster continues by itself. Keep both clusters running, and repeat this command or run `{}`.\n",
        ConnectionFlagsOf(context.options()).Ctl("migrate status")));
    return reported;
  }

 private:
  static bool IsRunning(const MigrationStatus& status) {
    return status.phase() > MigrationStatus::FOLLOWING && status.phase() != MigrationStatus::COMPLETE;
  }

  static bool IsFinal(const absl::Status& error) {
    return absl::IsPermissionDenied(error) || absl::IsUnauthenticated(error) ||
           absl::IsInvalidArgument(error) || absl::IsUnimplemented(error);
  }

  // The last write at etcd may be that of a client which has moved since.
  absl::StatusOr<MigrationStatus> StartCutover(CommandContext& context, const std::stop_token& interrupted) {
    const auto deadline =
        std::chrono::steady_clock::now() +
        (HasCommandTimeout(context)
             ? std::min<std::chrono::milliseconds>(context.options().command_timeout, kDirectWriteWait)
             : kDirectWriteWait);
    while (true) {
      absl::StatusOr<MigrationStatus> started =
          CallMigration(context, &v1::Migration::Stub::Cutover, request_);
      if (!absl::IsAborted(started.status()) || std::chrono::steady_clock::now() >= deadline) return started;
      ShowOnce(context, "A client has just written at etcd; waiting to see whether it goes on.\n");
      std::this_thread::sleep_for(kBlockedPollInterval);
      if (interrupted.stop_requested()) return started;
    }
  }

  absl::Status FailToStart(CommandContext& context, const absl::Status& error) {
    absl::Status reported = context.Report(error);
    if (absl::IsFailedPrecondition(error)) {
      if (const auto status = CallMigration(context, &v1::Migration::Stub::Status); status.ok())
        Show(context, *status);
    } else if (!IsFinal(error) && !absl::IsAborted(error)) {
      context.Err(fmt::format("Run `{}` to see which cluster is the authority.\n",
                              ConnectionFlagsOf(context.options()).Ctl("migrate status")));
    }
    return reported;
  }

  absl::StatusOr<MigrationStatus> AwaitEnd(CommandContext& context, MigrationStatus status,
                                           const std::stop_token& interrupted) {
    const auto deadline = std::chrono::steady_clock::now() + context.options().command_timeout;
    Show(context, status);
    while (IsRunning(status)) {
      if (interrupted.stop_requested()) return absl::CancelledError("interrupted");
      if (HasCommandTimeout(context) && std::chrono::steady_clock::now() >= deadline)
        return absl::DeadlineExceededError("--command-timeout has passed");
      std::this_thread::sleep_for(status.blockers().empty() ? kMigrationPollInterval : kBlockedPollInterval);
      absl::StatusOr<MigrationStatus> next = CallMigration(context, &v1::Migration::Stub::Status);
      if (IsFinal(next.status())) return next;
      if (!next.ok()) {
        ShowOnce(context, fmt::format("Waiting for a member: {}\n", Printable(MessageOf(next.status()))));
      } else if (next->attempt() >=
                 status.attempt()) {  // A member that lags still reports the attempt before.
        status = *std::move(next);
        Show(context, status);
      }
    }
    return status;
  }

  void Show(CommandContext& context, const MigrationStatus& status) {
    std::string text = fmt::format("Phase: {}\n", MigrationPhaseText(status.phase()));
    for (const std::string& blocker : status.blockers())
      text += fmt::format("  blocked by: {}\n", Printable(blocker));
    ShowOnce(context, text);
  }

  void ShowOnce(CommandContext& context, const std::string& text) {
    if (std::exchange(shown_, text) != text) context.Err(text);
  }

  absl::Status Conclude(CommandContext& context, const MigrationStatus& status) const {
    if (status.phase() == MigrationStatus::NONE)
      return absl::FailedPreconditionError("the members were started without --follow-etcd");
    const bool complete = status.phase() == MigrationStatus::COMPLETE;
    const std::string advice = complete
                                   ? fmt::format("cairn is the authority; etcd's last revision is {}.\n{}",
                                                 status.source_revision(), kAfterCutover)
                                   : AfterAbort(context);
    if (complete != cutover_) {
      absl::Status reported =
          context.Report(absl::AbortedError(complete ? "the cut-over is complete and cannot be aborted"
                                                     : "the cut-over was cancelled: " + status.failure()));
      context.Err(advice);
      return reported;
    }
    if (complete && !status.failure().empty()) {
      context.Err(advice);
      return absl::AbortedError(status.failure());
    }
    if (!WantsMigrationJson(context)) return context.Write(advice);
    context.Err(advice);
    return context.Write(MigrationJson(status));
  }

  const bool cutover_;
  const v1::MigrationRequest request_;
  std::string shown_;  // The last progress message.
};

struct MigrateCutoverFlags {
  bool ignore_writers = false;

  void AddTo(FlagSet& flags) {
    flags.Add("ignore-writers", &ignore_writers,
              "go on although clients write at etcd; their writes will fail");
  }
};

absl::Status RunMigrateCutover(CommandContext& context, const Arguments& arguments,
                               const MigrateCutoverFlags& flags) {
  v1::MigrationRequest request;
  request.set_ignore_writers(flags.ignore_writers);
  return MigrationChange(/*cutover=*/true, request).Run(context, arguments);
}

absl::Status RunMigrateAbort(CommandContext& context, const Arguments& arguments) {
  return MigrationChange(/*cutover=*/false).Run(context, arguments);
}

}  // namespace

constexpr CliCommand kMigrateStatusCommand = {kMigrateStatusUsage, WithoutFlags<RunMigrateStatus>};
constexpr CliCommand kMigrateCutoverCommand = {kMigrateCutoverUsage,
                                               WithFlags<MigrateCutoverFlags, RunMigrateCutover>};
constexpr CliCommand kMigrateAbortCommand = {kMigrateAbortUsage, WithoutFlags<RunMigrateAbort>};

}  // namespace cairn::ctl
