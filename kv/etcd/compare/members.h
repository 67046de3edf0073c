#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "kv/etcd/compare/connection.h"
#include "kv/model/progress.h"

namespace cairn::kv::etcd::compare {

// How to reach an etcd cluster.
struct EtcdEndpoints {
  std::vector<std::string> urls;  // Not empty.
  client::TlsCredentials tls;
  client::ChannelOptions channel;
  client::CallOptions call;
};

using Series = std::pair<int, int>;  // The major and minor version.
// AuthStatus goes through etcd's log, where it crashes any older member.
inline constexpr Series kFirstWithAuthStatus = {3, 5};

struct EtcdMemberInfo {
  [[nodiscard]] bool found() const { return connection.etcd != nullptr; }
  [[nodiscard]] std::optional<Series> series() const;

  std::uint64_t id = 0;
  std::string name = {};  // The ID in hexadecimal, if the name is unknown.
  bool learner = false;
  std::vector<std::string> advertised_urls = {};
  std::vector<std::string> peer_urls = {};
  Connection connection = {};  // This and the next are set if found().
  pb::StatusResponse status = {};
  absl::Status failure = {};  // Why the member was not found, or could not be read.
};

// One of EtcdEndpoints::urls.
struct GivenEndpoint {
  std::string url;
  std::set<std::uint64_t> members = {};  // The members that responded there.
  bool proxy = false;                    // A TCP proxy cannot be told from a member.
  absl::Status failure = {};
};

struct EtcdMemberList {
  [[nodiscard]] std::size_t majority() const;
  // By its name, or by its ID in hexadecimal. Null unless exactly one matches.
  [[nodiscard]] const EtcdMemberInfo* Find(std::string_view name) const;
  [[nodiscard]] bool AllKnowAuthStatus() const;

  std::uint64_t cluster_id = 0;
  bool listed = false;                  // False behind etcd's grpc-proxy, which hides the member list.
  std::vector<EtcdMemberInfo> members;  // Sorted by name.
  std::vector<GivenEndpoint> endpoints;
};

// Looks for each member at the given URLs, and then at those that it advertises. Fails if none responds, or
// if the given URLs lead to two clusters. Blocks; `progress` runs on the calling thread, and may cancel.
absl::StatusOr<EtcdMemberList> FindMembers(const EtcdEndpoints& access, const Progress& progress);

}  // namespace cairn::kv::etcd::compare
