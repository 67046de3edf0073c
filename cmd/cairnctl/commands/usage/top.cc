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

struct TopFlags {
  bool once = false;
  std::chrono::milliseconds interval{2000};
  std::int64_t limit = 10;

  void AddTo(FlagSet& flags) {
    flags.Add("once", &once, "print once, also in a terminal");
    flags.Add("interval", &interval, "pause between refreshes");
    flags.Add("limit", &limit, "maximum number of rows in each list, up to 64");
  }
};

absl::Status RunTop(CommandContext& context, const Arguments& arguments, const TopFlags& flags) {
  if (!arguments.empty()) return BadArguments("top takes no arguments");
  if (flags.limit < 1 || flags.limit > kv::usage::kMaxLoadRows)
    return BadArguments(fmt::format("--limit must be from 1 to {}", kv::usage::kMaxLoadRows));
  if (flags.interval < std::chrono::milliseconds(100))
    return BadArguments("--interval must be at least 100ms");
  const bool json = context.options().format == "json";
  if (!json && context.options().format != "simple")
    return BadFeature("top supports the output formats simple and json");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());

  absl::StatusOr<v1::DiagnoseResponse> cluster = FetchClusterLoad(context);
  CAIRN_RETURN_IF_ERROR(cluster.status());
  const int limit = static_cast<int>(flags.limit);
  if (json) return context.Write(TopJson(*cluster, limit));
  if (flags.once || ::isatty(STDOUT_FILENO) == 0) return context.Write(TopText(*cluster, limit));
  for (;; cluster = FetchClusterLoad(context)) {
    // Clears the screen. Line wrapping is off only within the write, so a signal needs no cleanup.
    CAIRN_RETURN_IF_ERROR(context.Write("\x1b[H\x1b[J\x1b[?7l" + TopScreen(cluster, limit) + "\x1b[?7h"));
    std::this_thread::sleep_for(flags.interval);
  }
}

}  // namespace

constexpr CliCommand kTopCommand = {kTopUsage, WithFlags<TopFlags, RunTop>};

}  // namespace cairn::ctl
