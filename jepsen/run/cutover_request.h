#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <stop_token>
#include <string>
#include <thread>

#include "jepsen/cluster/cluster.h"

namespace cairn::jepsen {

// Requests a cut-over or its abort, again and again until that has ended. It has its own thread, so that a
// slow response delays no fault.
class CutoverRequest {
 public:
  enum class Kind : std::uint8_t { kCutover, kAbort };
  struct State {
    bool accepted = false;  // A member has responded with its phase.
    bool ended = false;
    bool complete = false;  // cairn has taken over, even if an abort was requested.
    std::string last_response = "no response";
  };

  // Asks member `first`, and the next one after each error. `cluster` must outlive this object.
  CutoverRequest(TortureCluster& cluster, Kind kind, std::size_t first)
      : cluster_(cluster),
        kind_(kind),
        thread_([this, first](const std::stop_token& stop) { Loop(first, stop); }) {}

  State state() const ABSL_LOCKS_EXCLUDED(mu_);

 private:
  void Loop(std::size_t node, const std::stop_token& stop);
  // Returns false after an error.
  bool Ask(std::size_t node, const std::stop_token& stop) ABSL_LOCKS_EXCLUDED(mu_);

  TortureCluster& cluster_;
  const Kind kind_;
  mutable absl::Mutex mu_;
  State state_ ABSL_GUARDED_BY(mu_);
  std::jthread thread_;  // Last: it uses the other fields.
};

}  // namespace cairn::jepsen
