#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "jepsen/history/operation.h"
#include "jepsen/workload/recorder.h"
#include "kv/client/endpoint.h"

namespace cairn::jepsen {

// By how much the nodes' clocks have gained on the true time so far, for certain and at most: what a lease
// may have lost.
struct ClocksGained {
  Nanoseconds least = 0;
  Nanoseconds most = 0;
};

// What a workload is given to work with.
struct Stage {
  std::vector<kv::client::Endpoint> endpoints;  // One for each node, in the order of the nodes.
  kv::client::ChannelOptions channel = {};      // With the login of the clients, if any.
  std::size_t clients_per_node = 2;
  std::optional<int> max_rate = {};  // Steps a second, of all clients together.
  std::uint64_t seed = 0;
  std::string prefix;  // What the names of all keys begin with: a run must find none of an earlier one.
  Recorder* recorder = nullptr;  // Outlives the workload. Any thread.
  // Since when the cluster has been whole, with nothing done to it; none while something is. Any thread.
  std::function<std::optional<Nanoseconds>()> whole_since = [] { return std::nullopt; };
  // Any thread.
  std::function<ClocksGained()> clocks = [] { return ClocksGained(); };
};

// Something that clients do to a cluster while it is being broken, all of it recorded. Whether what they saw
// is right is for the checkers to say (jepsen/checker/registry.h), from the history alone.
//
// The constructor starts its clients; then, from one thread and in this order, Stop(), ReadAtEnd(), the
// destructor.
class Workload {
 public:
  virtual ~Workload() = default;

  // Ends the clients. No operation of theirs is under way afterwards.
  virtual void Stop() = 0;

  // Once every node is back and reachable: what has to be there now, recorded like any operation. An error
  // says why it could not be read.
  virtual absl::Status ReadAtEnd() = 0;
};

// A line of the table in registry.cc: one for each file of this folder that has a workload.
struct WorkloadKind {
  std::string_view name;  // As the header of a history names it.
  std::string_view summary;
  std::unique_ptr<Workload> (*start)(const Stage& stage);
  bool in_mixed = true;  // False: only on demand, because it is expected to fail.
  // Operations a second that have to succeed for a run of it alone to say anything. One of several workloads
  // needs its share of that.
  double least_rate = 20;
  bool needs_auth = false;  // It runs only with --secure.
};
const std::vector<WorkloadKind>& WorkloadKinds();

}  // namespace cairn::jepsen
