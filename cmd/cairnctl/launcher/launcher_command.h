#pragma once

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

// Base class of the `cluster` commands: manages the state directory, its lock, and output.
class LauncherCommand : public Command {
 public:
  explicit LauncherCommand(const Usage& usage) : usage_(usage) {}

  const Usage& usage() const final { return usage_; }
  void AddFlags(FlagSet& flags) override;
  int Run(CommandContext& context, const FlagSet::Parsed& parsed) final;

 protected:
  [[nodiscard]] CommandContext& context() const { return *context_; }
  virtual absl::Status Execute() = 0;

  // Waits for other commands that change this cluster. Held until the program exits.
  absl::Status LockDirectory();
  absl::StatusOr<std::optional<ClusterLayout>> StoredLayout() const;
  absl::StatusOr<LocalCluster> StoredCluster();  // NotFound if none was started.
  LocalCluster ClusterOf(const ClusterLayout& layout);
  absl::StatusOr<int> NodeArgument(const LocalCluster& cluster) const;

  // A failed write sets the exit code, but does not leave a cluster half started.
  void Print(const std::string& line);
  // Like Print(), but to standard error if the output format is machine-readable.
  void PrintMessage(const std::string& line);
  void ShowEndpointStatus(const LocalCluster& cluster);
  // The command line that applies `verb` to this cluster.
  std::string Hint(std::string_view verb) const;

  const std::filesystem::path& directory() const { return directory_; }
  std::int64_t PortOr(std::int64_t fallback) const { return port_ != 0 ? port_ : fallback; }
  bool wrapped() const { return !invoked_as_.empty(); }

 private:
  bool prints_text() const;

  const Usage usage_;
  std::string directory_flag_;
  std::int64_t port_ = 0;
  std::string invoked_as_;
  std::filesystem::path directory_;
  std::vector<std::string> arguments_;
  CommandContext* context_ = nullptr;
  UniqueFd lock_;
  int exit_code_ = 0;
};

// Absolute, without symbolic links and without a final slash. The path need not exist.
absl::StatusOr<std::filesystem::path> ResolvedPath(const std::filesystem::path& path);

// The directory of the cluster that is started without --dir.
absl::StatusOr<std::filesystem::path> DefaultClusterDirectory();

}  // namespace cairn::ctl
