#include <fmt/format.h>

#include <CLI/CLI.hpp>
#include <algorithm>
#include <map>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "cmd/cairn-torture/run_flags.h"
#include "cmd/cairn-torture/verbs.h"
#include "jepsen/nemesis/nemesis.h"
#include "jepsen/run/migration.h"
#include "jepsen/workload/workload.h"
#include "raft/base/join_text.h"

namespace cairn::torture {
namespace {

// cairn-torture run: injects faults into a cluster under load and checks the history.

constexpr char kIntroduction[] =
    "Starts a cluster on this machine, injects faults under load, heals it and checks\nthe history: PASS "
    "(exit code 0), FAIL, or VOID when too few operations succeeded (both 1).\n"
    "The history, the logs and report.html are written to --out.\n\n"
    "After --, a command takes the place of the load, and the run fails if it does. It finds the\n"
    "cluster in ETCDCTL_ENDPOINTS. The faults go on until it exits; with --time, it gets SIGTERM then.";

std::string Tables() {
  std::string text = "Faults (--nemesis):\n";
  std::string_view group;
  for (const jepsen::NemesisKind& kind : jepsen::NemesisKinds()) {
    if (std::exchange(group, kind.group) != kind.group) text += fmt::format(" {}\n", group);
    text += fmt::format("  {:<19} {}\n", kind.name, kind.summary);
  }
  text += "\nWorkloads (--workload):\n";
  for (const jepsen::WorkloadKind& kind : jepsen::WorkloadKinds()) {
    text += fmt::format("  {:<19} {}\n", kind.name, kind.summary);
  }
  return text +
         "\nExamples:\n"
         "  cairn-torture run --time 10m --nemesis all --workload mixed\n"
         "  cairn-torture run --nemesis kill,partition --nodes 5 --seed 7\n"
         "  cairn-torture run --target etcd --nemesis pause\n"
         "  cairn-torture run --time 60s -- python3 my_program.py\n";
}

void AddCredentialFlags(CLI::App& app, jepsen::RunOptions& options) {
  app.add_option("--cacert", options.tls.ca_file, "CA bundle that verifies the servers")
      ->needs("--endpoints");
  app.add_option("--cert", options.tls.cert_file, "client certificate")->needs("--endpoints");
  app.add_option("--key", options.tls.key_file, "private key of the client certificate")
      ->needs("--endpoints");
  const auto set_user = [&options](const std::string& text) {
    const std::size_t colon = text.find(':');
    if (colon == 0 || colon == std::string::npos)
      throw CLI::ValidationError("--user", "expected NAME:PASSWORD");
    options.user = text.substr(0, colon);
    options.password = text.substr(colon + 1);
  };
  app.add_option_function<std::string>("--user", set_user, "NAME:PASSWORD of a user with the root role")
      ->needs("--endpoints");
}

void AddLinkFlags(CLI::App& app, jepsen::RunOptions& options) {
  app.add_flag_callback(
      "--namespaces", [&options] { options.namespaces = true; },
      "a network namespace for each node (needs root; the default with thin-links or --line)");
  app.add_flag_callback(
         "--proxies", [&options] { options.namespaces = false; }, "TCP proxies between the nodes instead")
      ->excludes("--namespaces");
  const auto set_line = [&options](const std::string& text) {
    const absl::StatusOr<jepsen::LinkRules> rules = jepsen::ParseLinkRules(text);
    if (!rules.ok()) throw CLI::ValidationError("--line", std::string(rules.status().message()));
    options.line = *rules;
  };
  app.add_option_function<std::string>(
         "--line", set_line,
         "each node's access line for the whole run, with the rate in bytes a second: "
         "delay_ms=20,rate=625000,queue_ms=100,loss=0.001")
      ->excludes("--endpoints");
}

}  // namespace

int Run(int argc, char** argv) {
  jepsen::RunOptions options;
  options.nemeses = {"all"};
  options.workloads = {"mixed"};
  std::int64_t seconds = options.time.count();

  // CLI11 would add the words after `--` to a list of faults or workloads.
  const std::span arguments(argv, static_cast<std::size_t>(argc));
  const auto dashes = std::ranges::find(arguments, std::string_view("--"));
  if (dashes != arguments.end()) {
    options.user_command.assign(dashes + 1, arguments.end());
    if (options.user_command.empty())
      return PrintError(absl::InvalidArgumentError("a command must follow --"));
    argc = static_cast<int>(dashes - arguments.begin());
  }

  CLI::App app(kIntroduction, "cairn-torture run");
  app.footer(Tables());
  app.add_option("--time", seconds, "how long to inject faults: 90s, 10m, 2h")
      ->transform(
          CLI::AsNumberWithUnit(std::map<std::string, std::int64_t>{{"s", 1}, {"m", 60}, {"h", 3600}}))
      ->check(CLI::Range(std::int64_t{1}, std::int64_t{30 * 86400}))
      ->default_str("60s");
  app.add_option("--nemesis", options.nemeses,
                 "which faults, separated by commas: all, none, names from below, or their first words")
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
                 "locks alone 2, of members or auth 5)")
      ->check(CLI::NonNegativeNumber);
  app.add_option("--max-rate", options.max_rate, "limit each workload to about this many operations a second")
      ->check(CLI::Range(10, 1'000'000));
  app.add_flag("--fixed-sizes", options.fixed_sizes,
               "default file and cache sizes, instead of small ones drawn from the seed");
  app.add_option("--endpoints", options.endpoints,
                 "use an external cluster; the only fault is then leadership transfer")
      ->delimiter(',');
  AddLinkFlags(app, options);
  app.add_option("--upgrade-to", options.upgrade_to,
                 "the program that the upgrade fault puts in place of --server")
      ->check(CLI::ExistingFile)
      ->excludes("--endpoints");
  app.add_flag("--self-managed", options.self_managed,
               "self-managed membership; adds the degraded and lasting faults to all")
      ->excludes("--endpoints");
  app.add_flag("--archive", options.archive,
               "write an archive, and compare restores from it with the cluster's states")
      ->excludes("--endpoints");
  app.add_option("--restores", options.restores, "how many revisions to restore")
      ->check(CLI::Range(2, 200))
      ->needs("--archive")
      ->capture_default_str();
  app.add_option("--cairnctl", options.cairnctl,
                 "the program that saves and restores snapshots (default: cairnctl beside this one)")
      ->check(CLI::ExistingFile);
  AddCredentialFlags(app, options);
  AddServerFlags(app, options);
  app.get_option("--secure")->excludes("--endpoints");
  return ParseAndRun(app, argc, argv, options, [&] {
    options.time = std::chrono::seconds(seconds);
    if (options.user_command.empty()) return;
    options.fixed_sizes = true;  // The drawn ones suit only the small values of the workloads.
    if (app.count("--time") == 0) options.time = jepsen::kNoTimeLimit;
    if (app.count("--workload") == 0) options.workloads.clear();
  });
}

// cairn-torture failover: measures write unavailability after a leader failure.

int Failover(int argc, char** argv) {
  jepsen::RunOptions options = OptionsWithoutNemesis();
  jepsen::FailoverOptions& failover = options.failover.emplace();
  std::string signal = "KILL";
  bool cut_off = false;
  double max_median_ms = 0;
  double max_ms = 0;

  CLI::App app(
      "Kills the leader of a cluster again and again, under load, and measures the time from the signal to\n"
      "the first acknowledgement of a write that began after it. Everything is checked as in a run.",
      "cairn-torture failover");
  AddServerFlags(app, options);
  app.add_option("--kills", failover.times, "how many times")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  app.add_option("--signal", signal, "KILL, or STOP (and CONT afterwards)")
      ->check(CLI::IsMember({"KILL", "STOP"}))
      ->capture_default_str();
  app.add_flag("--cut-off", cut_off, "partition the leader instead of signalling it")->excludes("--signal");
  app.add_option("--max-median-ms", max_median_ms, "fail if the median is longer (default: no limit)")
      ->check(CLI::PositiveNumber);
  app.add_option("--max-ms", max_ms, "fail if any failover takes longer (default: no limit)")
      ->check(CLI::PositiveNumber);
  return ParseAndRun(app, argc, argv, options, [&] {
    if (signal == "STOP") failover.fault = jepsen::LeaderFault::kPause;
    if (cut_off) failover.fault = jepsen::LeaderFault::kIsolate;
    if (max_median_ms > 0) failover.max_median_ms = max_median_ms;
    if (max_ms > 0) failover.max_ms = max_ms;
  });
}

// cairn-torture kills: kills members repeatedly and checks that no acknowledged write is lost.

int Kills(int argc, char** argv) {
  jepsen::RunOptions options = OptionsWithoutNemesis();
  jepsen::KillOptions& kills = options.kills.emplace();

  CLI::App app(
      "Kills the nodes of a cluster in turn, under load, as fast as they come back, so many times.\n"
      "Everything is checked as in a run.",
      "cairn-torture kills");
  AddServerFlags(app, options);
  app.add_option("--kills", kills.times, "how many times")
      ->check(CLI::Range(1, 100000))
      ->capture_default_str();
  app.add_flag("--all-at-once", kills.all_at_once, "all nodes each time");
  return ParseAndRun(app, argc, argv, options);
}

namespace {

// cairn-torture migrate: replaces etcd with cairn under load, with faults at chosen steps.

std::string StepsAndFaults() {
  std::vector<std::string_view> faults;
  for (const jepsen::StepFaultKind& kind : jepsen::kStepFaultKinds) faults.push_back(kind.name);
  return fmt::format("Steps of live: {}\nSteps of swap: {}\nFaults: {}", JoinText(jepsen::kLiveSteps, ", "),
                     JoinText(jepsen::kSwapSteps, ", "), JoinText(faults, ", "));
}

}  // namespace

int Migrate(int argc, char** argv) {
  jepsen::RunOptions options = OptionsWithoutNemesis();
  jepsen::MigrationOptions& migration = options.migration.emplace();
  options.max_rate = 100;
  options.min_rate = 0;  // Much of the run is downtime. The scenario itself waits for successful operations.
  std::vector<std::string> workloads = {"lease", "lock"};

  CLI::App app(
      "Replaces an etcd cluster with cairn under load, and injects faults at chosen steps.\n"
      "One history spans both, and is checked as in a run.",
      "cairn-torture migrate");
  AddServerFlags(app, options);
  for (const char* flag : {"--target", "--secure"}) app.remove_option(app.get_option(flag));
  app.add_option("--way", migration.way,
                 "live: follow etcd and cut over; swap: start on etcd's data directories")
      ->check(CLI::IsMember({"live", "swap"}))
      ->capture_default_str();
  app.add_option("--etcd", migration.etcd, "etcd's program")->check(CLI::ExistingFile)->capture_default_str();
  app.add_option("--at", migration.faults, "inject FAULT when STEP begins; may be repeated")
      ->type_name("STEP FAULT");
  app.add_flag("--diverged", migration.diverged,
               "give one of etcd's members a wrong value, which cairn must not take");
  app.add_option("--workload", workloads, "workloads besides register and watch, separated by commas")
      ->delimiter(',')
      ->capture_default_str();
  app.add_option("--max-rate", options.max_rate, "operations a second of each workload (default: 100)")
      ->check(CLI::Range(10, 1'000'000));
  app.footer(StepsAndFaults());
  return ParseAndRun(app, argc, argv, options, [&] {
    options.workloads.insert(options.workloads.end(), workloads.begin(), workloads.end());
  });
}

}  // namespace cairn::torture
