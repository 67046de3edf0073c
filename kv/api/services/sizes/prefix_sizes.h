#pragma once

#include <atomic>

#include "cairn/usage.pb.h"
#include "kv/api/rpc/unary_call.h"

namespace cairn::kv::api {

// Reads one page. Nothing is pinned between pages, so a scan is no snapshot, and survives compactions.
absl::StatusOr<cairn::v1::PrefixSizesResponse> ReadPrefixSizes(Reader& reader,
                                                               const cairn::v1::PrefixSizesRequest& request,
                                                               const std::atomic<bool>& cancelled);

cairn::v1::StoreSpace DescribeStoreSpace(const Backend& backend);

Task ServePrefixSizes(UnaryCall& call);

}  // namespace cairn::kv::api
