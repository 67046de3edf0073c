#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <vector>

#include "kv/client/client.h"
#include "kv/etcd/compare/members.h"
#include "kv/model/progress.h"

namespace cairn::ctl {

// The result of `migrate verify`.
struct ClusterComparison {
  std::int64_t revision = 0;  // The revision at which keys were compared.
  std::int64_t keys = 0;
  std::int64_t leases = 0;
  std::int64_t users = 0;
  std::int64_t roles = 0;
  std::int64_t differences = 0;
  std::vector<std::string> examples;  // The first differences. They hold no values, which may be secrets.
  std::vector<std::string> warnings;
};

struct ClusterToCompare {
  std::string_view name;
  kv::client::Client& client;
  kv::etcd::compare::Access access;
  std::string trusted_member;  // Stands for the cluster, whatever the others hold. May be empty.
};

// Compares all keys at `revision` (0: the source's current one). Their leases, and users and roles, have no
// history and are compared as they are now, as are the members of an etcd with each other. Only reads.
absl::StatusOr<ClusterComparison> CompareClusters(const ClusterToCompare& source,
                                                  const ClusterToCompare& destination, std::int64_t revision,
                                                  const kv::Progress& progress);

}  // namespace cairn::ctl
