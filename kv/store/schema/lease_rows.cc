#include "kv/store/schema/lease_rows.h"

#include <fmt/format.h>

#include "kv/model/wire.h"
#include "raft/base/byte_order.h"

namespace cairn::kv::schema {
namespace {

constexpr char kLease = 'l';
constexpr char kAttached = 'k';
constexpr std::size_t kHeadBytes = 9;  // The row kind and the lease ID.

std::string RowHead(char kind, LeaseId id) {
  std::string row(1, kind);
  const auto bits = static_cast<std::uint64_t>(id.value());
  for (int shift = 56; shift >= 0; shift -= 8) row.push_back(static_cast<char>(bits >> shift));
  return row;
}

// The smallest key above all keys with the prefix `head`, which must not be all 0xff.
std::string After(std::string head) {
  while (head.back() == '\xff') head.pop_back();
  head.back() = static_cast<char>(head.back() + 1);
  return head;
}

absl::Status DamagedLease(std::string_view row, std::string_view value) {
  return absl::DataLossError(
      fmt::format("store: a lease of {} and {} bytes cannot be decoded", row.size(), value.size()));
}

}  // namespace

std::string LeaseRow(LeaseId id) { return RowHead(kLease, id); }

std::string EncodeLease(const GrantedLease& lease) {
  std::string out;
  wire::AppendInt(out, 1, lease.ttl_seconds);
  wire::AppendInt(out, 2, static_cast<std::int64_t>(lease.deadline.value()));
  return out;
}

absl::StatusOr<DecodedLease> DecodeLease(std::string_view row, std::string_view value) {
  if (row.size() != kHeadBytes || row.front() != kLease) return DamagedLease(row, value);
  DecodedLease named{.id = LeaseId{static_cast<std::int64_t>(FromBigEndian(row.substr(1)))}, .lease = {}};
  wire::FieldReader reader(value);
  while (reader.Next()) {
    if (reader.type() != wire::Type::kVarint) return DamagedLease(row, value);
    if (reader.field() == 1) named.lease.ttl_seconds = static_cast<std::int64_t>(reader.varint());
    if (reader.field() == 2) named.lease.deadline = ClusterTime{reader.varint()};
  }
  if (!reader.ok() || named.lease.ttl_seconds <= 0 || named.id == LeaseId{0}) return DamagedLease(row, value);
  return named;
}

CursorBounds LeaseRows() { return {.lower = std::string(1, kLease), .upper = After(std::string(1, kLease))}; }

std::string AttachedRow(LeaseId id, std::string_view user_key) {
  std::string row = RowHead(kAttached, id);
  row.append(user_key);
  return row;
}

CursorBounds AttachedRows(LeaseId id) {
  std::string head = RowHead(kAttached, id);
  std::string after = After(head);
  return {.lower = std::move(head), .upper = std::move(after)};
}

std::string_view AttachedKey(std::string_view row) { return row.substr(kHeadBytes); }

}  // namespace cairn::kv::schema
