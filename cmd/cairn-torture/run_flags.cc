#include "cmd/cairn-torture/run_flags.h"

#include <absl/strings/ascii.h>
#include <absl/time/clock.h>
#include <absl/time/time.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstdio>
#include <filesystem>
#include <random>
#include <string>
#include <system_error>

#include "cmd/cairn-torture/verbs.h"
#include "jepsen/cluster/interrupt.h"
#include "jepsen/cluster/small_disk.h"
#include "jepsen/history/printable.h"
#include "jepsen/run/run.h"
#include "kv/model/text.h"
#include "raft/base/status.h"

namespace cairn::torture {
namespace {

std::string NextToThisProgram(const char* name) {
  std::error_code error;
  return (std::filesystem::read_symlink("/proc/self/exe", error).parent_path() / name).string();
}

// One that works when it is pasted: quoted, with the seed, without the folder that this run takes, and with a
// variable in place of a password, because it is printed and stored.
std::string CommandToRepeat(const std::vector<std::string>& arguments, const jepsen::RunOptions& options) {
  const std::string program = program_invocation_name;
  std::string command = kv::ShellWord(
      program.contains('/') ? std::filesystem::absolute(program).lexically_normal().string() : program);
  for (std::size_t i = 0; i < arguments.size(); ++i) {
    const std::string flag = arguments[i].substr(0, arguments[i].find('='));
    if (flag != "--out" && flag != "--seed" && flag != "--user") {
      command += " " + kv::ShellWord(arguments[i]);
    } else if (flag == arguments[i]) {
      ++i;  // Its value.
    }
  }
  if (!options.user.empty())
    command += fmt::format(R"( --user {}:"${{PASSWORD:?}}")", kv::ShellWord(options.user));
  command += fmt::format(" --seed {}{}", options.seed, options.user_command.empty() ? "" : " --");
  for (const std::string& word : options.user_command) command += " " + kv::ShellWord(word);
  return command;
}

void CompleteOptions(int argc, char** argv, jepsen::RunOptions& options) {
  if (options.server.empty())
    options.server = options.target == "etcd" ? "/usr/bin/etcd" : NextToThisProgram("cairnd");
  if (options.cairnctl.empty()) options.cairnctl = NextToThisProgram("cairnctl");
  if (options.folder.empty()) {
    const std::string now = absl::FormatTime("%Y%m%d-%H%M%S", absl::Now(), absl::LocalTimeZone());
    options.folder = fmt::format("torture-{}-{}", now, options.seed);
  }
  std::error_code error;
  options.folder = std::filesystem::absolute(options.folder, error).string();
  options.server = std::filesystem::absolute(options.server, error).string();
  options.command = CommandToRepeat({argv, argv + argc}, options);
}

int RunAndPrint(const jepsen::RunOptions& options) {
  if (options.endpoints.empty() && access(options.server.c_str(), X_OK) != 0) {
    fmt::print(stderr, "Error: {} cannot be run; --server names another\n", options.server);
    return kUndecided;
  }
  if (options.archive && (options.target != "cairn" || access(options.cairnctl.c_str(), X_OK) != 0)) {
    fmt::print(stderr, "Error: --archive needs --target cairn and {}\n", options.cairnctl);
    return kUndecided;
  }
  if (options.self_managed && options.target != "cairn") {
    fmt::print(stderr, "Error: --self-managed needs --target cairn\n");
    return kUndecided;
  }
  if (options.archive && options.time == jepsen::kNoTimeLimit) {
    fmt::print(stderr, "Error: with a command, --archive needs --time\n");
    return kUndecided;
  }
  jepsen::KeepMountsPrivate();
  jepsen::InterruptOnSignals();
  fmt::print(stderr, "{}\n", options.command);
  const absl::StatusOr<jepsen::RunResult> result = jepsen::Run(options);
  if (!result.ok()) return PrintError(result.status());
  fmt::print("{}: {}; see {}\n", absl::AsciiStrToUpper(std::string(jepsen::NameOf(result->run_verdict))),
             jepsen::Printable(result->verdict_line), options.folder);
  return result->run_verdict == jepsen::RunVerdict::kPass ? kPassed : kFailed;
}

}  // namespace

std::optional<int> ParseFlags(CLI::App& app, int argc, char** argv) {
  try {
    app.parse(argc, argv);
  } catch (const CLI::ParseError& error) {
    return app.exit(error) == 0 ? kPassed : kUndecided;
  }
  return std::nullopt;
}

int PrintError(const absl::Status& status) {
  fmt::print(stderr, "Error: {}\n", jepsen::Printable(MessageOf(status)));
  return kUndecided;
}

void AddServerFlags(CLI::App& app, jepsen::RunOptions& options) {
  options.seed = std::random_device()() % 1'000'000;
  app.add_option("--target", options.target, "cairn or etcd")
      ->check(CLI::IsMember({"cairn", "etcd"}))
      ->capture_default_str();
  app.add_option("--server", options.server,
                 "the server's program (default: cairnd beside this one; /usr/bin/etcd)");
  app.add_option("--server-flags", options.server_flags, "more flags for the servers, separated by spaces");
  app.add_option("--nodes", options.nodes, "how many servers: 1, 3, 4 or 5")
      ->check(CLI::IsMember({1, 3, 4, 5}))
      ->capture_default_str();
  app.add_flag("--secure", options.secure,
               "mutual TLS on client and peer ports, with generated certificates, and auth enabled");
  app.add_option("--seed", options.seed, "seed for faults and requests (default: random)");
  app.add_option("--out", options.folder,
                 "the directory for history, logs and report (default: a new one here)");
  app.add_flag("--keep", options.keep,
               "keep the servers' data, or the keys in an external cluster, after a pass too");
}

jepsen::RunOptions OptionsWithoutNemesis() {
  jepsen::RunOptions options;
  options.nemeses = {"none"};
  options.workloads = {"register", "watch"};
  options.clients = 1;
  return options;
}

int ParseAndRun(CLI::App& app, int argc, char** argv, jepsen::RunOptions& options,
                absl::FunctionRef<void()> after_parse) {
  if (const std::optional<int> code = ParseFlags(app, argc, argv)) return *code;
  after_parse();
  CompleteOptions(argc, argv, options);
  return RunAndPrint(options);
}

}  // namespace cairn::torture
