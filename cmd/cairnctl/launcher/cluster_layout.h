#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <filesystem>
#include <optional>
#include <string>

#include "cmd/cairnctl/launcher/daemon.h"

namespace cairn::ctl {

inline constexpr int kRegionRoundTripMs = 60;

// The ports and paths of a cluster on loopback, stored as one file per field. Nodes count from 1.
struct ClusterLayout {
  std::filesystem::path directory = {};  // Holds these files, the logs and the certificates.
  std::filesystem::path data = {};
  std::int64_t nodes = 3;
  std::int64_t port = 2379;
  bool secure = false;
  bool regions = false;  // A delaying proxy listens on each peer port, and the member one port higher.
  bool self_managed = false;

  // Returns nullopt if no cluster was started in `directory`. Early versions did not store the port.
  static absl::StatusOr<std::optional<ClusterLayout>> Load(const std::filesystem::path& directory,
                                                           std::int64_t default_port);
  absl::Status Save() const;
  absl::Status Validate() const;
  // Rejects a change that the member list in the existing data would contradict.
  absl::Status CheckChangeFrom(const ClusterLayout& previous) const;
  // Like CheckChangeFrom(), against the layout that last used `data`.
  absl::Status CheckAgainstData() const;

  int client_port(int node) const { return static_cast<int>(port) + (node == 1 ? 0 : node * 10000); }
  int peer_port(int node) const { return client_port(node) + 1; }
  int peer_listen_port(int node) const { return peer_port(node) + (regions ? 1 : 0); }
  std::string scheme() const { return secure ? "https" : "http"; }
  std::string certificates() const { return (directory / "certs").string(); }
  std::string Url(int url_port) const;
  std::string Endpoint(int node) const;
  std::string Endpoints() const;
  Daemon Node(int node) const;
  Daemon Proxy() const;

  bool operator==(const ClusterLayout&) const = default;
};

}  // namespace cairn::ctl
