#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "kv/config/settings.h"
#include "kv/datadir/identity.h"
#include "kv/node/resources/resources.h"
#include "raft/replica/runtime/node_clock.h"

namespace cairn::kv::node {

class Features;
class Ports;

// A running member. Owns all components, starts them in dependency order and stops them in reverse. Not
// thread-safe.
class Node {
 public:
  // Called from any thread, on a fatal error. Must not block or call the Node. If IsStorageReplaced() holds,
  // it must end the process.
  using FatalCallback = std::function<void(const absl::Status&)>;

  // Opens the data directory, recovers, connects to the peers and starts serving. An error is worded for the
  // operator and leaves nothing running. `ports` must outlive the Node.
  static absl::StatusOr<std::unique_ptr<Node>> Start(const Settings& settings, const Resources& resources,
                                                     std::shared_ptr<const raft::NodeClock> clock,
                                                     Ports& ports, std::unique_ptr<Features> features,
                                                     const std::optional<AdmittedMember>& admission,
                                                     FatalCallback on_fatal);
  virtual ~Node() = default;  // Calls Stop() with a zero timeout, unless already stopped.

  // Runs periodic work such as lease expiry, auto-compaction and digest comparison. Call about every 100 ms.
  // An error is final; if IsRemovalError() holds, the caller should stop gracefully.
  virtual absl::Status Step(std::chrono::steady_clock::time_point now) = 0;

  // Whether start-up is over: there is a leader, and this member is published or quarantined.
  [[nodiscard]] virtual bool IsReady() const = 0;

  // Transfers leadership, stops accepting requests, drains those in flight for up to `timeout`, and flushes
  // the store. Returns the flush's status; a failed flush loses nothing, because the log has all entries.
  virtual absl::Status Stop(std::chrono::milliseconds timeout) = 0;
};

}  // namespace cairn::kv::node
