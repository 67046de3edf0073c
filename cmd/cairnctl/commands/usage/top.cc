#include <fmt/format.h>
#include <sys/ioctl.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <chrono>
#include <cstddef>
#include <nlohmann/json.hpp>
#include <string>
#include <thread>

#include "cairn/diagnosis.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/diagnose/collect_reports.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/feature/diagnosis/checks/reports.h"
#include "kv/model/text.h"
#include "kv/telemetry/usage/load_meter.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

// The name comes last, so that its width does not matter.
constexpr std::string_view kTopColumns = "{:>9} {:>8} {:>8} {:>8} {:>8} {:>9}  {}\n";

struct TopList {
  const char* heading;
  const char* field;
  const kv::usage::LoadRows& rows;
};

std::array<TopList, 4> TopLists(const v1::LoadReport& load) {
  return {{{"USER", "users", load.users()},
           {"CLIENT", "clients", load.clients()},
           {"CONNECTION", "connections", load.connections()},
           {"PREFIX", "prefixes", load.prefixes()}}};
}

// Empty if the member has reported its load.
std::string WhyNoLoad(const v1::MemberReport& member) {
  if (member.details().has_load()) return "";
  if (member.has_status() || (member.has_version() && member.error().empty()))
    return "it is no member of cairn";
  return member.error().empty() ? "no response" : member.error();
}

std::string TopHeading(std::string_view name) {
  return fmt::format(kTopColumns, "REQ/S", "REJECT/S", "IN/S", "OUT/S", "WAIT MS", "WATCH LAG", name);
}

std::string TopLine(const v1::LoadRow& row, std::string_view name) {
  const auto decimal = [](double value) { return fmt::format("{:.1f}", value); };
  const auto bytes = [](double value) { return HumanBytes(static_cast<std::uint64_t>(value)); };
  return fmt::format(kTopColumns, decimal(row.requests()), decimal(row.rejected()),
                     bytes(row.received_bytes()), bytes(row.sent_bytes()),
                     decimal(1000 * kv::usage::MeanWaitSeconds(row)), row.watch_lag(),
                     kv::EscapeUnprintable(name.empty() ? "(none)" : name));
}

nlohmann::ordered_json TopObject(const v1::LoadRow& row, std::string_view name) {
  return {{"name", kv::EscapeInvalidUtf8(name)},       {"requests_per_second", row.requests()},
          {"rejected_per_second", row.rejected()},     {"received_bytes_per_second", row.received_bytes()},
          {"sent_bytes_per_second", row.sent_bytes()}, {"mean_wait_seconds", kv::usage::MeanWaitSeconds(row)},
          {"watch_lag_revisions", row.watch_lag()}};
}

// Each lists up to `limit` users, clients, connections and prefixes, and the members that reported no load.
std::string TopText(const v1::DiagnoseResponse& cluster, int limit) {
  std::string text = TopHeading("MEMBER");
  std::string missing;
  for (const v1::MemberReport& member : cluster.members()) {
    const std::string name = kv::diagnosis::DisplayName(member);
    if (const std::string why = WhyNoLoad(member); why.empty()) {
      text += TopLine(member.details().load().total(), name);
    } else {
      missing += kv::EscapeUnprintable(fmt::format("Without {}: {}", name, why)) + "\n";
    }
  }
  text += TopLine(cluster.load().total(), "(total)") + missing;
  for (const TopList& list : TopLists(cluster.load())) {
    text += "\n" + TopHeading(list.heading);
    for (int i = 0; i < std::min(limit, list.rows.size()); ++i)
      text += TopLine(list.rows[i], list.rows[i].name());
  }
  return text;
}

std::string TopJson(const v1::DiagnoseResponse& cluster, int limit) {
  using nlohmann::ordered_json;
  ordered_json json = {{"total", TopObject(cluster.load().total(), "")},
                       {"members", ordered_json::array()},
                       {"missing", ordered_json::array()}};
  json["total"].erase("name");
  for (const v1::MemberReport& member : cluster.members()) {
    const std::string name = kv::diagnosis::DisplayName(member);
    if (const std::string why = WhyNoLoad(member); why.empty()) {
      json["members"].push_back(TopObject(member.details().load().total(), name));
    } else {
      json["missing"].push_back(
          {{"name", kv::EscapeInvalidUtf8(name)}, {"error", kv::EscapeInvalidUtf8(why)}});
    }
  }
  for (const TopList& list : TopLists(cluster.load())) {
    ordered_json& rows = json[list.field] = ordered_json::array();
    for (int i = 0; i < std::min(limit, list.rows.size()); ++i)
      rows.push_back(TopObject(list.rows[i], list.rows[i].name()));
  }
  return DumpJson(json, {.ascii = true}) + "\n";
}

constexpr Usage kTopUsage = {
    .path = "top",
    .arguments = "",
    .summary = "Shows the users, clients and key prefixes that load the cluster",
    .details =
        "Shows requests, bytes, waiting time and watch lag of the last five to ten seconds, the heaviest "
        "first.\n"
        "One endpoint is enough. In a terminal it refreshes until Ctrl-C; otherwise, and with -w json, it\n"
        "prints once. With authentication, needs root or the right on-call.",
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
