#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>

#include "cairn/conversion.pb.h"
#include "kv/etcd/swap/etcd_log.h"

// Sends the end of etcd's log to a member that lacks it, in pages of bounded size. Any thread.
namespace cairn::kv::etcd::swap {

// Sets `compacted` if `log` does not reach back to the requested entry.
absl::StatusOr<v1::ComparisonResponse> ReadLogPage(const EtcdLog& log, const v1::ComparisonRequest& request);

using AskPeer = absl::FunctionRef<absl::StatusOr<v1::ComparisonResponse>(const v1::ComparisonRequest&)>;

// Visits the peer's entries above `after`, up to `last`. A membership change arrives as an empty entry.
absl::Status ScanPeerLog(AskPeer ask, std::uint64_t after, std::uint64_t last, EtcdLog::Visit visit);

}  // namespace cairn::kv::etcd::swap
