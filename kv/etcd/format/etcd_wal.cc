#include "kv/etcd/format/etcd_wal.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <string>

#include "kv/model/wire.h"
#include "kv/store/crc32c.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

enum RequestField : std::uint8_t { kV2Request = 2, kCompaction = 7, kLeaseGrant = 8, kLeaseRevoke = 9 };

// Fields of InternalRaftRequest that change nothing that is imported.
constexpr auto kHarmlessFields = std::to_array<std::uint32_t>({
    1, 100,                              // ID and header.
    3, 10, 11,                           // Range, alarm and lease checkpoint.
    1012, 1013, 1102, 1106, 1107, 1202,  // Login, and reads of users and roles.
    1300, 1301, 1302, 9900               // Cluster version, member attributes and downgrade.
});
constexpr std::size_t kTailMax = 1 << 20;

// etcd's rule: segments are preallocated, so an interrupted write leaves a sector of zeroes.
bool HasUnwrittenSector(std::string_view bytes, std::uint64_t offset) {
  constexpr std::size_t kSectorBytes = 512;
  for (std::size_t at = 0; at < bytes.size();) {
    const std::string_view sector = bytes.substr(at, kSectorBytes - (offset + at) % kSectorBytes);
    if (sector.find_first_not_of('\0') == std::string_view::npos) return true;
    at += sector.size();
  }
  return false;
}

absl::Status Unapplied(std::uint64_t index) {
  return absl::FailedPreconditionError(
      fmt::format("its database may lack entry {} of its write-ahead log", index));
}

}  // namespace

LowFields::LowFields(std::string_view message) {
  wire::Reader reader(message);
  while (reader.Next()) {
    if (reader.field() >= numbers.size()) continue;
    if (reader.type() == wire::Type::kBytes) bytes[reader.field()] = reader.bytes();
    if (reader.type() == wire::Type::kVarint) numbers[reader.field()] = reader.varint();
  }
  ok = reader.ok();
}

absl::Status WalReader::Read(recovery::BackupBytesInput& segment, TornEnd torn_end, Visit visit) {
  std::string bytes;
  for (std::uint64_t offset = 0; offset < segment.size();) {
    CAIRN_RETURN_IF_ERROR(segment.Read(offset, 8, bytes));
    const std::uint64_t frame = FromLittleEndian(bytes);
    if (frame == 0) break;  // The preallocated rest.
    const std::uint64_t length = frame << 8 >> 8;
    const std::uint64_t padding = frame >> 56 & 7;
    if (8 + length > segment.size() - offset) {
      if (torn_end == TornEnd::kIgnore) break;
      return Corruption(segment.name(), offset, "a record is truncated");
    }
    CAIRN_RETURN_IF_ERROR(segment.Read(offset + 8, length, bytes));
    const LowFields fields(bytes);
    if (!Verify(fields)) {
      if (torn_end == TornEnd::kIgnore && HasUnwrittenSector(bytes, offset + 8)) break;
      return Corruption(segment.name(), offset, "a record is torn or damaged");
    }
    CAIRN_RETURN_IF_ERROR(
        visit({.type = fields.numbers[1], .data = fields.bytes[3], .offset = offset + 8, .length = length}));
    offset += 8 + length + padding;
  }
  return absl::OkStatus();
}

// The checksum runs through all segments, so a missing one is noticed too.
bool WalReader::Verify(const LowFields& record) {
  const auto crc = static_cast<std::uint32_t>(record.numbers[2]);
  if (record.numbers[1] == kCrcRecord && !crc_) crc_ = crc;
  if (!record.ok || !crc_ || ExtendCrc32c(*crc_, record.bytes[3]) != crc) return false;
  crc_ = crc;
  return true;
}

absl::Status WalCheck::Read(recovery::BackupBytesInput& segment) {
  return reader_.Read(segment, WalReader::TornEnd::kReject, [&](const WalReader::Record& record) {
    if (!ParseRecord(record.type, record.data))
      return Corruption(segment.name(), record.offset, "a record is malformed");
    return tail_.size() > kTailMax ? Unapplied(tail_.front().index) : absl::OkStatus();
  });
}

bool WalCheck::ParseRecord(std::uint64_t type, std::string_view data) {
  switch (type) {
    case kMetadataRecord:
      member_ = LowFields(data).numbers[1];
      return true;
    case kEntryRecord:
      return ParseEntry(data);
    case kSnapshotRecord:
      snapshot_index_ = std::max(snapshot_index_, LowFields(data).numbers[1]);
      return true;
    case kStateRecord:
      commit_index_ = LowFields(data).numbers[3];
      return true;
    default:
      return type == kCrcRecord;
  }
}

bool WalCheck::ParseEntry(std::string_view entry) {
  const LowFields fields(entry);
  if (!fields.ok) return false;
  if (fields.numbers[3] > last_index_ + 1) from_first_entry_ = false;
  last_index_ = fields.numbers[3];
  // A later leader's entry replaces the log from its index on.
  while (!tail_.empty() && tail_.back().index >= last_index_) tail_.pop_back();
  while (!member_changes_.empty() && member_changes_.back().index >= last_index_) member_changes_.pop_back();
  if (fields.numbers[1] != 0) {  // A ConfChange: request ID, type, member ID.
    const LowFields change(fields.bytes[4]);
    if (change.numbers[2] != kUpdateNode) {
      member_changes_.push_back({.index = last_index_,
                                 .member = change.numbers[3],
                                 .removal = change.numbers[2] == kRemoveNode,
                                 .initial = change.numbers[1] == 0});
    }
    return change.ok;
  }
  if (last_index_ <= applied_.index) return true;
  wire::Reader request(fields.bytes[4]);
  // Members publish their URLs as bare v2 requests, whose second field is the method.
  while (request.Next() && request.field() != kV2Request) {
    if (std::ranges::find(kHarmlessFields, request.field()) != kHarmlessFields.end()) continue;
    const std::uint64_t argument = LowFields(request.bytes()).numbers[request.field() == kLeaseGrant ? 2 : 1];
    tail_.push_back(
        {.index = last_index_, .kind = request.field(), .argument = static_cast<std::int64_t>(argument)});
    break;
  }
  return request.ok();
}

absl::Status WalCheck::Finish() const {
  if (snapshot_index_ > applied_.index) return Unapplied(snapshot_index_);
  if (std::max(last_index_, snapshot_index_) < applied_.index) {
    return absl::FailedPreconditionError("its write-ahead log is older than its database");
  }
  // etcd 3.4 does not save the consistent index for leases and compactions, but their effects can be seen.
  std::set<LeaseId> revoked_later;
  for (auto request = tail_.rbegin(); request != tail_.rend(); ++request) {
    const LeaseId lease{request->argument};
    const bool exists = applied_.leases.contains(lease);
    const bool applied =
        (request->kind == kCompaction && Revision{request->argument} <= applied_.compacted) ||
        (request->kind == kLeaseGrant && (exists || revoked_later.contains(lease))) ||
        (request->kind == kLeaseRevoke && !exists);
    if (!applied) return Unapplied(request->index);
    if (request->kind == kLeaseRevoke) revoked_later.insert(lease);
  }
  return absl::OkStatus();
}

absl::Status WalCheck::CheckSoleMember(const std::set<std::uint64_t>& listed) const {
  const bool log_is_complete =
      from_first_entry_ && last_index_ >= snapshot_index_ && !member_changes_.empty();
  std::set<std::uint64_t> members;
  if (!log_is_complete) members = listed;
  for (const MemberChange& change : member_changes_) {
    if (change.removal) {
      if (change.index <= std::max(applied_.index, commit_index_)) members.erase(change.member);
    } else if (change.initial || change.index > applied_.index || listed.contains(change.member)) {
      members.insert(change.member);  // Any other was applied and rejected, or removed later.
    }
  }
  if (members == std::set{member_}) return absl::OkStatus();
  return absl::FailedPreconditionError("the cluster has other members, which may hold later writes");
}

}  // namespace cairn::kv::etcd
