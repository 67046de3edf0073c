#include "cmd/cairnctl/launcher/launcher_command.h"

#include <absl/strings/numbers.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstdlib>
#include <system_error>

#include "kv/config/environment.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Name fragments of the environment variables that only tune a member.
constexpr std::array kInheritedSettings = {"_LOG_LEVEL",           "_LOG_FORMAT",   "_ENABLE_PPROF",
                                           "_DISTRIBUTED_TRACING", "_WARNING_",     "_HEARTBEAT_INTERVAL",
                                           "_ELECTION_TIMEOUT",    "_MEMORY_LIMIT", "_QUOTA_BACKEND_BYTES",
                                           "_AUTO_COMPACTION_",    "_MAX_"};

// Any other setting may name the files or addresses of a real member, so local nodes must not inherit it.
void UnsetMemberSettings() {
  for (const auto& variable : kv::ReadEnvironment()) {
    const std::string& name = variable.first;
    if (!name.starts_with("ETCD_") && !name.starts_with("CAIRN_")) continue;
    const auto matches = [&](const char* part) { return name.contains(part); };
    // NOLINTNEXTLINE(concurrency-mt-unsafe): no thread has started yet.
    if (std::ranges::none_of(kInheritedSettings, matches)) unsetenv(name.c_str());
  }
}

}  // namespace

absl::StatusOr<std::filesystem::path> ResolvedPath(const std::filesystem::path& path) {
  std::error_code error;
  std::filesystem::path resolved = std::filesystem::absolute(path, error);
  if (!error) resolved = std::filesystem::weakly_canonical(resolved, error);
  if (error) return absl::UnavailableError(fmt::format("cannot use {}: {}", path.string(), error.message()));
  return resolved.has_filename() ? resolved : resolved.parent_path();
}

absl::StatusOr<std::filesystem::path> DefaultClusterDirectory() {
  const std::string state = kv::Getenv("XDG_STATE_HOME").value_or("");
  const std::string home = kv::Getenv("HOME").value_or("");
  if (state.starts_with('/')) return ResolvedPath(state + "/cairn");
  if (home.starts_with('/')) return ResolvedPath(home + "/.local/state/cairn");
  return BadArguments("HOME is not set; give --dir");
}

void LauncherFlags::AddTo(FlagSet& flags) {
  flags
      .Add("dir", &directory, "the cluster's directory; empty: $XDG_STATE_HOME/cairn or ~/.local/state/cairn")
      .Add("port", &port, "client port of node 1; 0: as at the last start, or 2379")
      .Add("invoked-as", &invoked_as, "for wrapper scripts: the command that hints name");
}

absl::Status ClusterLauncher::Run(const Usage& usage,
                                  absl::FunctionRef<absl::Status(ClusterLauncher&)> action) {
  UnsetMemberSettings();
  if (usage.arguments.empty() && !arguments_.empty()) {
    return BadArguments(fmt::format("{} takes no arguments", usage.path));
  }
  if (MakePrinter({.format = context_.options().format}) == nullptr) {
    return BadFeature("unsupported output format");
  }
  CAIRN_ASSIGN_OR_RETURN(
      directory_, flags_.directory.empty() ? DefaultClusterDirectory() : ResolvedPath(flags_.directory));
  CAIRN_RETURN_IF_ERROR(action(*this));
  return printed_;
}

absl::Status ClusterLauncher::LockDirectory() {
  lock_.reset(open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock_.valid() ? flock(lock_.get(), LOCK_EX) == 0 : errno == ENOENT) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot lock {}: {}", directory_.string(), ErrnoText(errno)));
}

absl::StatusOr<std::optional<ClusterLayout>> ClusterLauncher::StoredLayout() const {
  return ClusterLayout::Load(directory_, PortOr(ClusterLayout().port));
}

absl::StatusOr<LaunchedCluster> ClusterLauncher::StoredCluster() {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<ClusterLayout> layout, StoredLayout());
  if (layout) return ClusterOf(*layout);
  return absl::NotFoundError(
      fmt::format("no cluster has been started in {}; '{}' starts one", directory_.string(), Hint("up")));
}

LaunchedCluster ClusterLauncher::ClusterOf(const ClusterLayout& layout) {
  return {layout, [this](const std::string& line) { PrintMessage(line); }};
}

absl::StatusOr<int> ClusterLauncher::NodeArgument(const LaunchedCluster& cluster) const {
  const std::int64_t nodes = cluster.layout().nodes;
  int node = 0;
  if (arguments_.size() == 1 && absl::SimpleAtoi(arguments_[0], &node) && node >= 1 && node <= nodes)
    return node;
  return BadArguments(fmt::format("which node? a number from 1 to {}", nodes));
}

bool ClusterLauncher::prints_text() const {
  return context_.options().format == "simple" || context_.options().format == "table";
}

void ClusterLauncher::Print(const std::string& line) {
  if (printed_.ok()) printed_ = context_.Out(line + "\n");
}

void ClusterLauncher::PrintMessage(const std::string& line) {
  if (prints_text()) return Print(line);
  context_.Err(line + "\n");
}

void ClusterLauncher::ShowEndpointStatus(const LaunchedCluster& cluster) {
  const std::vector<int> running = cluster.RunningNodes();
  if (running.empty() || !printed_.ok()) return;
  GlobalOptions options = cluster.ClientOptions(running);
  options.format = prints_text() ? "table" : context_.options().format;
  if (!context_.options().user.empty() && cluster.NeedsPassword()) {
    options.user = context_.options().user;
    options.password = context_.options().password;
  }
  CommandContext local(options);
  FlagSet defaults;
  printed_ = local.Report(kEndpointStatusCommand.bind(defaults)(local, {}));
}

std::string ClusterLauncher::Hint(std::string_view verb) const {
  if (wrapped()) return fmt::format("{} {}", flags_.invoked_as, verb);
  return fmt::format("cairnctl cluster {}{}", verb,
                     flags_.directory.empty() ? "" : " --dir " + kv::ShellWord(flags_.directory));
}

}  // namespace cairn::ctl
