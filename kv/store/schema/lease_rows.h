#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>
#include <string_view>

#include "kv/lease/lease_book.h"
#include "kv/model/revision.h"
#include "kv/store/ordered_kv.h"

// What the lease family holds: a row for each lease, and one for each key attached to one. A key is attached
// to a lease exactly while its live version names that lease, so these rows can be told from `revisions`.
namespace cairn::kv::schema {

// --- lease id -> the lease ---

std::string LeaseRow(LeaseId id);
std::string EncodeLease(const Lease& lease);

struct NamedLease {
  LeaseId id;
  Lease lease;
};
absl::StatusOr<NamedLease> DecodeLease(std::string_view row, std::string_view value);
// Where these rows are.
CursorBounds LeaseRows();

// --- (lease id, user key) -> nothing ---

std::string AttachedRow(LeaseId id, std::string_view user_key);
// Where the rows of one lease are, in the order of their keys.
CursorBounds AttachedRows(LeaseId id);
// The user key of a row of AttachedRows().
std::string_view AttachedKey(std::string_view row);

}  // namespace cairn::kv::schema
