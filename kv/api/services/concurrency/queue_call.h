#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/api/backend/backend.h"
#include "kv/api/rpc/generic_call.h"
#include "kv/api/services/concurrency/queue_key.h"
#include "kv/model/revision.h"

namespace cairn::kv::api {

// What a client asks of a queue.
struct QueueRequest {
  std::string name;
  LeaseId lease{};  // 0: it has none; one is granted.
  std::string value;
};

// Whoever has waited: its key, its creation, and a revision at which it was the front.
struct QueueFront {
  const QueueKey& key;
  Revision created;
  Revision revision;
};

// What Lock and Campaign do not have in common. Of static lifetime.
struct QueueRecipe {
  // What becomes of a value that the key has from an earlier call with the same lease.
  enum class OldValue : std::uint8_t { kStays, kIsReplaced };

  absl::StatusOr<QueueRequest> (*decode)(std::string_view bytes);
  grpc::ByteBuffer (*answer)(const Backend& backend, const QueueFront& front);
  OldValue old_value;
  absl::Status (*key_is_gone)();  // The lease has ended, or somebody deleted the key.
};

// A call that joins a queue and is answered when its key is the front.
//
// On the wire it is unary, but it is a StreamDriver and no UnaryCall: it may wait for hours, and a server
// that drains waits for its unary calls but ends its streams.
std::unique_ptr<StreamDriver> MakeQueueCall(GenericCall& call, const QueueRecipe& recipe);

}  // namespace cairn::kv::api
