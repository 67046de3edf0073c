#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/model/key_value.h"
#include "kv/model/revision.h"

namespace cairn::kv::etcd {

// The buckets and rows of etcd's database. See docs/formats/etcd-database.md. The codecs are pure functions,
// and return nullopt for a damaged row.
inline constexpr std::string_view kKeyBucket = "key";
inline constexpr std::string_view kMetaBucket = "meta";
inline constexpr std::string_view kLeaseBucket = "lease";
inline constexpr std::string_view kMembersBucket = "members";
inline constexpr std::string_view kAuthBucket = "auth";
inline constexpr std::string_view kUsersBucket = "authUsers";
inline constexpr std::string_view kRolesBucket = "authRoles";
inline constexpr std::string_view kQuotaBucket = "cairnQuotas";  // etcd ignores it.

inline constexpr std::string_view kConsistentIndexRow = "consistent_index";
inline constexpr std::string_view kFinishedCompactionRow = "finishedCompactRev";
inline constexpr std::string_view kScheduledCompactionRow = "scheduledCompactRev";
inline constexpr std::string_view kStorageVersionRow = "storageVersion";
inline constexpr std::string_view kAuthEnabledRow = "authEnabled";
inline constexpr std::string_view kAuthRevisionRow = "authRevision";

struct Row {
  std::string key;
  std::string value;
};

std::string EncodeRevision(RevisionId id);
std::optional<RevisionId> DecodeRevision(std::string_view bytes);

struct EtcdChange {
  RevisionId id;
  bool deletion = false;
  // A deletion has only key and mod revision. The key is empty in the placeholder that etcdutl writes for
  // --bump-revision.
  KeyValueView kv = {};
};
Row EncodeChange(const EtcdChange& change);
std::optional<EtcdChange> DecodeChange(std::string_view key, std::string_view value);  // Points into `value`.

struct LeaseRow {
  LeaseId id;
  std::int64_t ttl_seconds = 0;
  std::int64_t remaining_seconds = 0;  // 0: no checkpoint, so the full TTL remains.
};
Row EncodeLease(const LeaseRow& lease);
std::optional<LeaseRow> DecodeLease(std::string_view key, std::string_view value);

}  // namespace cairn::kv::etcd
