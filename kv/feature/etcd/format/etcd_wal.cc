#include "kv/feature/etcd/format/etcd_wal.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <climits>

#include "etcd/rpc.pb.h"
#include "kv/model/wire.h"
#include "kv/store/crc32c.h"
#include "raft/base/byte_order.h"

namespace cairn::kv::etcd {
namespace {

// The fields of InternalRaftRequest that change nothing that cairn keeps.
constexpr auto kFieldsWithoutEffect = std::to_array<std::uint32_t>({
    1, 3,                                // ID and range.
    1012, 1013, 1102, 1106, 1107, 1202,  // Login, and reads of users and roles.
    1300, 1302, 9900                     // Cluster version and downgrade.
});
constexpr std::array kFieldsNotImported = {walpb::NO_EFFECT, walpb::REQUEST_HEADER, walpb::ALARM,
                                           walpb::LEASE_CHECKPOINT, walpb::MEMBER_ATTRIBUTES};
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

walpb::RequestField CurrentField(const wire::FieldReader& request) {
  if (std::ranges::count(kFieldsWithoutEffect, request.field()) != 0) return walpb::NO_EFFECT;
  return static_cast<walpb::RequestField>(request.field());
}

template <class Message>
absl::StatusOr<std::int64_t> ParseArgument(std::string_view body, std::int64_t (Message::*field)() const) {
  CAIRN_ASSIGN_OR_RETURN(const Message message, ParseLogged<Message>(body));
  return (message.*field)();
}

absl::StatusOr<std::int64_t> ArgumentOf(walpb::RequestField kind, std::string_view body) {
  if (kind == walpb::COMPACT) return ParseArgument(body, &etcdserverpb::CompactionRequest::revision);
  if (kind == walpb::LEASE_GRANT) return ParseArgument(body, &etcdserverpb::LeaseGrantRequest::id);
  if (kind == walpb::LEASE_REVOKE) return ParseArgument(body, &etcdserverpb::LeaseRevokeRequest::id);
  return std::int64_t{0};
}

}  // namespace

absl::Status ParseLogged(std::string_view bytes, google::protobuf::MessageLite& message) {
  wire::FieldReader fields(bytes);
  while (fields.Next()) continue;
  // Unlike protobuf, the reader rejects groups. etcd writes none, but it logs a client's unknown fields.
  const bool parsed = (fields.ok() || message.GetTypeName().starts_with("etcdserverpb.")) &&
                      bytes.size() <= INT_MAX &&
                      message.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()));
  return parsed ? absl::OkStatus() : absl::DataLossError("the request is malformed");
}

absl::StatusOr<EtcdRequest> EtcdRequest::Decode(std::string_view entry) {
  EtcdRequest request;
  wire::FieldReader reader(entry);
  while (request.kind != walpb::V2 && reader.Next()) {
    if (const walpb::RequestField field = CurrentField(reader); field == walpb::REQUEST_HEADER) {
      CAIRN_ASSIGN_OR_RETURN(const auto header, ParseLogged<walpb::RequestHeader>(reader.bytes()));
      request.user = header.user();
      request.auth_revision = header.auth_revision();
    } else if (field != walpb::NO_EFFECT) {
      request.kind = field;
      request.body = reader.bytes();
    }
  }
  if (!reader.ok()) return absl::DataLossError("the request is malformed");
  // A v2 request is usually the whole entry. Its second field is then the method, not a message.
  if (request.kind == walpb::V2 && !request.body.starts_with('\x08')) request.body = entry;
  return request;
}

// A bad record ends the log only where a crash can explain it: in a segment for which the caller allows that,
// and if the record is cut off or has a sector that was never written. etcd acknowledged no such record. Any
// other damage may be in an acknowledged write, and stopping there would drop that and all later ones without
// a word.
absl::Status WalReader::Read(recovery::BackupBytesInput& segment, TornEnd torn_end, Visit visit) {
  std::string bytes;
  walpb::Record record;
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
    if (!ParseLogged(bytes, record).ok() || !Verify(record)) {
      if (torn_end == TornEnd::kIgnore && HasUnwrittenSector(bytes, offset + 8)) break;
      return Corruption(segment.name(), offset, "a record is torn or damaged");
    }
    if (record.type() < kMetadataRecord || record.type() > kSnapshotRecord)
      return Corruption(segment.name(), offset + 8, "a record is malformed");
    CAIRN_RETURN_IF_ERROR(
        visit({.type = record.type(), .data = record.data(), .offset = offset + 8, .length = length}));
    offset += 8 + length + padding;
  }
  return absl::OkStatus();
}

// The checksum runs through all segments, so a missing one is noticed too.
bool WalReader::Verify(const walpb::Record& record) {
  if (record.type() == kCrcRecord && !crc_) crc_ = record.crc();
  if (!crc_ || ExtendCrc32c(*crc_, record.data()) != record.crc()) return false;
  crc_ = record.crc();
  return true;
}

absl::Status WalCheck::Read(recovery::BackupBytesInput& segment) {
  return reader_.Read(segment, WalReader::TornEnd::kReject, [&](const WalReader::Record& record) {
    if (!AddRecord(record).ok()) return Corruption(segment.name(), record.offset, "a record is malformed");
    return tail_.size() > kTailMax ? Unapplied(tail_.front().index) : absl::OkStatus();
  });
}

absl::Status WalCheck::AddRecord(const WalReader::Record& record) {
  if (record.type == kEntryRecord) return AddEntry(record.data);
  if (record.type == kMetadataRecord) {
    CAIRN_ASSIGN_OR_RETURN(const auto metadata, ParseLogged<walpb::Metadata>(record.data));
    member_ = metadata.member();
  } else if (record.type == kSnapshotRecord) {
    CAIRN_ASSIGN_OR_RETURN(const auto snapshot, ParseLogged<walpb::Snapshot>(record.data));
    snapshot_index_ = std::max(snapshot_index_, snapshot.index());
  } else if (record.type == kStateRecord) {
    CAIRN_ASSIGN_OR_RETURN(const auto state, ParseLogged<walpb::HardState>(record.data));
    commit_index_ = state.commit();
  }
  return absl::OkStatus();
}

absl::Status WalCheck::AddEntry(std::string_view bytes) {
  CAIRN_ASSIGN_OR_RETURN(const auto entry, ParseLogged<walpb::Entry>(bytes));
  if (entry.index() > last_index_ + 1) from_first_entry_ = false;
  last_index_ = entry.index();
  // A later leader's entry replaces the log from its index on.
  while (!tail_.empty() && tail_.back().index >= last_index_) tail_.pop_back();
  while (!member_changes_.empty() && member_changes_.back().index >= last_index_) member_changes_.pop_back();
  if (entry.type() != 0) {
    CAIRN_ASSIGN_OR_RETURN(const auto change, ParseLogged<walpb::ConfChange>(entry.data()));
    if (change.type() != kUpdateNode) {
      member_changes_.push_back({.index = last_index_,
                                 .member = change.member(),
                                 .removal = change.type() == kRemoveNode,
                                 .initial = change.request_id() == 0});
    }
    return absl::OkStatus();
  }
  if (last_index_ <= applied_.index) return absl::OkStatus();
  wire::FieldReader request(entry.data());
  // Members publish their URLs as bare v2 requests, whose second field is the method.
  while (request.Next() && CurrentField(request) != walpb::V2) {
    const walpb::RequestField kind = CurrentField(request);
    if (std::ranges::count(kFieldsNotImported, kind) != 0) continue;
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t argument, ArgumentOf(kind, request.bytes()));
    tail_.push_back({.index = last_index_, .kind = kind, .argument = argument});
    break;
  }
  return request.ok() ? absl::OkStatus() : absl::DataLossError("the request is malformed");
}

// Decides whether etcd's database alone holds every acknowledged write. etcd commits its database only at
// intervals, and after a crash replays the rest from its log. A restore reads only the database, so each
// later entry must be shown to have no effect that the database lacks.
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
        (request->kind == walpb::COMPACT && Revision{request->argument} <= applied_.compacted) ||
        (request->kind == walpb::LEASE_GRANT && (exists || revoked_later.contains(lease))) ||
        (request->kind == walpb::LEASE_REVOKE && !exists);
    if (!applied) return Unapplied(request->index);
    if (request->kind == walpb::LEASE_REVOKE) revoked_later.insert(lease);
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
