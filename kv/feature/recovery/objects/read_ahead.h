#pragma once

#include <deque>
#include <future>
#include <string>

#include "kv/feature/recovery/objects/object_store.h"

namespace cairn::kv::recovery {

// Gets objects before a sequential reader needs them, each on a thread of its own. It starts with few, so a
// short read wastes little. The destructor waits for the requests in flight. Not thread-safe.
class ReadAhead {
 public:
  // `objects` must outlive it. `max_bytes` is that of ObjectStore::Get().
  ReadAhead(ObjectStore& objects, std::size_t max_bytes) : objects_(objects), max_bytes_(max_bytes) {}

  // Returns false if too many objects or bytes are requested already. Requests none twice.
  bool MaybeRequest(const ObjectInfo& object);
  // Also discards what was requested before `name`, or everything if `name` was not requested.
  absl::StatusOr<std::string> Get(const std::string& name);

 private:
  struct Requested {
    ObjectInfo object;
    std::future<absl::StatusOr<std::string>> bytes;
  };

  ObjectStore& objects_;
  const std::size_t max_bytes_;
  std::deque<Requested> requested_;
  std::size_t gets_ = 0;
};

}  // namespace cairn::kv::recovery
