#pragma once

#include <google/protobuf/arena.h>
#include <google/protobuf/stubs/common.h>

namespace cairn {

// A message that lives on the arena, and so do its fields.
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
