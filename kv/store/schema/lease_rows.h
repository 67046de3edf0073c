#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>

#include "kv/lease/lease_table.h"
#include "kv/model/revision.h"
#include "kv/store/ordered_kv.h"

// The rows of the `lease` column family: one per lease and one per attached key. A key is attached exactly
// while its live version names the lease, so attachments can be derived from `revisions`.
namespace cairn::kv::schema {

// --- lease id -> the lease ---

std::string LeaseRow(LeaseId id);
std::string EncodeLease(const GrantedLease& lease);

struct DecodedLease {
  LeaseId id;
  GrantedLease lease;
};
absl::StatusOr<DecodedLease> DecodeLease(std::string_view row, std::string_view value);
// The bounds of all lease rows.
CursorBounds LeaseRows();

// --- (lease id, user key) -> nothing ---

std::string AttachedRow(LeaseId id, std::string_view user_key);
// The bounds of one lease's attachment rows, which sort by key.
CursorBounds AttachedRows(LeaseId id);
// The user key of a row of AttachedRows().
std::string_view AttachedKey(std::string_view row);

}  // namespace cairn::kv::schema
