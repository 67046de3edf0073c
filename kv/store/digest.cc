#include "kv/store/digest.h"

#include <algorithm>
#include <array>
#include <string_view>

#include "kv/store/schema/lease_rows.h"
#include "kv/store/schema/session_rows.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"

namespace cairn::kv {

std::uint64_t HashOf(LeaseId id, const GrantedLease& lease) {
  return Checksum(schema::EncodeLease(lease), static_cast<std::uint64_t>(id.value()));
}

std::uint64_t HashOf(SessionId id, const SessionState& session) {
  return Checksum(schema::EncodeSession(session), ~static_cast<std::uint64_t>(id.value()));
}

std::uint64_t HashOfResponse(SessionId id, std::uint64_t sequence, std::string_view response) {
  const std::array<std::uint64_t, 2> place = {static_cast<std::uint64_t>(id.value()), sequence};
  return Checksum(response, Checksum({reinterpret_cast<const char*>(place.data()), sizeof(place)}));
}

std::uint64_t DigestOf(const schema::StateRow& state, const DigestParts& parts) {
  // Term and index are omitted: the log has its own checks, and digests are compared at a given index.
  const std::array<std::uint64_t, 9> numbers = {state.sum,
                                                static_cast<std::uint64_t>(state.revision.value()),
                                                static_cast<std::uint64_t>(state.live_keys),
                                                state.time.value(),
                                                static_cast<std::uint64_t>(parts.compacted.value()),
                                                parts.members,
                                                parts.alarms,
                                                parts.cluster_version,
                                                parts.auth + parts.quotas};
  // At the first cluster version the digest must equal that of binaries without the last two.
  const std::size_t count = parts.cluster_version == kFirstClusterVersion ? 7 : numbers.size();
  return Checksum({reinterpret_cast<const char*>(numbers.data()), count * sizeof(numbers[0])});
}

void DigestRing::Append(raft::Index last, std::span<const std::uint64_t> digests) {
  if (digests.empty()) return;
  absl::MutexLock lock(&mu_);
  std::uint64_t index = last.value() + 1 - digests.size();
  if (count_ > 0) CAIRN_ASSERT(index == last_ + 1, "the digest of {} after that of {}", index, last_);
  for (const std::uint64_t digest : digests) ring_[index++ % kSize] = digest;
  last_ = last.value();
  count_ = std::min<std::uint64_t>(count_ + digests.size(), kSize);
}

StateDigest DigestRing::latest() const {
  absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(count_ > 0, "no digest yet");
  return {.index = raft::Index{last_}, .value = ring_[last_ % kSize]};
}

std::optional<std::uint64_t> DigestRing::At(raft::Index index) const {
  absl::MutexLock lock(&mu_);
  if (index.value() > last_ || last_ - index.value() >= count_) return std::nullopt;
  return ring_[index.value() % kSize];
}

}  // namespace cairn::kv
