#pragma once

#include <absl/status/status.h>

#include "kv/model/message_writer.h"
#include "kv/model/revision.h"
#include "kv/store/response/response_memory.h"
#include "raft/replica/group.h"

namespace cairn::kv {

// The result of applying one command. It is the same on every member, so it has no member-specific header
// fields.
class KvResult final : public raft::ApplyResult {
 public:
  absl::Status status;              // etcd's code and text. If OK, `body` is the response.
  Revision revision;                // For the response header.
  EncodedMessage body;              // The encoded response message without its header field.
  ResponseReservation reservation;  // Accounts for the memory of `body`.
};

}  // namespace cairn::kv
