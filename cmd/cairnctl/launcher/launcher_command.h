#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/launcher/local_cluster.h"
#include "raft/base/unique_fd.h"

namespace cairn::ctl {

struct LauncherFlags {
  std::string directory;
  std::int64_t port = 0;
  std::string invoked_as;

  void AddTo(FlagSet& flags);
};

// The state directory of a local cluster, its lock, and the output of one `cluster` command.
class ClusterLauncher {
 public:
  // The parameters must outlive the launcher.
  ClusterLauncher(CommandContext& context, const Arguments& arguments, const LauncherFlags& flags)
      : context_(context), arguments_(arguments), flags_(flags) {}

  // Validates the command line and calls `action`. The other methods are for that call.
  absl::Status Run(const Usage& usage, absl::FunctionRef<absl::Status(ClusterLauncher&)> action);

  [[nodiscard]] CommandContext& context() const { return context_; }

  // Waits for other commands that change this cluster. Held until the command ends.
  absl::Status LockDirectory();
  absl::StatusOr<std::optional<ClusterLayout>> StoredLayout() const;
  absl::StatusOr<LaunchedCluster> StoredCluster();  // NotFound if none was started.
  LaunchedCluster ClusterOf(const ClusterLayout& layout);
  // The node that the only argument names. `leader` and `follower` wait for an election.
  absl::StatusOr<int> NodeArgument(const LaunchedCluster& cluster) const;

  // A failed write sets the exit code, but does not leave a cluster half started.
  void Print(const std::string& line);
  // Like Print(), but to standard error if the output format is machine-readable.
  void PrintMessage(const std::string& line);
  void ShowEndpointStatus(const LaunchedCluster& cluster);
  // The command line that applies `verb` to this cluster.
  std::string Hint(std::string_view verb) const;

  const std::filesystem::path& directory() const { return directory_; }
  [[nodiscard]] const Arguments& arguments() const { return arguments_; }
  bool wrapped() const { return !flags_.invoked_as.empty(); }

 private:
  bool prints_text() const;
  [[nodiscard]] absl::StatusOr<int> FindLeader(const LaunchedCluster& cluster,
                                               const std::map<int, NodeState>& states) const;
  // Has the user's login if the cluster needs one.
  [[nodiscard]] GlobalOptions OptionsFor(const LaunchedCluster& cluster, const std::vector<int>& nodes) const;

  CommandContext& context_;
  const Arguments& arguments_;
  const LauncherFlags& flags_;
  std::filesystem::path directory_;
  UniqueFd lock_;
  absl::Status printed_;  // The first failure to print, which is already reported.
};

template <const Usage& kUsage, auto kAction>
absl::Status RunWithLauncher(CommandContext& context, const Arguments& arguments,
                             const LauncherFlags& flags) {
  return ClusterLauncher(context, arguments, flags).Run(kUsage, kAction);
}

// A command that has only the launcher's flags.
template <const Usage& kUsage, auto kAction>
constexpr CliCommand LauncherCommand() {
  return {kUsage, WithFlags<LauncherFlags, RunWithLauncher<kUsage, kAction>>};
}

// Absolute, without symbolic links and without a final slash. The path need not exist.
absl::StatusOr<std::filesystem::path> ResolvedPath(const std::filesystem::path& path);

// The directory of the cluster that is started without --dir.
absl::StatusOr<std::filesystem::path> DefaultClusterDirectory();

}  // namespace cairn::ctl
