// cairn-torture run: tortures a cluster, and says whether every answer was right.

#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <map>
#include <string>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/workload/workload.h"

namespace cairn::torture {
namespace {

constexpr char kIntroduction[] =
    "Starts a cluster on this machine, puts load on it, breaks it until the time is up, makes it whole "
    "again, and says\n"
    "whether every response was right: PASS (exit code 0), FAIL, or VOID when too little was done to say "
    "anything (both 1).\n"
    "What was seen is in a folder; its report.html shows it.";

std::string Tables() {
  std::string text = "Faults (--nemesis):\n";
  for (const jepsen::NemesisKind& kind : jepsen::NemesisKinds()) {
    text += fmt::format("  {:<18} {}\n", kind.name, kind.summary);
  }
  text += "\nWorkloads (--workload):\n";
  for (const jepsen::WorkloadKind& kind : jepsen::WorkloadKinds()) {
    text += fmt::format("  {:<18} {}\n", kind.name, kind.summary);
  }
  return text +
         "\nExamples:\n"
         "  cairn-torture run --time 10m --nemesis all --workload mixed\n"
         "  cairn-torture run --nemesis kill,partition --nodes 5 --seed 7\n"
         "  cairn-torture run --target etcd --nemesis pause\n";
}

}  // namespace

int Run(int argc, char** argv) {
  jepsen::RunOptions options;
  options.nemeses = {"all"};
  options.workloads = {"mixed"};
  std::int64_t seconds = options.time.count();

  CLI::App app(kIntroduction, "cairn-torture run");
  app.footer(Tables());
  app.add_option("--time", seconds, "how long to inject faults: 90s, 10m, 2h")
      ->transform(
          CLI::AsNumberWithUnit(std::map<std::string, std::int64_t>{{"s", 1}, {"m", 60}, {"h", 3600}}))
      ->check(CLI::Range(std::int64_t{1}, std::int64_t{30 * 86400}))
      ->default_str("60s");
  app.add_option("--nemesis", options.nemeses,
                 "which faults, separated by commas: all, none, or names from below")
      ->delimiter(',')
      ->capture_default_str();
  app.add_option("--workload", options.workloads,
                 "what the clients do, separated by commas: mixed (all of it), or names from below")
      ->delimiter(',')
      ->capture_default_str();
  app.add_option("--clients", options.clients, "for each node and workload")
      ->check(CLI::Range(1, 100))
      ->capture_default_str();
  app.add_option("--min-rate", options.min_rate,
                 "operations a second that have to succeed; with fewer the run is void (default: 20; of "
                 "locks alone 2, of members 5)")
      ->check(CLI::NonNegativeNumber);
  app.add_option(
         "--endpoints", options.endpoints,
         "a cluster that runs already, instead of one of our own; only what clients can do is done to it")
      ->delimiter(',');
  app.add_flag("--namespaces", options.namespaces,
               "a network namespace for each node instead of proxies between them, where we are root");
  AddServerFlags(app, options);
  app.get_option("--secure")->excludes("--endpoints");
  return ParseAndRun(app, argc, argv, options, [&] { options.time = std::chrono::seconds(seconds); });
}

}  // namespace cairn::torture
