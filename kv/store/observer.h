#pragma once

#include <cstdint>
#include <memory>

#include "kv/auth/state.h"
#include "kv/model/cluster_version.h"
#include "kv/model/prefix_quota.h"
#include "kv/model/revision.h"

namespace cairn::kv {

class Generation;
class OrderedKv;
class Writer;

// Receives what cannot be read from the history later. Calls must not block.
class StoreObserver {
 public:
  virtual ~StoreObserver() = default;

  // The applier starts to write to `generation`, after opening or a snapshot install.
  virtual void OnGeneration(const std::shared_ptr<Generation>& generation) = 0;

  // Called by the applier before the change is written. A TTL of 0 ends the lease.
  virtual void OnLease(const Writer& writer, LeaseId id, std::int64_t ttl_seconds) = 0;
  virtual void OnAuth(const Writer& writer, const auth::State& after) = 0;
  virtual void OnQuota(const Writer& writer, std::string_view prefix,
                       const PrefixQuota* after) = 0;  // Or null.
  virtual void OnClusterVersion(const Writer& writer, ClusterVersion version) = 0;

  // Called by the compactor before it removes any history below `target`.
  virtual void BeforeRemoval(OrderedKv& kv, Revision target) = 0;
};

}  // namespace cairn::kv
