#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/stubs/common.h>

namespace cairn {

// Allocates a message, including its fields, on `arena`.
template <typename Message>
[[nodiscard]] Message* NewArenaMessage(google::protobuf::Arena* arena) {
#if GOOGLE_PROTOBUF_VERSION >= 5026000
  return google::protobuf::Arena::Create<Message>(arena);
#else
  // Create() of these versions puts the fields on the heap.
  return google::protobuf::Arena::CreateMessage<Message>(arena);
#endif
}

}  // namespace cairn
