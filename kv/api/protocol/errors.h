#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "kv/api/protocol/methods.h"

namespace cairn::kv::api {

// Maps Raft's errors to etcd's codes and texts. The code is definite only if the request had no effect, and
// Unavailable if it may still take effect.
absl::Status ToEtcdError(const absl::Status& status);

absl::Status DeadlinePassed();
absl::Status RequestCanceled();
absl::Status InvalidClientApiVersion();
absl::Status TransferTookTooLong();
// grpc-go's error for a message over the receive limit.
absl::Status MessageTooLarge(std::size_t bytes, std::size_t limit);
absl::Status MalformedRequest(std::string_view message_type);
absl::Status NotImplemented(std::string_view method, std::string_view reason);
absl::Status UnknownMethod(std::string_view method);
absl::Status RequestMissing();  // The client half-closed without a message.

// Rewrites a learner's or quarantined member's rejection so that etcd's Go client of this
// `client-api-version` tries its next endpoint. Returns any other status unchanged.
absl::Status ForGoClient(absl::Status status, const Method& method, std::string_view api_version);

// The only error of a server after which etcd's Go client retries a write. The call must have had no effect.
absl::Status RetriedByGoClient();

}  // namespace cairn::kv::api
