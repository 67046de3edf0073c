#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/api/backend/backend.h"
#include "kv/api/rpc/server_call.h"
#include "kv/api/services/concurrency/queue_key.h"
#include "kv/model/revision.h"

namespace cairn::kv::api {

// A decoded Lock or Campaign request.
struct QueueRequest {
  std::string name;
  LeaseId lease{};  // 0: the server grants one.
  std::string value;
};

// A waiter that has reached the front: its key, its create revision, and a revision at which it was first.
struct QueueFront {
  const QueueKey& key;
  Revision created;
  Revision revision;
};

// The differences between Lock and Campaign. Must have static lifetime.
struct QueueRecipe {
  // The treatment of a value left by an earlier call with the same lease.
  enum class OldValue : std::uint8_t { kStays, kIsReplaced };

  absl::StatusOr<QueueRequest> (*decode)(std::string_view bytes);
  EncodedMessage (*encode_response)(const Backend& backend, const QueueFront& front);
  OldValue old_value;
  absl::Status (*key_is_gone)();  // The error if the key has expired or was deleted.
};

// A call that joins a queue and responds when its key is the front. It is unary on the wire but served as a
// stream: it may wait for hours, and a draining server waits for unary calls but ends streams.
std::unique_ptr<StreamDriver> MakeQueueCall(ServerCall& call, const QueueRecipe& recipe);

}  // namespace cairn::kv::api
