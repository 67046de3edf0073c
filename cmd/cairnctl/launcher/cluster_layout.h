#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "cmd/cairnctl/launcher/daemon.h"
#include "jepsen/cluster/node.h"

namespace cairn::ctl {

inline constexpr int kRegionRoundTripMs = 60;
inline constexpr int kLocalNodesMax = 5;

// The ports and paths of a cluster on loopback, stored as one file per field. Nodes count from 1.
struct ClusterLayout {
  std::filesystem::path directory = {};  // Holds these files, the logs and the certificates.
  std::filesystem::path data = {};
  std::int64_t nodes = 3;
  std::int64_t port = 2379;  // The client port of node 1. 0 until the supervisor has picked the ports.
  // Empty if the ports follow from `port`. Otherwise kPortsPerNode for each node that the cluster may get.
  std::vector<std::uint16_t> picked_ports = {};
  std::string token = {};
  bool secure = false;
  bool regions = false;
  bool faults = false;
  bool self_managed = false;

  static constexpr int kPortsPerNode = 3;  // For clients, for peers, and behind a proxy.

  // Returns nullopt if no cluster was started in `directory`. Early versions did not store the port.
  static absl::StatusOr<std::optional<ClusterLayout>> Load(const std::filesystem::path& directory,
                                                           std::int64_t default_port);
  [[nodiscard]] absl::StatusOr<ClusterLayout> Reload() const;  // What was saved in `directory`.
  absl::Status Save() const;
  absl::Status Validate() const;
  // Rejects a change that the member list in the existing data would contradict.
  absl::Status CheckChangeFrom(const ClusterLayout& previous) const;
  // Loads the layout that last used `data`, if any.
  [[nodiscard]] absl::StatusOr<std::optional<ClusterLayout>> LoadFromData() const;
  [[nodiscard]] int MembersInData() const;  // The highest node that has a data directory, or 0.

  // Whether a proxy of the supervisor listens on each peer port.
  [[nodiscard]] bool has_proxies() const { return faults || regions; }
  int client_port(int node) const { return PortOf(node, 0); }
  int peer_port(int node) const { return PortOf(node, 1); }
  int peer_listen_port(int node) const { return PortOf(node, has_proxies() ? 2 : 1); }
  std::string scheme() const { return secure ? "https" : "http"; }
  std::string certificates() const { return (directory / "certs").string(); }
  std::string Url(int url_port) const;
  std::string Endpoint(int node) const;
  std::string Endpoints() const;
  Daemon Node(int node) const;
  [[nodiscard]] jepsen::NodeConfig ConfigOf(int node) const;

  bool operator==(const ClusterLayout&) const = default;

 private:
  [[nodiscard]] int PortOf(int node, int offset) const;
};

}  // namespace cairn::ctl
