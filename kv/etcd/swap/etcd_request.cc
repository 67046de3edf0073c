#include "kv/etcd/swap/etcd_request.h"

#include <algorithm>
#include <array>

#include "kv/etcd/format/etcd_wal.h"
#include "kv/model/wire.h"

namespace cairn::kv::etcd::swap {
namespace {

constexpr std::uint32_t kRequestHeaderField = 100;
constexpr auto kFieldsWithoutEffect = std::to_array<std::uint32_t>({
    1, 3,                                // ID and range.
    1012, 1013, 1102, 1106, 1107, 1202,  // Login, and reads of users and roles.
    1300, 1302, 9900                     // Cluster version and downgrade.
});

}  // namespace

absl::StatusOr<EtcdRequest> EtcdRequest::Decode(std::string_view entry) {
  EtcdRequest request;
  wire::Reader reader(entry);
  while (reader.Next()) {
    if (reader.field() == kRequestHeaderField) {
      const LowFields header(reader.bytes());
      request.user = header.bytes[2];
      request.auth_revision = header.numbers[3];
    } else if (std::ranges::count(kFieldsWithoutEffect, reader.field()) == 0) {
      request.kind = static_cast<Kind>(std::min<std::uint32_t>(reader.field(), UINT16_MAX));
      request.body = reader.bytes();
    }
    if (request.kind != Kind::kV2) continue;
    // A v2 request is usually the whole entry. Its second field is then the method, not a message.
    if (!request.body.starts_with('\x08')) request.body = entry;
    return request;
  }
  if (!reader.ok()) return absl::DataLossError("the request is malformed");
  return request;
}

}  // namespace cairn::kv::etcd::swap
