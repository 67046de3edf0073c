#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <utility>

#include "raft/base/types.h"
#include "raft/replica/group.h"

namespace cairn::node {

// Logs what has changed in the cluster since it was last asked to, as this member sees it. One thread.
class News {
 public:
  // What it says when it serves: where clients and members find it.
  News(std::string client_urls, std::string peer_urls)
      : client_urls_(std::move(client_urls)), peer_urls_(std::move(peer_urls)) {}

  // `snapshots`: how many have been installed since this process began.
  void Tell(const raft::GroupStatus& status, std::uint64_t snapshots);

 private:
  const std::string client_urls_;
  const std::string peer_urls_;
  bool announced_ = false;              // That it serves.
  std::optional<raft::NodeId> leader_;  // As last logged, as are the next two.
  std::uint64_t snapshots_ = 0;
  bool disk_stalled_ = false;
  std::set<raft::NodeId> told_of_lost_;  // Members that lost what they had acknowledged.
};

}  // namespace cairn::node
