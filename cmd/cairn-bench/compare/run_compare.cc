// cairn-bench compare: measures cairn and etcd.

#include <fmt/format.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <cmath>
#include <csignal>
#include <cstdio>
#include <cstdlib>
#include <filesystem>
#include <string>
#include <string_view>
#include <system_error>
#include <vector>

#include "cmd/cairn-bench/compare/compare_report.h"
#include "cmd/cairn-bench/compare/runner.h"
#include "cmd/cairn-bench/report/html_report.h"
#include "cmd/cairn-bench/report/json_report.h"
#include "cmd/cairn-bench/subcommands.h"
#include "jepsen/cluster/interrupt.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

void OnSignal(int /*signal*/) { jepsen::interrupted = true; }

// Both servers read ETCD_* variables, and must not inherit the caller's.
void DropServerVariables() {
  std::vector<std::string> names;
  for (char** variable = environ; *variable != nullptr; ++variable) {
    const std::string_view text(*variable);
    if (text.starts_with("ETCD_")) names.emplace_back(text.substr(0, text.find('=')));
  }
  for (const std::string& name : names)
    unsetenv(name.c_str());  // NOLINT(concurrency-mt-unsafe): no threads yet.
}

// The cairnd next to this executable.
std::string DefaultCairndPath() {
  std::error_code error;
  return (std::filesystem::read_symlink("/proc/self/exe", error).parent_path() / "cairnd").string();
}

// Two rounds, so that there is a spread; about a minute.
void MakeQuick(CompareOptions& options) {
  options.rounds = 2;
  options.duration = std::chrono::milliseconds(800);
  options.warm_up = std::chrono::milliseconds(200);
  options.put_duration_factor = 1;
  options.pipeline_duration_factor = 1;
  options.kubernetes_rounds = 0;
  options.node_lease_seconds = 0;
  options.low_rate_rounds = 0;
  options.secure_rounds = 0;
  options.neighbor_rounds = 0;
  options.expiring_leases = 0;
  options.key_space = 10'000;
  options.session_turns = 0;
  options.many_keys = 0;
  options.most_keys = 0;
  options.failovers = 0;
}

// --quick first: options take effect in the order in which they are declared, so the others override it.
void AddSizeFlags(CLI::App& app, CompareOptions& options) {
  app.add_flag_callback(
      "--quick", [&options] { MakeQuick(options); },
      "about a minute instead of 40: figures are rough, and some are left out");
  app.add_option("--rounds", options.rounds, "how often the short loads are measured (default: 3, quick: 2)")
      ->check(CLI::Range(0, 100));
  app.add_option_function<double>(
         "--duration",
         [&options](double seconds) {
           options.duration = std::chrono::milliseconds(std::llround(seconds * 1000));
         },
         "seconds of each load (default: 5, and up to 12 times that for some; quick: 0.8)")
      ->check(CLI::Range(0.4, 3600.0));  // The slowest load has five puts a second.
}

void AddTrialFlags(CLI::App& app, CompareOptions& options) {
  const CLI::Range keys(std::int64_t{0}, std::int64_t{1'000'000'000});
  app.add_option(
         "--many-keys", options.many_keys,
         "number of keys for memory, a restart and puts during background maintenance (default: 1,000,000, "
         "quick: 0, left out)")
      ->check(keys);
  app.add_option(
         "--most-keys", options.most_keys,
         "number of keys in the grown store, 1.5 KB of disk each (default: 10,000,000, quick: 0, left out)")
      ->check(keys);
  app.add_option("--kubernetes-rounds", options.kubernetes_rounds,
                 "how often the Kubernetes mix is measured (default: 3, quick: 0, left out)")
      ->check(CLI::Range(0, 100));
  app.add_option(
         "--node-lease-seconds", options.node_lease_seconds,
         "how long the highest rate of node Lease renewals must hold (default: 60, quick: 0, left out)")
      ->check(CLI::Range(0, 3600));
  app.add_option("--kubernetes-nodes", options.kubernetes_nodes, "number of those nodes (default: 130,000)")
      ->check(CLI::Range(100, 10'000'000));
  app.add_option("--secure-rounds", options.secure_rounds,
                 "how often puts with TLS and auth and puts without take turns (default: 5, quick: 0)")
      ->check(CLI::Range(0, 100));
  app.add_option("--low-rate-rounds", options.low_rate_rounds,
                 "how often 200 puts a second over TLS are measured (default: 5, quick: 0)")
      ->check(CLI::Range(0, 100));
  app.add_option("--neighbor-rounds", options.neighbor_rounds,
                 "how often a quiet client is measured beside each flood (default: 1, quick: 0)")
      ->check(CLI::Range(0, 100));
  app.add_option("--expiring-leases", options.expiring_leases,
                 "number of leases that expire in one second (default: 100,000, quick: 0)")
      ->check(CLI::Range(0, 10'000'000));
  app.add_option("--session-turns", options.session_turns,
                 "how often puts in sessions and puts without take turns (default: 30, quick: 0, left out)")
      ->check(CLI::Range(0, 10'000));
  app.add_option("--failovers", options.failovers,
                 "how often the leader is killed, and frozen (default: 100, quick: 0)")
      ->check(CLI::Range(0, 10'000));
}

void AddLongTrialFlags(CLI::App& app, CompareOptions& options) {
  app.add_option("--sustained-lease-seconds", options.sustained_lease_seconds,
                 "how long every node renews its Lease, with two compactions (default: 0, left out)")
      ->check(CLI::Range(0, 86'400));
  app.add_option("--sustained-put-seconds", options.sustained_put_seconds,
                 "how long puts run at their highest rate, with compactions (default: 0, left out)")
      ->check(CLI::Range(0, 86'400));
  app.add_option("--large-store-mb", options.large_store_mb,
                 "live data of one member whose memory and disk are measured (default: 0, left out)")
      ->check(CLI::Range(0, 100'000));
  app.add_option("--etcdctl", options.etcdctl, "the path of etcdctl, to measure with etcd's Go client, too")
      ->check(CLI::ExistingFile);
}

absl::Status CheckPrograms(const CompareOptions& options) {
  if (access(options.cairn.c_str(), X_OK) != 0) {
    return absl::NotFoundError(fmt::format("{} cannot be run; --cairn names another cairnd", options.cairn));
  }
  if (access(options.etcd.c_str(), X_OK) != 0) {
    return absl::NotFoundError(fmt::format(
        "{} cannot be run; install Debian's etcd-server, or name another etcd with --etcd", options.etcd));
  }
  return absl::OkStatus();
}

absl::Status CompareAndReport(const CompareOptions& options, const std::string& html, bool json) {
  CAIRN_RETURN_IF_ERROR(CheckPrograms(options));
  CAIRN_ASSIGN_OR_RETURN(const BenchComparison comparison, Compare(options));
  const nlohmann::ordered_json data = CompareData(comparison);
  const std::string text = CompareText(data);
  fmt::print("{}", json ? JsonLine(data) : text);
  if (html.empty()) return comparison.rounds_status;
  CAIRN_RETURN_IF_ERROR(WritePage(html, data, text));
  if (!json) fmt::print("\nThe curves are in {}\n", html);
  return comparison.rounds_status;
}

}  // namespace

int RunCompare(int argc, char** argv) {
  CompareOptions options{.cairn = DefaultCairndPath()};
  std::string html = "cairn-bench.html";
  bool json = false;
  CLI::App app(
      "Starts cairn and etcd in turn on this machine, puts the same loads on each, and compares the results.",
      "cairn-bench compare");
  AddSizeFlags(app, options);
  AddTrialFlags(app, options);
  AddLongTrialFlags(app, options);
  app.add_option_function<int>(
         "--sync-delay", [&options](int millis) { options.sync_delay = std::chrono::milliseconds(millis); },
         "milliseconds that every sync of every server takes longer: a slow disk")
      ->check(CLI::Range(0, 100));
  app.add_flag("--secure", options.secure,
               "cairn and etcd use mutual TLS and authentication; loads run as a non-root user");
  app.add_option("--data", options.data, "a folder on the disk that the servers are to use")
      ->take_last()  // Lets a user override a wrapper script's value.
      ->capture_default_str();
  app.add_option("--cairn", options.cairn, "the path of cairnd")->capture_default_str();
  app.add_option("--etcd", options.etcd, "the path of etcd")->capture_default_str();
  app.add_flag("--json", json, "print the report's data as one line of JSON");
  app.add_option("--html", html, "the page to write; an empty name: none")
      ->take_last()
      ->capture_default_str();
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kOk : kUsage;
  }

  DropServerVariables();
  signal(SIGINT, OnSignal);
  signal(SIGTERM, OnSignal);
  if (signal(SIGHUP, OnSignal) == SIG_IGN) signal(SIGHUP, SIG_IGN);  // Respects nohup.
  const absl::Status status = CompareAndReport(options, html, json);
  if (status.ok()) return kOk;
  fmt::print(stderr, "Error: {}\n", MessageOf(status));
  return kFailed;
}

}  // namespace cairn::bench
