#pragma once

#include <string>
#include <string_view>
#include <vector>

#include "kv/config/settings.h"
#include "kv/model/member.h"
#include "raft/base/types.h"

namespace cairn::kv {

// Identifies the member that owns a data directory.
struct DirectoryOwner {
  raft::ClusterId cluster;
  raft::NodeId member;
  raft::Incarnation incarnation;  // Random, made with the directory.

  friend bool operator==(const DirectoryOwner&, const DirectoryOwner&) = default;
};

// The IDs of the initial members and their cluster, derived as in etcd: a member ID from the peer URLs and
// the cluster token, the cluster ID from the member IDs. Every member can compute them from its flags.
raft::NodeId MemberIdOf(const std::vector<std::string>& sorted_peer_urls, std::string_view cluster_token);
raft::ClusterId ClusterIdOf(std::vector<raft::NodeId> members);

// The initial membership of the state machine, with the IDs of the cluster and of this member.
struct Bootstrap {
  raft::ClusterId cluster;
  raft::NodeId self;
  Members members;
};
// The identity under which a leader has added a self-managed member.
struct AdmittedMember {
  Bootstrap bootstrap;
  raft::Incarnation incarnation;
};

Bootstrap MakeBootstrap(const Settings& settings);

}  // namespace cairn::kv
