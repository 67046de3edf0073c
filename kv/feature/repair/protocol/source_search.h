#pragma once

#include <deque>
#include <optional>
#include <string>
#include <vector>

#include "kv/feature/repair/protocol/procedure.h"
#include "kv/model/member.h"
#include "kv/store/digest.h"

namespace cairn::kv::repair {

// A member to copy from. `fence` is its state digest after an entry that was proposed during the search.
struct RepairSource {
  std::string url = {};
  StateDigest fence = {};
  bool relies_on_copies = false;  // Without the unconfirmed copies, no quorum has that digest.
};

std::vector<std::string> PeerUrlsWithout(const Members& members, raft::NodeId self);

// Finds a member whose digest a quorum of healthy voters confirms. Unavailable: there is none now.
// NotFound: this member was removed from the cluster.
class SourceSearch final : public Procedure {
 public:
  SourceSearch(raft::NodeId self, const std::vector<std::string>& urls)
      : self_(self), candidates_(urls.begin(), urls.end()) {}

  absl::StatusOr<RepairCall> Step(std::span<const Response> responses) override;

  // REQUIRES: the search has succeeded.
  [[nodiscard]] const RepairSource& source() const { return source_; }

 private:
  absl::StatusOr<RepairCall> TryNext();
  absl::StatusOr<RepairCall> Reject(std::string_view reason);
  absl::StatusOr<RepairCall> OnFence(const Response& response);
  absl::StatusOr<RepairCall> OnDigests(std::span<const Response> responses);

  const raft::NodeId self_;
  std::deque<std::string> candidates_;
  std::vector<std::string> rejections_;
  RepairSource source_;
  std::optional<raft::MemberConfig> config_;  // At the fence; set while digests are requested.
};

}  // namespace cairn::kv::repair
