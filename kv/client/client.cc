#include "kv/client/client.h"

#include "kv/client/key_turns.h"
#include "kv/client/watch_loop.h"

namespace cairn::kv::client {

Client::Client(std::vector<Endpoint> endpoints, const ChannelOptions& options, std::size_t first)
    : endpoints_(std::move(endpoints), options, first),
      caller_(endpoints_),
      kv_(caller_),
      lease_(caller_),
      maintenance_(caller_),
      cluster_(caller_),
      auth_(caller_),
      lock_turns_(std::make_unique<KeyTurns>()),
      write_turns_(std::make_unique<KeyTurns>()),
      watch_loop_(std::make_unique<WatchLoop>(endpoints_, kv_)),
      lock_loop_(std::make_unique<WatchLoop>(endpoints_, kv_)) {}

Client::~Client() = default;

}  // namespace cairn::kv::client
