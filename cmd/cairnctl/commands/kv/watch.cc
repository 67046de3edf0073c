#include <absl/status/status.h>
#include <fmt/format.h>

#include <atomic>
#include <cstdlib>
#include <list>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/cli/reader_monitor.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/commands/kv/txn.h"
#include "cmd/cairnctl/commands/kv/watch_runner.h"
#include "kv/client/failure.h"
#include "kv/client/server_error.h"
#include "kv/config/environment.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::ctl {
namespace {

constexpr Usage kWatchUsage = {
    .path = "watch",
    .arguments = "[key or prefix] [range_end] [--] [command arg1 arg2 ...]",
    .summary = "Watches events stream on keys or prefixes",
    .details =
        "Runs until it is interrupted, --count is reached (exit code 0) or --timeout has passed (8, or 1\n"
        "if the cluster is down). When its member fails, it resumes at any endpoint without losing or\n"
        "repeating an event. It ends with 5 if it meets another cluster, or a store that has gone back.\n"
        "A command after -- is run for each event, with ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE,\n"
        "ETCD_WATCH_KEY and ETCD_WATCH_VALUE set. ETCD_WATCH_NEXT_REVISION is the --rev that continues\n"
        "after the event.\n"
        "Interactive mode takes lines: watch [flags] key [range_end] [-- command]; progress.",
    .examples =
        "cairnctl watch greeting\n"
        "cairnctl watch --prefix app/ -w jsonl        a line of JSON for each event\n"
        "cairnctl watch --prefix app/ --initial       the present keys, then their changes\n"
        "cairnctl watch ready --initial --count 1 --timeout 30s   waits until the key exists\n"
        "cairnctl watch app/config --pretty --prev-kv   the changed lines\n"
        "cairnctl watch --prefix app/ --endpoints 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379\n"
        "cairnctl watch greeting --rev 7              from revision 7 on\n"
        "cairnctl watch greeting -- sh -c 'echo $ETCD_WATCH_KEY changed'",
};

// Reads watch commands from standard input. Each watch has its own thread, joined at the end of input.
class InteractiveWatch {
 public:
  InteractiveWatch(CommandContext& context, WatchEnvironment environment)
      : context_(context), environment_(std::move(environment)) {}

  ~InteractiveWatch() {
    for (Running& running : running_) running.runner.Stop();
    for (Running& running : running_) running.thread.Stop();
  }

  absl::Status Run() {
    InputLineReader input(stdin);
    while (const std::optional<std::string> next = input.NextComplete()) {
      const std::string& line = *next;
      CAIRN_ASSIGN_OR_RETURN(const std::vector<std::string> words, SplitArguments(line));
      if (words.empty()) {
        context_.Err(fmt::format("Invalid command: {} (watch and progress supported)\n", line));
      } else if (words.front() == "watch") {
        CAIRN_RETURN_IF_ERROR(Watch(words, line));
      } else if (words.front() == "progress") {
        for (Running& running : running_) running.runner.RequestProgress();
      } else {
        context_.Err(fmt::format("Invalid command {} (only support watch)\n", line));
      }
    }
    if (!input.status().ok()) return input.status();
    return BadInput("Error reading watch request line: EOF");
  }

 private:
  struct Running {
    Running(CommandContext& context, WatchPlan plan)
        : runner(context, std::move(plan)), thread("ctl-watch", [this] {
            // A failed command or write ends the program, as with a single watch. Destructors are skipped
            // because other threads are still in their calls.
            if (IsReported(runner.Run()) && runner.has_begun()) std::_Exit(kError);
          }) {}
    WatchRunner runner;
    Thread thread;
  };

  absl::Status Watch(const std::vector<std::string>& words, const std::string& line) {
    if (words.size() < 2 && environment_.key.empty()) {
      context_.Err(fmt::format("Invalid command {} (command type or key is not provided)\n", line));
      return absl::OkStatus();
    }
    WatchFlags flags;
    FlagSet set;
    flags.AddTo(set);
    const absl::StatusOr<FlagSet::Parsed> parsed = set.Parse({words.begin() + 1, words.end()});
    if (!parsed.ok()) return BadArguments(std::string(MessageOf(parsed.status())));
    CAIRN_RETURN_IF_ERROR(RejectAccidentalWatchRange(set));
    absl::StatusOr<WatchPlan> plan = MakeWatchPlan(flags, *parsed, environment_);
    if (!plan.ok()) {
      context_.Err(fmt::format("Invalid command {} ({})\n", line, MessageOf(plan.status())));
      return absl::OkStatus();
    }
    running_.emplace_back(context_, *std::move(plan));
    return absl::OkStatus();
  }

  CommandContext& context_;
  const WatchEnvironment environment_;
  std::list<Running> running_;  // A list, because threads point to the elements.
};

struct WatchCommandFlags {
  WatchFlags request;
  bool interactive = false;
  bool pretty = false;
  std::int64_t count = 0;
  std::chrono::milliseconds timeout{0};

  void AddTo(FlagSet& flags) {
    flags.Add("interactive", &interactive, "take watches from standard input", {}, 'i')
        .Add("pretty", &pretty,
             "indent JSON and decode Kubernetes' objects; with --prev-kv, show the changed lines")
        .Add("count", &count, "exit after this many events, and the rest of the last one's transaction")
        .Add("timeout", &timeout, "exit with code 8 after this time; not given: no limit");
    request.AddTo(flags);
  }
};

absl::StatusOr<WatchLimits> LimitsOf(const FlagSet& set, const WatchCommandFlags& flags) {
  WatchLimits limits;
  if (set.IsSet("count")) limits.count = flags.count;
  if (set.IsSet("timeout")) limits.timeout = flags.timeout;
  if (flags.interactive && (limits.count || limits.timeout))
    return BadArguments("--count and --timeout do not apply to --interactive");
  if (limits.count && flags.count <= 0) return BadArguments("--count must be positive");
  if (limits.timeout && flags.timeout.count() == 0 && !flags.request.initial)
    return BadArguments("--timeout must be positive, or 0 with --initial");
  return limits;
}

std::string AdviceForWatchEnd(const absl::Status& end, bool cancelled_by_server) {
  const std::int64_t oldest = kv::client::CompactRevisionOf(end);
  if (oldest > 0) return fmt::format("--rev {}, the oldest revision that can be watched", oldest);
  if (kv::client::NeedsNewList(end))
    return "discard what the watch has printed, and start again with --initial";
  // The runner has printed advice for any other error.
  return cancelled_by_server ? AdviceForRejection(MessageOf(end)) : "";
}

// Gives the watcher's error its exit code.
absl::Status ExplainWatchEnd(CommandContext& context, const absl::Status& end, bool cancelled_by_server) {
  if (absl::IsUnavailable(end) || IsError(end, kv::client::ServerError::kLoginFailed)) {
    return ExitWith(kError);
  }
  if (cancelled_by_server || !kv::client::NeedsNewList(end))
    context.Report(absl::CancelledError("watch is canceled by the server")).IgnoreError();
  const std::string advice = AdviceForWatchEnd(end, cancelled_by_server);
  if (!advice.empty()) context.Err(fmt::format("  try: {}\n", advice));
  return ExitWith(kInterrupted);
}

absl::Status RunWatch(CommandContext& context, const Arguments& /*arguments*/,
                      const WatchCommandFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(WatchEnvironment environment, ReadWatchEnvironment(kv::Getenv));
  CAIRN_ASSIGN_OR_RETURN(const WatchLimits limits, LimitsOf(context.flags(), flags));
  if (flags.interactive) {
    context.ReserveStdin();
    CAIRN_RETURN_IF_ERROR(context.Prepare({.pretty = flags.pretty}));
    const ReaderMonitor reader;
    return InteractiveWatch(context, std::move(environment)).Run();
  }
  CAIRN_RETURN_IF_ERROR(RejectAccidentalWatchRange(context.flags()));
  CAIRN_ASSIGN_OR_RETURN(WatchPlan plan, MakeWatchPlan(flags.request, context.flags().parsed(), environment));
  CAIRN_RETURN_IF_ERROR(context.Prepare({.pretty = flags.pretty}));
  WatchRunner runner(context, std::move(plan), limits);
  // Not an immediate exit: a running command may finish, and a count that is reached is still a success.
  std::atomic<bool> is_reader_gone = false;
  const ReaderMonitor reader([&] {
    is_reader_gone = true;
    runner.Stop();
  });
  absl::Status end = runner.Run();
  if (end.ok() || IsReported(end)) return end;
  if (is_reader_gone) ExitOnBrokenPipe();
  return ExplainWatchEnd(context, end, runner.cancelled_by_server());
}

}  // namespace

constexpr CliCommand kWatchCommand = {kWatchUsage, WithFlags<WatchCommandFlags, RunWatch>};

}  // namespace cairn::ctl
