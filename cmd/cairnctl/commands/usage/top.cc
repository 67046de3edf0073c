#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <chrono>
#include <thread>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/diagnose/collect_reports.h"
#include "cmd/cairnctl/commands/usage/top_report.h"
#include "kv/model/text.h"
#include "kv/telemetry/usage/load_report.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kTopUsage = {
    .path = "top",
    .arguments = "",
    .summary = "Shows the users, clients and key prefixes that load the cluster",
    .details =
        "Shows requests, bytes, waiting time and watch lag of the last five to ten seconds, the heaviest "
        "first.\n"
        "One endpoint is enough. In a terminal it refreshes until Ctrl-C; otherwise, and with -w json, it\n"
        "prints once. With authentication, needs root.",
    .examples =
        "cairnctl top\n"
        "cairnctl top --limit 50 -w json",
};

absl::StatusOr<v1::DiagnoseResponse> FetchClusterLoad(CommandContext& context) {
  CAIRN_ASSIGN_OR_RETURN(v1::DiagnoseResponse cluster, CollectReports(context, {}));
  // Without reports, there is a finding that says why.
  if (cluster.members().empty())
    return absl::UnavailableError(
        fmt::format("{}. {}", cluster.findings(0).cause(), cluster.findings(0).evidence()));
  if (cluster.load().needs_root())
    return absl::PermissionDeniedError("permission denied: top needs the root role");
  return cluster;
}

// Shortens the lists until they fit the terminal.
std::string TopScreen(const absl::StatusOr<v1::DiagnoseResponse>& cluster, int limit) {
  if (!cluster.ok())
    return fmt::format("Error: {}\nRetrying.\n", kv::EscapeUnprintable(MessageOf(cluster.status())));
  winsize window{};
  const bool has_size = ::ioctl(STDOUT_FILENO, TIOCGWINSZ, &window) == 0 && window.ws_row > 0;
  std::string text = TopText(*cluster, limit);
  while (has_size && limit > 1 && std::ranges::count(text, '\n') >= window.ws_row)
    text = TopText(*cluster, --limit);
  return text;
}

class TopCommand final : public Command {
 public:
  const Usage& usage() const override { return kTopUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("once", &once_, "print once, also in a terminal");
    flags.Add("interval", &interval_, "pause between refreshes");
    flags.Add("limit", &limit_, "maximum number of rows in each list, up to 64");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty()) return context.Fail(BadArguments("top takes no arguments"));
    if (limit_ < 1 || limit_ > kv::usage::kMaxLoadRows)
      return context.Fail(BadArguments(fmt::format("--limit must be from 1 to {}", kv::usage::kMaxLoadRows)));
    if (interval_ < std::chrono::milliseconds(100))
      return context.Fail(BadArguments("--interval must be at least 100ms"));
    const bool json = context.options().format == "json";
    if (!json && context.options().format != "simple")
      return context.Fail(BadFeature("top supports the output formats simple and json"));
    if (absl::Status status = context.PrepareClient(); !status.ok()) return context.Fail(status);

    absl::StatusOr<v1::DiagnoseResponse> cluster = FetchClusterLoad(context);
    if (!cluster.ok()) return context.Fail(cluster.status());
    const int limit = static_cast<int>(limit_);
    if (json) return context.Out(TopJson(*cluster, limit));
    if (once_ || ::isatty(STDOUT_FILENO) == 0) return context.Out(TopText(*cluster, limit));
    for (;; cluster = FetchClusterLoad(context)) {
      // Clears the screen. Line wrapping is off only within the write, so a signal needs no cleanup.
      const ExitCode shown = context.Out("\x1b[H\x1b[J\x1b[?7l" + TopScreen(cluster, limit) + "\x1b[?7h");
      if (shown != kSuccess) return shown;
      std::this_thread::sleep_for(interval_);
    }
  }

 private:
  bool once_ = false;
  std::chrono::milliseconds interval_{2000};
  std::int64_t limit_ = 10;
};

}  // namespace

std::unique_ptr<Command> NewTopCommand() { return std::make_unique<TopCommand>(); }

}  // namespace cairn::ctl
