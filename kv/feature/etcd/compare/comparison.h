#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "kv/feature/etcd/compare/members.h"

namespace cairn::kv::etcd::compare {

using Group = std::vector<const EtcdMemberInfo*>;

struct Comparison {
  [[nodiscard]] bool differ() const { return groups.size() > 1; }
  [[nodiscard]] std::size_t compared() const;
  // "n1, n2 against n3: key "a" is missing on n3; ...". REQUIRES: differ().
  [[nodiscard]] std::string Describe() const;

  std::vector<Group> groups;        // The members with equal data, largest group first. Not empty.
  std::vector<Group> lease_groups;  // The same for the leases alone.
  std::uint64_t differences = 0;
  std::uint64_t lease_differences = 0;  // Among them.
  std::vector<std::string> examples;    // The first differences. They hold no values, which may be secrets.
  std::uint64_t keys = 0;               // This and the next count what any member has.
  std::uint64_t key_bytes = 0;
  std::uint64_t leases = 0;
};

// Compares the current keys, leases, users and roles of the voters that were found, while they serve.
// A member that cannot be read gets a `failure` and is left out, unless a majority needs it or a difference
// has been found. The result points into `cluster`. Blocks, and reads with a thread for each member.
// `progress` runs on the calling thread, and its error cancels the reads.
absl::StatusOr<Comparison> CompareMembers(EtcdMemberList& cluster, const Progress& progress);

std::string NamesOf(const Group& group);
// One line for each voter that was left out, with the cause.
std::vector<std::string> DescribeLeftOut(const EtcdMemberList& cluster);

}  // namespace cairn::kv::etcd::compare
