// cairn-sim: simulates whole clusters in one thread, from one seed (docs/internals/simulator.md).

#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <sys/resource.h>
#include <sys/wait.h>
#include <unistd.h>

#include <CLI/CLI.hpp>
#include <chrono>
#include <cstdio>
#include <filesystem>
#include <fstream>
#include <map>
#include <optional>
#include <random>
#include <set>
#include <sstream>
#include <string>

#include "raft/base/join_text.h"
#include "raft/base/probe.h"
#include "tests/sim/scenario.h"
#include "tests/source_root.h"

namespace cairn::sim {
namespace {

using std::chrono::steady_clock;

// Of the processes that have ended: what a core has done, whatever else the machine had to do.
double ProcessorSeconds() {
  rusage usage{};
  ::getrusage(RUSAGE_CHILDREN, &usage);
  const auto seconds = [](const timeval& time) {
    return static_cast<double>(time.tv_sec) + static_cast<double>(time.tv_usec) / 1e6;
  };
  return seconds(usage.ru_utime) + seconds(usage.ru_stime);
}

constexpr SimClock::Micros kMinute = 60'000'000;
constexpr std::chrono::seconds kShrinkFor{120};

struct Options {
  std::optional<std::uint64_t> seed;
  std::uint64_t seeds = 1;
  double minutes = 10;
  double hours = 0;
  std::uint64_t members = 3;
  std::vector<std::uint64_t> without;
  std::string trace;
  bool shrink = true;
  bool self_managed = false;
  bool slow = false;
};

using Probes = std::map<std::string, std::uint64_t>;

enum class Output : std::uint8_t { kShown, kHidden };

std::string ReadAll(int descriptor) {
  std::string text;
  char buffer[4096];
  for (ssize_t count = 0; (count = ::read(descriptor, buffer, sizeof(buffer))) > 0;) {
    text.append(buffer, static_cast<std::size_t>(count));
  }
  return text;
}

// A simulated minute takes a fraction of a second of a core, which a busy machine may not give for long.
void StartWatchdog(const Scenario& scenario) {
  const auto seconds = static_cast<unsigned>(30 + scenario.duration / kMinute * 5);
  const rlimit processor{.rlim_cur = seconds, .rlim_max = seconds};
  ::setrlimit(RLIMIT_CPU, &processor);
  ::alarm(60 * seconds);
}

[[noreturn]] void PlayInChild(const Scenario& scenario, Output output, int report) {
  if (output == Output::kHidden && std::freopen("/dev/null", "w", stderr) == nullptr) ::_exit(2);
  StartWatchdog(scenario);
  const ScenarioResult played = RunScenario(scenario);
  if (!played.has_quorum) fmt::print(stderr, "seed {} ends early: wipes took the quorum\n", scenario.seed);
  std::string text =
      fmt::format("{} {} {} {}\n", played.hash, played.duration, played.requests, played.faults);
  for (const Probe::Count& probe : Probe::All()) text += fmt::format("{} {}\n", probe.name, probe.hits);
  const bool written = ::write(report, text.data(), text.size()) == static_cast<ssize_t>(text.size());
  ::_exit(written ? 0 : 2);
}

// In a process of its own, since a broken rule ends it. Nothing: a rule was broken.
std::optional<ScenarioResult> RunInChild(const Scenario& scenario, Output output, Probes& probes) {
  int ends[2];
  if (::pipe(ends) != 0) return std::nullopt;
  std::fflush(nullptr);
  const pid_t child = ::fork();
  if (child == 0) PlayInChild(scenario, output, ends[1]);
  ::close(ends[1]);
  std::istringstream report(ReadAll(ends[0]));
  ::close(ends[0]);
  int status = 0;
  const bool ended = ::waitpid(child, &status, 0) == child;
  if (ended && output == Output::kShown && WIFSIGNALED(status)) {
    fmt::print(stderr, "ended by signal {}\n", WTERMSIG(status));
  }
  if (!ended || !WIFEXITED(status) || WEXITSTATUS(status) != 0) return std::nullopt;
  ScenarioResult played;
  report >> played.hash >> played.duration >> played.requests >> played.faults;
  std::string name;
  for (std::uint64_t hits = 0; report >> name >> hits;) probes[name] += hits;
  return played;
}

std::string CommandFor(const Scenario& scenario) {
  std::string command = fmt::format("./dev sim --seed {} --minutes {}", scenario.seed,
                                    static_cast<double>(scenario.duration) / kMinute);
  if (scenario.members != 3) command += fmt::format(" --members {}", scenario.members);
  if (scenario.self_managed) command += " --self-managed";
  if (scenario.slow) command += " --slow";
  if (!scenario.without.empty()) command += fmt::format(" --without {}", JoinText(scenario.without, ","));
  return command;
}

void ReportFailure(const Scenario& scenario, bool shrink) {
  fmt::print("FAILED: seed {}. Again with: {}\n", scenario.seed, CommandFor(scenario));
  if (!shrink || scenario.slow) return;
  const std::vector<Fault> faults = FaultsOf(scenario);
  const steady_clock::time_point end = steady_clock::now() + kShrinkFor;
  Scenario fewer = scenario;
  fewer.trace.clear();
  Probes ignored;
  const std::set<std::uint64_t> needed = Shrink(faults.size(), [&](const std::set<std::uint64_t>& without) {
    if (steady_clock::now() >= end) return false;
    fewer.without = without;
    return !RunInChild(fewer, Output::kHidden, ignored);
  });
  fewer.without.clear();
  fmt::print("Of {} faults these are enough for a failure:\n", faults.size());
  for (std::uint64_t number = 0; number < faults.size(); ++number) {
    if (needed.contains(number)) {
      fmt::print("  {:>4}  {}\n", number, ToText(faults[number]));
    } else {
      fewer.without.insert(number);
    }
  }
  fmt::print("Only with them: {}\n", CommandFor(fewer));
}

// Names of all CAIRN_PROBE()s in the sources; none if these are not there.
std::set<std::string> KnownProbes() {
  std::set<std::string> names;
  for (const char* const folder : {"/raft", "/kv"}) {
    std::error_code error;
    std::filesystem::recursive_directory_iterator files(cairn::SourceRoot() + std::string(folder), error);
    for (; !error && files != std::filesystem::recursive_directory_iterator(); files.increment(error)) {
      if (files->path().extension() != ".cc" && files->path().extension() != ".h") continue;
      std::ifstream file(files->path());
      for (std::string line; std::getline(file, line);) {
        static constexpr std::string_view kCall = "CAIRN_PROBE(\"";
        const std::size_t at = line.find(kCall);
        if (at == std::string::npos || line.find("//") < at) continue;
        names.insert(line.substr(at + kCall.size(), line.find('"', at + kCall.size()) - at - kCall.size()));
      }
    }
  }
  return names;
}

void ReportProbes(const Probes& probes) {
  std::set<std::string> never = KnownProbes();
  const std::size_t known = never.size();
  for (const auto& [name, hits] : probes) {
    if (hits > 0) never.erase(name);
  }
  fmt::print("rare branches reached: {} of {}; never: {}\n", known - never.size(), known,
             JoinText(never, " "));
}

int Run(const Options& options) {
  std::uint64_t seed = options.seed ? *options.seed : std::random_device{}();
  const steady_clock::time_point start = steady_clock::now();
  const auto elapsed = [start] { return std::chrono::duration<double>(steady_clock::now() - start).count(); };
  double simulated = 0;
  std::uint64_t requests = 0;
  Probes probes;
  for (std::uint64_t count = 0; options.hours > 0 ? elapsed() < options.hours * 3600 : count < options.seeds;
       ++count, ++seed) {
    const Scenario scenario{.seed = seed,
                            .members = options.members,
                            .duration = static_cast<SimClock::Micros>(options.minutes * kMinute),
                            .without = {options.without.begin(), options.without.end()},
                            .trace = options.trace,
                            .self_managed = options.self_managed,
                            .slow = options.slow};
    const double before = ProcessorSeconds();
    const std::optional<ScenarioResult> played = RunInChild(scenario, Output::kShown, probes);
    if (!played) {
      ReportFailure(scenario, options.shrink);
      return 1;
    }
    const double seconds = static_cast<double>(played->duration) / 1e6;
    simulated += seconds;
    requests += played->requests;
    fmt::print(
        "seed {}: hash {:016x}, {} requests, {} faults, {:.0f} s simulated, {:.0f} in a second of a core\n",
        seed, played->hash, played->requests, played->faults, seconds,
        seconds / (ProcessorSeconds() - before));
    std::fflush(stdout);
  }
  ReportProbes(probes);
  fmt::print("passed: {:.0f} simulated seconds ({:.3f} cluster-days), {} requests, in {:.1f} s\n", simulated,
             simulated / 86400, requests, elapsed());
  return 0;
}

}  // namespace
}  // namespace cairn::sim

int main(int argc, char** argv) {
  cairn::sim::Options options;
  CLI::App app("Plays whole clusters in one thread, with faults, and checks everything they do.",
               "cairn-sim");
  app.add_option("--seed", options.seed, "The first seed; without it, any");
  app.add_option("--seeds", options.seeds, "How many, one after the other")->capture_default_str();
  app.add_option("--minutes", options.minutes, "Simulated time of each seed")->capture_default_str();
  app.add_option("--hours", options.hours, "Goes on with further seeds for so long");
  app.add_option("--members", options.members, "Of each cluster")->capture_default_str();
  app.add_option("--without", options.without, "Numbers of faults to be left out")->delimiter(',');
  app.add_option("--trace", options.trace, "A file for everything that happens, a line each");
  app.add_flag("--self-managed", options.self_managed,
               "The members found, join and resize the cluster by themselves");
  app.add_flag("--slow", options.slow,
               "Disks, appliers and lines stay slow, and the cluster must work all the same");
  app.add_flag("!--no-shrink", options.shrink, "Do not look for the faults that a failure needs");
  CLI11_PARSE(app, argc, argv);
  // As cairnd does: where a library was built with it, it costs more than the locks.
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
  return cairn::sim::Run(options);
}
