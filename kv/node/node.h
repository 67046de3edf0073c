#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <functional>
#include <memory>
#include <optional>

#include "kv/config/settings.h"
#include "kv/datadir/repair_files.h"
#include "kv/integrity/repair/runtime/damage.h"
#include "kv/integrity/repair/runtime/offline_repair.h"
#include "kv/node/resources/resources.h"
#include "raft/replica/runtime/node_clock.h"

namespace cairn::node {

// A running member: all parts, put together in the order in which they need each other, and taken apart in
// the opposite one. Not thread-safe; owned by main.
class Node {
 public:
  // Called at most once, from any thread, when the member cannot go on. Must not block or call the node.
  using FatalCallback = std::function<void(const absl::Status&)>;

  // Opens the data directory, recovers, joins the other members and serves. An error is a sentence for the
  // person who started it; nothing runs then. `repairs` must not change while the node exists.
  static absl::StatusOr<std::unique_ptr<Node>> Start(const Settings& settings, const Resources& resources,
                                                     std::shared_ptr<const raft::NodeClock> clock,
                                                     const RepairHistory& repairs, FatalCallback on_fatal);
  virtual ~Node() = default;  // As Stop() without patience, if that was not called.

  // To be called about every 100 ms: publishes what this member is until the cluster knows it, logs who
  // leads, and does what a leader does by the clock. An error is final; if TellsOfRemoval(), an orderly end
  // is due.
  virtual absl::Status Step(std::chrono::steady_clock::time_point now) = 0;

  // Whether start-up is over: there is a leader, and this member is published or quarantined.
  [[nodiscard]] virtual bool IsReady() const = 0;

  // Set once this member is quarantined and the others can repair it. The owner then stops it.
  [[nodiscard]] virtual std::optional<Damage> RepairableDamage() const = 0;

  // Hands leadership over, stops accepting, lets requests in flight finish, makes everything durable. After
  // `patience` what is left is cut off. The error is that of the last flush: the log still has everything.
  virtual absl::Status Stop(std::chrono::milliseconds patience) = 0;
};

// Runs RepairOffline() with the ports, TLS files and store options of the member. REQUIRES: no Node exists.
absl::Status RepairMember(const Settings& settings, const Resources& resources, Damage damage,
                          IfRepairFails if_fails, RepairHistory& history);

}  // namespace cairn::node
