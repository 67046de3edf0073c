#pragma once

#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include "kv/feature/etcd/swap/agreement.h"

namespace cairn::kv::etcd::swap {

// Whether `state` has a summary of its data at the end of the log of `proposer`.
bool HasSummaryFor(const State& state, const State& proposer);
// The proposer that waits for a summary from `own`, or null.
const State* ProposerToAnswer(const State& own, const std::vector<State>& present);
// The member's name and ID.
std::string NameOfMember(const State& own, std::uint64_t member);

// Decides whose data a proposer proposes (docs/internals/migration.md). It does no I/O. One thread.
class DataComparison {
 public:
  struct Verdict {
    enum class Kind : std::uint8_t {
      kWait,
      kTake,  // Propose the data of `member`, which has `digest`.
      kStop,  // Needs the operator or an absent member. `member` differs from the proposer, unless it is 0.
    };
    Kind kind = Kind::kWait;
    std::uint64_t member = 0;
    std::uint64_t digest = 0;
    std::string problem = {};  // With kTake, a warning or empty.
  };

  // REQUIRES: `own` has no accepted store, and has the digest of its own data.
  Verdict Decide(const State& own, std::vector<State> present);

 private:
  [[nodiscard]] bool Holds(std::uint64_t member, std::uint64_t digest) const;
  [[nodiscard]] bool Differ(const State& own) const;
  [[nodiscard]] std::string Describe(const State& own) const;
  [[nodiscard]] Verdict Take(std::uint64_t digest, const std::vector<State>& states) const;
  [[nodiscard]] Verdict ByTrust(const std::string& name, const std::vector<State>& states) const;
  [[nodiscard]] Verdict WithoutQuorum(const std::vector<State>& states) const;
  [[nodiscard]] Verdict WithEqualMinority(const std::vector<State>& states) const;

  // By member. Remembered, so that a difference does not end when a member stops.
  std::map<std::uint64_t, v1::DataSummary> summaries_;
};

}  // namespace cairn::kv::etcd::swap
