#pragma once

#include <absl/status/statusor.h>
#include <sys/types.h>

#include <cstdint>

#include "cmd/cairnctl/launcher/cluster_layout.h"
#include "raft/base/unique_fd.h"

// The supervisor of a local cluster, the process cairn-cluster. It reserves the ports, is the parent of the
// nodes, and runs the proxies and sync gates. It starts a node only when asked (supervisor_socket.h). The
// nodes die with it, and it ends when its directory is deleted.
namespace cairn::ctl {

// The supervisor holds a lock on this file in the cluster's directory.
inline constexpr char kSupervisorLockFile[] = "supervisor.lock";

enum class ClusterLifetime : std::uint8_t {
  kUntilDown,  // The directory exists, and the caller has locked it.
  kThrowaway,  // The supervisor creates the directory, and deletes it once the lifeline is closed.
};

struct StartedSupervisor {
  pid_t pid = 0;
  UniqueFd lifeline;
};

// Returns once the supervisor has reserved the ports and saved the layout, with the ports that it has picked.
// REQUIRES: this process has no other thread yet.
absl::StatusOr<StartedSupervisor> StartSupervisor(const ClusterLayout& layout, ClusterLifetime lifetime);

// Fails if a server listens on this port of 127.0.0.1. Does not connect to it.
absl::Status CheckLocalPort(int port);

}  // namespace cairn::ctl
