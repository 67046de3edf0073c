#pragma once

#include <absl/status/status.h>

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

namespace cairn::jepsen {

// One linearizable read of the membership.
struct MembershipSample {
  struct Member {
    std::uint64_t id = 0;
    std::optional<std::size_t> node;  // By its peer URL; unset for a process that must not join.
    bool votes = true;
  };

  [[nodiscard]] bool IsVoter(std::uint64_t id) const;
  // These count a member and its successor once.
  [[nodiscard]] std::size_t listed_nodes() const;
  [[nodiscard]] std::size_t voting_nodes() const;

  std::size_t size = 0;  // The declared size.
  std::vector<Member> members;
};

// Checks that the membership changes only as the faults and the declared size allow.
class MembershipRules {
 public:
  explicit MembershipRules(MembershipSample first);

  // The voters of the first sample must stay, unless their node is released.
  void Release(std::size_t node) { released_.insert(node); }
  // No new member may be listed at `node` until Unbar(). `reason` completes "although".
  void Bar(std::size_t node, std::string reason) { barred_[node] = std::move(reason); }
  void Unbar(std::size_t node) { barred_.erase(node); }
  // An operator has removed the members at `node` since the last sample, which bars it.
  void NoteRemoval(std::size_t node);

  // REQUIRES: the samples are in real-time order, and there is one for each declared size.
  absl::Status Check(const MembershipSample& next);

 private:
  [[nodiscard]] absl::Status CheckCounts(const MembershipSample& next) const;

  MembershipSample first_;
  MembershipSample last_;
  std::set<std::size_t> released_;
  std::set<std::uint64_t> removed_;
  std::map<std::size_t, std::string> barred_;
};

}  // namespace cairn::jepsen
