#include "kv/feature/recovery/objects/read_ahead.h"

#include <algorithm>

namespace cairn::kv::recovery {
namespace {

constexpr std::uint64_t kReadAheadBytes = 32 << 20;

}  // namespace

bool ReadAhead::MaybeRequest(const ObjectInfo& object) {
  std::uint64_t bytes = 0;
  for (const Requested& each : requested_) {
    if (each.object.name == object.name) return true;
    bytes += each.object.stored_bytes;
  }
  if (requested_.size() >= std::min(gets_, objects_.read_ahead()) ||
      object.stored_bytes > kReadAheadBytes - bytes)
    return false;
  const auto get = [&objects = objects_, name = object.name, max = max_bytes_] {
    return objects.Get(name, max);
  };
  // Deferred only if no thread can be started.
  requested_.push_back(
      {.object = object, .bytes = std::async(std::launch::async | std::launch::deferred, get)});
  return true;
}

absl::StatusOr<std::string> ReadAhead::Get(const std::string& name) {
  ++gets_;
  while (!requested_.empty() && requested_.front().object.name != name) requested_.pop_front();
  if (requested_.empty()) return objects_.Get(name, max_bytes_);
  absl::StatusOr<std::string> bytes = requested_.front().bytes.get();
  requested_.pop_front();
  return bytes;
}

}  // namespace cairn::kv::recovery
