#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "kv/lease/lease_book.h"
#include "kv/lease/session_book.h"
#include "kv/model/alarm.h"
#include "kv/model/cluster_version.h"
#include "kv/model/member.h"
#include "kv/model/revision.h"
#include "kv/store/schema/schema.h"
#include "raft/base/types.h"

// The state digest: eight bytes that are equal on all members that have applied the same entries, and differ
// where their states do (docs/adr/0013-state-digest.md). Raised with what goes into it: members of different
// versions do not compare.
namespace cairn::kv {

inline constexpr std::uint32_t kDigestVersion = 1;

// The state after the entry `index`, in eight bytes.
struct StateDigest {
  raft::Index index;
  std::uint64_t value = 0;

  friend bool operator==(const StateDigest&, const StateDigest&) = default;
};

// What one lease adds to schema::State::sum. A key adds the checksum of its newest record.
std::uint64_t HashOf(LeaseId id, const Lease& lease);

// The same of a session, and of each answer that it remembers.
std::uint64_t HashOf(SessionId id, const Session& session);
std::uint64_t HashOfAnswer(SessionId id, std::uint64_t sequence, std::string_view answer);
// Of all sessions with their answers. For the applier, or before there is one.
std::uint64_t SumOf(const SessionBook& sessions);

// What the digest is made of beside the state row.
struct DigestParts {
  std::uint64_t members;  // Hashes of the rows that hold them.
  std::uint64_t alarms;
  Revision compacted;
  ClusterVersion cluster_version;
  std::uint64_t auth;
};

std::uint64_t DigestOf(const schema::State& state, const DigestParts& parts);

// schema::State::sum from what is there, at the view's revision, without leases and sessions: reads every
// live record.
absl::StatusOr<std::uint64_t> SumOfKeys(OrderedKv& kv, const KeyTable& recent);

// The digests of the last entries. One thread appends, any thread looks.
class DigestRing {
 public:
  // A digest costs eight bytes; at 50,000 entries a second this is a third of a second of them.
  static constexpr std::size_t kSize = 16384;

  // The digests after the entries up to `last`. REQUIRES: the first of them follows the last one here, if
  // there is one.
  void Append(raft::Index last, std::span<const std::uint64_t> digests);

  [[nodiscard]] StateDigest latest() const;
  // Nothing: too long ago, or not yet.
  [[nodiscard]] std::optional<std::uint64_t> At(raft::Index index) const;

 private:
  mutable absl::Mutex mu_;
  std::vector<std::uint64_t> ring_ ABSL_GUARDED_BY(mu_) = std::vector<std::uint64_t>(kSize);
  std::uint64_t last_ ABSL_GUARDED_BY(mu_) = 0;   // The newest one's index.
  std::uint64_t count_ ABSL_GUARDED_BY(mu_) = 0;  // How many there are, at most kSize.
};

}  // namespace cairn::kv
