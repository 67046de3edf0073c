#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <string>
#include <vector>

#include "cairn/conversion.pb.h"
#include "kv/apply/database.h"

// The data that healthy etcd members have in common after the same entry: the revision, live keys, lease IDs,
// and who may do what. Their history depends on the progress of compaction, a lease's TTL on their flags, and
// in 3.4 a password's hash on their own salt. No thread may write to `database` during a call.
namespace cairn::kv::etcd::swap {

// `sum` is that of the store's state row.
v1::DataSummary SummarizeData(KvDatabase& database, std::uint64_t sum);

// The next `items` whose names are above `after`, in order. None at the end.
absl::StatusOr<v1::ComparisonResponse> ListItems(KvDatabase& database, const std::string& after);

// The printable names of the first few items that differ.
using ItemSource = absl::FunctionRef<absl::StatusOr<v1::ComparisonResponse>(const std::string& after)>;
absl::StatusOr<std::vector<std::string>> FirstDifferences(ItemSource one, ItemSource other);

}  // namespace cairn::kv::etcd::swap
