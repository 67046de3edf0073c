#include "tests/sim/oracle.h"

#include <algorithm>
#include <utility>

#include "kv/apply/kv_result.h"
#include "kv/lease/slack.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::sim {
namespace {

// How early a lease may expire for an outside observer: members' clocks drift, and a clock jump advances
// cluster time by at most an election timeout (raft/replica/cluster_clock.h).
constexpr SimClock::Micros kClockJumpAllowance = 1'000'000;
constexpr SimClock::Micros kClockRounding = 2 * kMillisecond;
constexpr SimClock::Micros kMicrosPerSecond = 1'000'000;
SimClock::Micros MinLeaseLifetime(std::int64_t ttl, bool exact_clocks) {
  const SimClock::Micros whole = static_cast<SimClock::Micros>(ttl) * kMicrosPerSecond;
  return whole - (exact_clocks ? kClockRounding : std::min(whole, whole / 20 + kClockJumpAllowance));
}

std::uint64_t Everything(const raft::Entry& entry) {
  const std::uint64_t parts[] = {entry.id.term.value(), entry.id.index.value(), std::uint64_t(entry.kind),
                                 entry.time.value(), entry.payload.checksum()};
  return Checksum({reinterpret_cast<const char*>(parts), sizeof(parts)});
}

std::string Joined(const kv::EncodedMessage& message) {
  std::string bytes;
  for (const kv::Bytes& piece : message) bytes += piece.view;
  return bytes;
}

// A transaction's response has its fields in an order that protobuf would not have chosen.
bool IsSame(const std::string& found, const std::string& expected) {
  if (found == expected) return true;
  etcdserverpb::TxnResponse response;
  return response.ParseFromString(found) && response.SerializeAsString() == expected;
}

template <typename Message>
std::string ToText(std::string_view bytes) {
  Message message;
  if (!message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return "garbage";
  return message.ShortDebugString();
}

}  // namespace

void Oracle::OnOutput(raft::NodeId id, const raft::Core& changed, const raft::Output& output) {
  if (!enabled_) return;
  raft::MemberInvariants::CheckOutput(changed, output);
  members_[id].Check(changed);
  raft_.Check(changed, output, running_);
  storage_.OnOutput(id, changed, output);
  membership_.OnOutput(id, changed, output);
  knowledge_[id].OnOutput(changed, output);
}

void Oracle::Started(raft::NodeId id, const raft::Core& core) {
  if (!enabled_) return;
  members_[id] = {};
  raft_.Restarted(id);
  storage_.Started(id, core);
  membership_.Started(id);
  knowledge_[id] = KnowledgeInvariants(core);
  running_.push_back(&core);
}

void Oracle::Stopped(raft::NodeId id, const raft::Core& core) {
  if (!enabled_) return;
  members_.erase(id);
  std::erase(running_, &core);
  storage_.Stopped(id, core);
  membership_.Stopped(id);
}

void Oracle::Applying(const raft::Entry& entry) {
  if (!enabled_) return;
  const std::uint64_t index = entry.id.index.value();
  const std::uint64_t everything = Everything(entry);
  if (index <= outcomes_.size()) {
    CAIRN_ASSERT(outcomes_[index - 1].entry == everything, "two entries were applied at {}", index);
    return;
  }
  CAIRN_ASSERT(index == outcomes_.size() + 1, "entry {} is applied first after {}", index, outcomes_.size());
  const std::int64_t before = store_.revision();
  outcomes_.push_back({.entry = everything,
                       .payload = entry.payload.checksum(),
                       .outcome = store_.Apply(entry),
                       .readable = store_.readable()});
  for (std::int64_t revision = before + 1; revision <= store_.revision(); ++revision) {
    RecordValues(revision, index);
  }
  for (const std::int64_t lease : store_.expired()) {
    // Later deadlines do not count: the expiry may have been proposed before the renewal.
    CAIRN_ASSERT(entry.time.value() >=
                     store_.FirstDeadlineOf(lease) + static_cast<std::uint64_t>(kv::kLeaseGrace.count()),
                 "lease {} expires at {}, within the grace period of its deadline {}", lease,
                 entry.time.value(), store_.FirstDeadlineOf(lease));
    expired_at_[lease] = clock_.now();
    CheckLease(lease);
  }
}

void Oracle::RecordValues(std::int64_t revision, std::uint64_t index) {
  for (const ReferenceStore::Change& change : store_.ChangesAt(revision)) {
    const ReferenceStore::Version& version = store_.VersionsOf(*change.key)[change.version];
    if (version.version == 0) continue;
    // A transaction may write one value to several keys.
    const std::uint64_t first = written_.emplace(version.value, index).first->second;
    CAIRN_ASSERT(first == index, "{} was written by entry {} and by entry {}", version.value, first, index);
    const auto denied = rejected_.find(version.value);
    CAIRN_ASSERT(denied == rejected_.end(), "write {} took effect at {} although it was denied: {}",
                 version.value, index, denied->second);
  }
}

void Oracle::CheckDigest(raft::NodeId id, std::uint64_t index, std::uint64_t digest) {
  if (!enabled_) return;
  std::optional<std::uint64_t>& known = outcomes_.at(index - 1).digest;
  if (!known) known = digest;
  CAIRN_ASSERT(*known == digest, "member {} differs from the others after entry {}", id, index);
}

void Oracle::CheckState(raft::NodeId id, kv::Reader& reader) const {
  if (!enabled_) return;
  etcdserverpb::RangeRequest all;
  all.set_key(std::string(1, '\0'));
  all.set_range_end(std::string(1, '\0'));
  const absl::StatusOr<kv::EncodedResponse> response = reader.Range(all, {});
  CAIRN_ASSERT(response.ok(), "member {}: {}", id, MessageOf(response.status()));
  const std::string found = Joined(response->body);
  const std::string expected = store_.Range(all, response->revision.value()).SerializeAsString();
  CAIRN_ASSERT(found == expected, "member {} at revision {} has {}\nand should have {}", id,
               response->revision, ToText<etcdserverpb::RangeResponse>(found),
               ToText<etcdserverpb::RangeResponse>(expected));
  ++counts_.states;
}

Oracle::Write Oracle::BeginWrite(const Payload& command, std::string value) const {
  return {.payload = command.checksum(),
          .known = outcomes_.size(),
          .value = std::move(value),
          .start = clock_.now()};
}

Oracle::Read Oracle::BeginRead(etcdserverpb::RangeRequest request) const {
  return {.request = std::move(request), .known = store_.revision(), .committed = raft_.committed()};
}

void Oracle::Written(const Write& write, raft::Index index, const raft::ApplyResult& result) {
  ++counts_.writes;
  CAIRN_ASSERT(index.value() > write.known, "a request took effect at {}; {} was applied before it began",
               index, write.known);
  const Applied& applied = outcomes_.at(index.value() - 1);
  CAIRN_ASSERT(applied.payload == write.payload, "answered with the result of another request, at {}", index);
  const auto& found = static_cast<const kv::KvResult&>(result);
  const Outcome& expected = applied.outcome;
  CAIRN_ASSERT(found.status == expected.status, "at {}: {} instead of {}", index, found.status.ToString(),
               expected.status.ToString());
  CAIRN_ASSERT(found.revision.value() == expected.revision, "at {}: revision {} instead of {}", index,
               found.revision, expected.revision);
  const std::string body = Joined(found.body);
  CAIRN_ASSERT(IsSame(body, expected.body), "at {}: {} instead of {}", index,
               ToText<etcdserverpb::TxnResponse>(body), ToText<etcdserverpb::TxnResponse>(expected.body));
}

void Oracle::NotWritten(const Write& write, const absl::Status& status) {
  ++counts_.failures;
  const auto error = raft::RaftErrorOf(status);
  CAIRN_ASSERT(error.has_value(), "{}", MessageOf(status));
  switch (*error) {
    case raft::RaftError::kLost:
    case raft::RaftError::kNoLeader:
    case raft::RaftError::kOverloaded:
    case raft::RaftError::kTooLarge:
      break;
    default:
      return;  // It may have happened, and may yet.
  }
  if (write.value.empty()) return;
  const auto written = written_.find(write.value);
  CAIRN_ASSERT(written == written_.end(), "write {} is denied although it took effect at {}: {}", write.value,
               written->second, MessageOf(status));
  rejected_.emplace(write.value, MessageOf(status));
}

void Oracle::CheckRead(const Read& read, raft::Index applied,
                       const absl::StatusOr<kv::EncodedResponse>& response) const {
  ++counts_.reads;
  CAIRN_ASSERT(applied >= read.committed,
               "a stale read of {}: after entry {}; {} was committed before it began", read.request.key(),
               applied, read.committed);
  const ReferenceStore::Readable readable =
      applied.value() == 0 ? ReferenceStore::Readable{} : outcomes_.at(applied.value() - 1).readable;
  const absl::Status status = readable.Check(read.request.revision());
  CAIRN_ASSERT(response.status() == status, "a read of revision {}: {} instead of {}",
               read.request.revision(), response.status().ToString(), status.ToString());
  if (!response.ok()) return;
  const std::int64_t revision = response->revision.value();
  CAIRN_ASSERT(revision >= read.known, "a stale read of {}: revision {}; {} was known before it began",
               read.request.key(), revision, read.known);
  const std::string found = Joined(response->body);
  const std::string expected = store_.Range(read.request, revision).SerializeAsString();
  CAIRN_ASSERT(found == expected, "a read at revision {}: {} instead of {}", revision,
               ToText<etcdserverpb::RangeResponse>(found), ToText<etcdserverpb::RangeResponse>(expected));
}

void Oracle::OnLeaseExtended(std::int64_t lease, std::int64_t ttl, SimClock::Micros start) {
  lease_valid_until_[lease] =
      std::max(lease_valid_until_[lease], start + MinLeaseLifetime(ttl, exact_clocks_));
  if (expired_at_.contains(lease)) CheckLease(lease);
}

void Oracle::CheckLease(std::int64_t lease) const {
  const auto promised = lease_valid_until_.find(lease);
  if (promised == lease_valid_until_.end()) return;
  CAIRN_ASSERT(expired_at_.at(lease) >= promised->second,
               "lease {} ended at {} us, and was promised until {} at least", lease, expired_at_.at(lease),
               promised->second);
}

}  // namespace cairn::sim
