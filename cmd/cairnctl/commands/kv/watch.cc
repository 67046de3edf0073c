#include <absl/status/status.h>
#include <fmt/format.h>

#include <cstdlib>
#include <list>
#include <string>
#include <vector>

#include "cmd/cairnctl/cli/child_process.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/line_reader.h"
#include "cmd/cairnctl/commands/kv/requests.h"
#include "cmd/cairnctl/commands/kv/txn.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/printer.h"
#include "kv/client/server_error.h"
#include "kv/config/environment.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::ctl {
namespace {

std::string QuotedList(const std::vector<std::string>& words) {
  std::string out = "[";
  for (const std::string& word : words) {
    if (out.size() > 1) out += ' ';
    out += Quoted(word);
  }
  return out + ']';
}

// Runs `command` for one watch event and waits for it. Sets ETCD_WATCH_REVISION and, Go-quoted,
// ETCD_WATCH_EVENT_TYPE, ETCD_WATCH_KEY and ETCD_WATCH_VALUE. Returns an error if the command cannot start or
// fails. REQUIRES: `command` is not empty.
absl::Status RunHook(const std::vector<std::string>& command, std::int64_t revision,
                     const mvccpb::Event& event) {
  const std::vector<std::string> variables = {
      fmt::format("ETCD_WATCH_REVISION={}", revision),
      fmt::format("ETCD_WATCH_EVENT_TYPE={}",
                  event.type() == mvccpb::Event::DELETE ? "\"DELETE\"" : "\"PUT\""),
      "ETCD_WATCH_KEY=" + Quoted(event.kv().key()), "ETCD_WATCH_VALUE=" + Quoted(event.kv().value())};
  const absl::StatusOr<ChildExit> end = RunChild(command, variables);
  const std::string why = end.ok() ? end->text : std::string(MessageOf(end.status()));
  if (why.empty()) return absl::OkStatus();
  return absl::UnknownError(fmt::format("command {} error ({})", QuotedList(command), why));
}

constexpr Usage kWatchUsage = {
    .path = "watch",
    .arguments = "[key or prefix] [range_end] [--] [command arg1 arg2 ...]",
    .summary = "Watches events stream on keys or prefixes",
    .details =
        "Runs until it is interrupted. When its member fails, it resumes at another endpoint, if more than "
        "one was\n"
        "given, without losing or repeating an event; else at the same one when that is back.\n"
        "A command after -- is run for each event, with ETCD_WATCH_REVISION, ETCD_WATCH_EVENT_TYPE, "
        "ETCD_WATCH_KEY\n"
        "and ETCD_WATCH_VALUE set. Interactive mode takes lines: watch [flags] key [range_end] [-- "
        "command];\n"
        "progress.",
    .examples =
        "cairnctl watch greeting\n"
        "cairnctl watch --prefix app/ -w jsonl        a line of JSON for each event\n"
        "cairnctl watch app/config --pretty --prev-kv   the changed lines\n"
        "cairnctl watch --prefix app/ --endpoints 127.0.0.1:2379,127.0.0.1:22379,127.0.0.1:32379\n"
        "cairnctl watch greeting --rev 7              from revision 7 on\n"
        "cairnctl watch greeting -- sh -c 'echo $ETCD_WATCH_KEY changed'",
};

// The value is arbitrary: a watch keeps waiting after a timeout.
constexpr std::chrono::hours kWatchPollTimeout{1};

// Prints the events of one watch and runs its command for each.
class WatchRunner {
 public:
  WatchRunner(CommandContext& context, WatchPlan plan)
      : context_(context),
        command_(std::move(plan.command)),
        watcher_(context.client().Watch(std::move(plan.options))) {}

  // Returns why the watch ended. Aborted means that the command or the output failed, which is already
  // reported.
  absl::Status Run() {
    while (true) {
      absl::StatusOr<pb::WatchResponse> response = watcher_->Next(kWatchPollTimeout);
      if (absl::IsDeadlineExceeded(response.status())) continue;
      if (!response.ok()) return ReportEnd(response.status());
      std::string text;
      if (response->events().empty() && context_.options().format != "jsonl") {
        text = fmt::format("progress notify: {}\n", response->header().revision());
      }
      CAIRN_RETURN_IF_ERROR(context_.Out(text + context_.printer().Watch(*response)));
      if (command_.empty()) continue;
      for (const mvccpb::Event& event : response->events()) {
        const absl::Status status = RunHook(command_, response->header().revision(), event);
        if (status.ok()) continue;
        context_.Err(fmt::format("{}\n", MessageOf(status)));
        return ExitWith(kError);
      }
    }
  }

  bool cancelled_by_server() const { return watcher_->cancellation().has_value(); }
  void Stop() { watcher_->Stop(); }
  void RequestProgress() { watcher_->RequestProgress(); }

 private:
  absl::Status ReportEnd(const absl::Status& status) {
    if (cancelled_by_server()) {
      context_.Err(fmt::format("watch was canceled ({})\n", MessageOf(status)));
      // The exit code is an error even if this write succeeds.
      context_.Out(context_.printer().Watch(*watcher_->cancellation())).IgnoreError();
    } else if (!absl::IsCancelled(status)) {
      context_.Report(status).IgnoreError();
    }
    return status;
  }

  CommandContext& context_;
  const std::vector<std::string> command_;
  std::unique_ptr<kv::client::Watcher> watcher_;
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
            if (absl::IsAborted(runner.Run())) std::_Exit(kError);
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

  void AddTo(FlagSet& flags) {
    flags.Add("interactive", &interactive, "take watches from standard input", {}, 'i')
        .Add("pretty", &pretty,
             "indent JSON and decode Kubernetes' objects; with --prev-kv, show the changed lines");
    request.AddTo(flags);
  }
};

std::string AdviceForWatchEnd(const absl::Status& end, bool cancelled_by_server) {
  const std::int64_t oldest = kv::client::CompactRevisionOf(end);
  if (oldest > 0) return fmt::format("--rev {}, the oldest revision that can be watched", oldest);
  // ReportEnd() has printed advice for any other error.
  return cancelled_by_server ? AdviceForRejection(MessageOf(end)) : "";
}

absl::Status RunWatch(CommandContext& context, const Arguments& /*arguments*/,
                      const WatchCommandFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(WatchEnvironment environment, ReadWatchEnvironment(kv::Getenv));
  if (flags.interactive) {
    context.ReserveStdin();
    CAIRN_RETURN_IF_ERROR(context.Prepare({.pretty = flags.pretty}));
    return InteractiveWatch(context, std::move(environment)).Run();
  }
  CAIRN_ASSIGN_OR_RETURN(WatchPlan plan, MakeWatchPlan(flags.request, context.flags().parsed(), environment));
  CAIRN_RETURN_IF_ERROR(context.Prepare({.pretty = flags.pretty}));
  plan.options.first_open_timeout = context.options().command_timeout;
  WatchRunner runner(context, std::move(plan));
  const absl::Status end = runner.Run();
  if (absl::IsAborted(end)) return ExitWith(kError);
  if (absl::IsUnavailable(end) || IsError(end, kv::client::ServerError::kLoginFailed)) {
    return ExitWith(kError);
  }
  context.Report(absl::CancelledError("watch is canceled by the server")).IgnoreError();
  const std::string advice = AdviceForWatchEnd(end, runner.cancelled_by_server());
  if (!advice.empty()) context.Err(fmt::format("  try: {}\n", advice));
  return ExitWith(kInterrupted);
}

}  // namespace

constexpr CliCommand kWatchCommand = {kWatchUsage, WithFlags<WatchCommandFlags, RunWatch>};

}  // namespace cairn::ctl
