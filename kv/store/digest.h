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

#include "kv/lease/lease_table.h"
#include "kv/lease/session_table.h"
#include "kv/model/cluster_version.h"
#include "kv/model/revision.h"
#include "kv/store/schema/schema.h"
#include "raft/base/types.h"

// The state digest: a 64-bit checksum that is equal on all members with the same state
// (docs/internals/integrity.md). Raise kDigestVersion when its inputs change; digests of different versions
// are not compared.
namespace cairn::kv {

inline constexpr std::uint32_t kDigestVersion = 1;

// The digest after entry `index`.
struct StateDigest {
  raft::Index index;
  std::uint64_t value = 0;

  friend bool operator==(const StateDigest&, const StateDigest&) = default;
};

// A lease's contribution to schema::State::sum. A key contributes the checksum of its newest record.
std::uint64_t HashOf(LeaseId id, const GrantedLease& lease);

// The contributions of a session and of one cached response.
std::uint64_t HashOf(SessionId id, const SessionState& session);
std::uint64_t HashOfResponse(SessionId id, std::uint64_t sequence, std::string_view response);

// The digest's inputs other than the state row.
struct DigestParts {
  std::uint64_t members;  // `members`, `alarms` and `auth` are hashes of the stored rows.
  std::uint64_t alarms;
  Revision compacted;
  ClusterVersion cluster_version;
  std::uint64_t auth;
  std::uint64_t quotas = 0;  // PrefixQuotaLedger::hash().
};

std::uint64_t DigestOf(const schema::StateRow& state, const DigestParts& parts);

// A ring buffer with the digests of recent entries. One thread appends; any thread may read.
class DigestRing {
 public:
  // Covers a third of a second at 50,000 entries per second.
  static constexpr std::size_t kSize = 16384;

  // Appends the digests of the entries ending at `last`. REQUIRES: they directly follow the previous ones.
  void Append(raft::Index last, std::span<const std::uint64_t> digests);

  [[nodiscard]] StateDigest latest() const;
  // Nullopt if the entry is too old or not yet applied.
  [[nodiscard]] std::optional<std::uint64_t> At(raft::Index index) const;

 private:
  mutable absl::Mutex mu_;
  std::vector<std::uint64_t> ring_ ABSL_GUARDED_BY(mu_) = std::vector<std::uint64_t>(kSize);
  std::uint64_t last_ ABSL_GUARDED_BY(mu_) = 0;   // Log index of the newest digest.
  std::uint64_t count_ ABSL_GUARDED_BY(mu_) = 0;  // At most kSize.
};

}  // namespace cairn::kv
