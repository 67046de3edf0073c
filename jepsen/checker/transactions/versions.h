#pragma once

#include <cstdint>
#include <span>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/transactions/cycle.h"

namespace cairn::jepsen {

// Derives the dependency graph from the key versions that transactions wrote and read.
//
// Each checker infers the versions in its own way. Versions are ordered numerically; writers of the same
// version are unordered.
class Versions {
 public:
  void Wrote(std::uint32_t transaction, std::uint32_t key, std::int64_t version) {
    accesses_.push_back({version, key, transaction, false});
  }
  void Read(std::uint32_t transaction, std::uint32_t key, std::int64_t version) {
    accesses_.push_back({version, key, transaction, true});
  }

  // Returns a cycle if no serial order agrees with the versions and real time. `calls` is indexed by
  // transaction; those without a recorded access are ignored.
  std::optional<Cycle> FindCycle(std::span<const Call> calls);

  // The key that caused an edge. REQUIRES: FindCycle() returned the edge, and it is not kRealTime.
  std::uint32_t KeyOf(const Dependency& edge) const { return accesses_[edge.tag].key; }

 private:
  struct Access {
    std::int64_t version;
    std::uint32_t key;
    std::uint32_t transaction;
    bool read;
  };

  void AddKeyEdges(std::span<const Access> accesses, DependencyGraph& graph) const;
  void AddRealTimeEdges(std::span<const Call> calls, DependencyGraph& graph) const;

  std::vector<Access> accesses_;
};

// Describes a cycle. `transaction` formats a transaction ("append x 4, read y [1]"), and `key` a key.
Anomaly Explain(const Cycle& cycle, const Versions& versions, std::span<const Call> calls,
                absl::FunctionRef<std::string(std::uint32_t transaction)> transaction,
                absl::FunctionRef<std::string(std::uint32_t key)> key);

}  // namespace cairn::jepsen
