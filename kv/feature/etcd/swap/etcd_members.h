#pragma once

#include <absl/status/status.h>

#include <map>
#include <set>
#include <string_view>

#include "kv/feature/etcd/format/etcd_wal.h"
#include "kv/model/member.h"

namespace cairn::kv::etcd::swap {

// etcd's membership, rebuilt from its last .snap file and the entries after it. The database's list does not
// serve: up to 3.5 it may hold the members of a restored snapshot's cluster. DataLoss for malformed input,
// after which the object must be discarded. One thread.
class EtcdMembers {
 public:
  absl::Status LoadSnapshot(std::string_view file);
  // Applies a ConfChange, unless etcd would reject it.
  absl::Status ApplyChange(std::string_view change, std::size_t max_learners);
  // Applies any other entry, which may publish a member's name and client URLs.
  absl::Status ApplyRequest(std::string_view entry);

  [[nodiscard]] Members ToMembers() const;
  [[nodiscard]] bool has_v2_keys() const { return has_v2_keys_; }

 private:
  void ApplyV2(const walpb::V2Request& request);

  std::map<raft::NodeId, MemberInfo> members_;
  std::set<raft::NodeId> removed_;
  bool has_v2_keys_ = false;
};

}  // namespace cairn::kv::etcd::swap
