#include "cmd/cairnctl/launcher/launcher_command.h"

#include <absl/strings/numbers.h>
#include <fcntl.h>
#include <fmt/format.h>
#include <sys/file.h>
#include <unistd.h>

#include <algorithm>
#include <cerrno>
#include <ranges>
#include <system_error>

#include "jepsen/cluster/clients.h"
#include "kv/client/server_error.h"
#include "kv/config/environment.h"
#include "kv/model/text.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr std::chrono::seconds kLeaderTimeout{10};
constexpr std::chrono::milliseconds kStatusTimeout{1000};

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
      .Add("dir", &directory,
           "the cluster's directory; empty: $CAIRNCTL_CLUSTER_DIR, $XDG_STATE_HOME/cairn or "
           "~/.local/state/cairn")
      .Add("port", &port, "client port of node 1; 0: free ports; not given: as at the last start, or 2379")
      .Add("invoked-as", &invoked_as, "for wrapper scripts: the command that hints name");
}

absl::Status ClusterLauncher::Run(const Usage& usage,
                                  absl::FunctionRef<absl::Status(ClusterLauncher&)> action) {
  if (usage.arguments.empty() && !arguments_.empty()) {
    return BadArguments(fmt::format("{} takes no arguments", usage.path));
  }
  if (MakePrinter({.format = context_.options().format}) == nullptr) {
    return BadFeature("unsupported output format");
  }
  const std::string named = flags_.directory.empty()
                                ? kv::Getenv(jepsen::kClusterDirectoryVariable).value_or("")
                                : flags_.directory;
  CAIRN_ASSIGN_OR_RETURN(directory_, named.empty() ? DefaultClusterDirectory() : ResolvedPath(named));
  CAIRN_RETURN_IF_ERROR(action(*this));
  return printed_;
}

absl::Status ClusterLauncher::LockDirectory() {
  lock_.reset(open(directory_.c_str(), O_RDONLY | O_DIRECTORY | O_CLOEXEC));
  if (lock_.valid() ? flock(lock_.get(), LOCK_EX) == 0 : errno == ENOENT) return absl::OkStatus();
  return absl::UnavailableError(fmt::format("cannot lock {}: {}", directory_.string(), ErrnoText(errno)));
}

absl::StatusOr<std::optional<ClusterLayout>> ClusterLauncher::StoredLayout() const {
  return ClusterLayout::Load(directory_, flags_.port != 0 ? flags_.port : ClusterLayout().port);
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
  const std::string word = arguments_.size() == 1 ? arguments_[0] : "";
  if (int node = 0; absl::SimpleAtoi(word, &node) && node >= 1 && node <= nodes) return node;
  if (word != "leader" && word != "follower")
    return BadArguments(fmt::format("which node? leader, follower, or a number from 1 to {}", nodes));
  CAIRN_ASSIGN_OR_RETURN(const auto states, cluster.States());
  CAIRN_ASSIGN_OR_RETURN(const int leader, FindLeader(cluster, states));
  if (word == "leader") return leader;
  for (const auto& [node, state] : states) {
    if (node != leader && state.takes_part()) return node;
  }
  return absl::FailedPreconditionError("no node follows the leader");
}

// A leader that was isolated a moment ago still claims to lead, so only the nodes that take part count.
absl::StatusOr<int> ClusterLauncher::FindLeader(const LaunchedCluster& cluster,
                                                const std::map<int, NodeState>& states) const {
  const auto count = std::ranges::count_if(states | std::views::values, &NodeState::takes_part);
  if (count * 2 <= std::ssize(states)) {
    return absl::FailedPreconditionError(
        fmt::format("there is no leader, because only {} of {} nodes run and reach their peers; name the "
                    "node by its number",
                    count, states.size()));
  }
  CommandContext local(OptionsFor(cluster, states | std::views::keys | std::ranges::to<std::vector>()));
  CAIRN_RETURN_IF_ERROR(local.PrepareClient());
  absl::Status denied;
  const auto status_of = [&](std::size_t index) -> absl::StatusOr<pb::StatusResponse> {
    if (!states.at(static_cast<int>(index) + 1).takes_part()) return absl::UnavailableError("it has a fault");
    auto status = local.client().maintenance().Status(index, {.timeout = kStatusTimeout});
    if (IsError(status.status(), kv::client::ServerError::kUserEmpty)) denied = status.status();
    return status;
  };
  for (std::size_t index = 0; index < states.size(); ++index) status_of(index).IgnoreError();
  CAIRN_RETURN_IF_ERROR(Annotate(denied, "finding the leader needs --user"));
  CAIRN_ASSIGN_OR_RETURN(const std::size_t index,
                         jepsen::FindAgreedLeader(states.size(), status_of, kLeaderTimeout));
  return static_cast<int>(index) + 1;
}

GlobalOptions ClusterLauncher::OptionsFor(const LaunchedCluster& cluster,
                                          const std::vector<int>& nodes) const {
  GlobalOptions options = cluster.ClientOptions(nodes);
  if (!context_.options().user.empty() && cluster.NeedsPassword()) {
    options.user = context_.options().user;
    options.password = context_.options().password;
  }
  return options;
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
  std::vector<int> nodes = cluster.RunningNodes();
  std::erase_if(nodes, [&](int node) { return cluster.layout().Node(node).IsPaused(); });
  if (nodes.empty() || !printed_.ok()) return;
  GlobalOptions options = OptionsFor(cluster, nodes);
  options.format = prints_text() ? "table" : context_.options().format;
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
