#include "kv/api/rpc/stream_load.h"

#include <utility>

#include "kv/telemetry/usage/key_prefix.h"

namespace cairn::kv::api {

void StreamLoad::SetKey(std::string_view key) {
  const std::string_view prefix = usage::PrefixOf(key);
  if (prefix == prefix_) return;
  Flush();
  prefix_ = prefix;
}

void StreamLoad::Flush() {
  if (pending_.weight() == 0) return;
  shard_.Add({.user = user_, .address = connection_->address, .prefix = prefix_}, std::exchange(pending_, {}),
             std::chrono::steady_clock::now());
}

}  // namespace cairn::kv::api
