#include "cmd/cairn-bench/compare/compare_report.h"

#include <fmt/format.h>

#include <algorithm>
#include <vector>

#include "cmd/cairn-bench/compare/doubts.h"
#include "cmd/cairn-bench/compare/goals.h"
#include "cmd/cairn-bench/compare/rounds.h"
#include "cmd/cairn-bench/report/page_data.h"

namespace cairn::bench {
namespace {

using Json = nlohmann::ordered_json;

constexpr std::array kLoads = {Load::kPut,
                               Load::kPutAlone,
                               Load::kPutPaced,
                               Load::kPipeline,
                               Load::kTxn,
                               Load::kPutLikeTxn,
                               Load::kGet,
                               Load::kGetSerializable,
                               Load::kRange,
                               Load::kWatchMany,
                               Load::kWatchOften,
                               Load::kFillMany,
                               Load::kPutCalm,
                               Load::kPutBesideChores,
                               Load::kPutSmall,
                               Load::kPutGrown,
                               Load::kKubernetes,
                               Load::kPutInSession,
                               Load::kPutWithoutSession};

std::string Shown(double value, Figure figure) {
  switch (figure) {
    case Figure::kRate:
      return fmt::format("{:.0f}/s", value);
    case Figure::kP50:
    case Figure::kP99:
    case Figure::kP999:
      return fmt::format("{:.2f} ms", value);
    case Figure::kServerCpu:
      return fmt::format("{:.1f} µs", value);
    case Figure::kMemory:
      break;
  }
  return fmt::format("{:.0f} MB", value);
}

std::string Rounded(double value) { return fmt::format("{:.{}f}", value, value < 100 ? 2 : 0); }

// Returns the round with the median rate. Per-metric medians would mix values of different rounds.
const Measurement& Typical(const std::vector<Measurement>& measurements) {
  std::vector<const Measurement*> sorted;
  for (const Measurement& measurement : measurements) sorted.push_back(&measurement);
  std::ranges::sort(sorted, {}, &Measurement::PerSecond);
  return *sorted[sorted.size() / 2];
}

std::vector<NamedRun> RunsOf(const Comparison& comparison, Load load) {
  std::vector<NamedRun> runs;
  for (const Contender contender : {Contender::kCairn, Contender::kEtcd, Contender::kEcho,
                                    Contender::kCairnAlone, Contender::kEtcdAlone}) {
    const auto found = comparison.measurements.find({contender, load});
    if (found == comparison.measurements.end()) continue;
    runs.push_back({.name = std::string(NameOf(contender)), .measurement = &Typical(found->second)});
  }
  return runs;
}

std::string LoadText(const Comparison& comparison, Load load) {
  const std::vector<NamedRun> runs = RunsOf(comparison, load);
  if (runs.empty()) return {};
  std::string text = fmt::format("{}\n", NameOf(load));
  for (const NamedRun& run : runs) {
    const auto value = [&run](Figure figure) { return Shown(ValueOf(*run.measurement, figure), figure); };
    text += fmt::format("  {:<20} {:>10}   p50 {:>10}   p99 {:>10}   server CPU {:>9}\n", run.name,
                        value(Figure::kRate), value(Figure::kP50), value(Figure::kP99),
                        value(Figure::kServerCpu));
  }
  return text + "\n";
}

std::string Headline(const std::vector<Standing>& standings) {
  if (standings.empty()) return "Nothing could be compared";
  const auto reached = std::ranges::count(standings, true, &Standing::reached);
  std::string goals = fmt::format("{} of {} goals are reached", reached, standings.size());
  const Standing& puts = standings.front();
  if (puts.goal != &Goals().front()) return goals;
  return fmt::format("cairn writes {:.2f} times as much as etcd; {}", puts.ratio.median, goals);
}

Json StandingData(const Standing& standing) {
  const Goal& goal = *standing.goal;
  const Rounds& ratio = standing.ratio;
  const char* const sign = goal.aim < goal.least ? "≤" : "≥";
  return {{"name", goal.json_name.empty() ? goal.name : goal.json_name},
          {"label", goal.name},
          {"ours", Shown(standing.ours, goal.figure)},
          {"theirs", goal.theirs ? Shown(standing.theirs, goal.figure) : "–"},
          {"ratio", ratio.median},
          {"ratio_text", Rounded(ratio.median)},
          {"range", fmt::format("{} – {}", Rounded(ratio.lowest), Rounded(ratio.highest))},
          {"least", goal.least},
          {"least_text", fmt::format("{} {}", sign, goal.least)},
          {"aim", goal.aim},
          {"aim_text", fmt::format("{} {}", sign, goal.aim)},
          {"reached", standing.reached}};
}

}  // namespace

std::string CompareText(const Comparison& comparison) {
  std::string text;
  for (const Load load : kLoads) text += LoadText(comparison, load);
  text += fmt::format("etcd version: {}\n\n", comparison.etcd_version);
  text += fmt::format("{:<38} {:>10} {:>10} {:>7}  {:<16} {:>8} {:>6}\n", "", "cairn", "baseline", "ratio",
                      "rounds", "at least", "aim");
  for (const Standing& standing : Judge(comparison)) {
    const Goal& goal = *standing.goal;
    text += fmt::format(
        "{:<38} {:>10} {:>10} {:>7}  {:<16} {:>8} {:>6}  {}\n", goal.name, Shown(standing.ours, goal.figure),
        goal.theirs ? Shown(standing.theirs, goal.figure) : "", Rounded(standing.ratio.median),
        fmt::format("{} to {}", Rounded(standing.ratio.lowest), Rounded(standing.ratio.highest)), goal.least,
        goal.aim, standing.reached ? "reached" : "missed");
  }
  for (const std::string& doubt : DoubtsAbout(comparison)) text += fmt::format("\nWarning: {}.\n", doubt);
  return text;
}

Json CompareData(const Comparison& comparison) {
  const std::vector<Standing> standings = Judge(comparison);
  Json goals = Json::array();
  for (const Standing& standing : standings) goals.push_back(StandingData(standing));
  Json loads = Json::array();
  for (const Load load : kLoads) {
    const std::vector<NamedRun> runs = RunsOf(comparison, load);
    if (!runs.empty()) loads.push_back(LoadData(std::string(NameOf(load)), runs));
  }
  return {
      {"headline", Headline(standings)},
      {"ran",
       "The same client, machine and disk for all, one after the other in several rounds; every write is "
       "durable before it is acknowledged. “echo” responds at once and stores nothing: the ceiling of any "
       "server with such an interface. etcd version: " +
           comparison.etcd_version + "."},
      {"etcd_version", comparison.etcd_version},
      {"secure", comparison.secure},
      {"warnings", DoubtsAbout(comparison)},
      {"goals", goals},
      {"loads", loads}};
}

}  // namespace cairn::bench
