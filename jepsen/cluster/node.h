#pragma once

#include <absl/status/status.h>

#include <csignal>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "jepsen/cluster/clock_file.h"
#include "jepsen/cluster/process.h"
#include "jepsen/cluster/small_disk.h"
#include "jepsen/cluster/sync_gate.h"

namespace cairn::jepsen {

// Where a node is, and where it keeps what it has.
struct NodePlace {
  std::string name;
  std::uint16_t client_port = 0;
  std::uint16_t peer_port = 0;  // It listens here ...
  std::uint16_t proxy_port =
      0;                  // ... and tells the others this one (network.h); the same, if there is no proxy.
  std::string directory;  // Of its data; it makes `data` in it.
  std::string log;
  std::string address = "127.0.0.1";
  std::optional<int> network = {};  // Its network namespace, where it is not ours.
  bool gated = true;                // Whether its syncs pass the gate, and its clock can be changed.
  bool secure = false;              // Whether its ports use TLS.

  std::string url(std::uint16_t port) const;
  std::string peer_url() const;
};

// One node of a cluster of ours: its process, while there is one, and what of its surroundings a fault can
// change. Main thread only.
class Node {
 public:
  // `flags`: of all nodes, as the server takes them.
  Node(std::string server, NodePlace place, std::vector<std::string> flags,
       std::vector<std::string> environment);

  const NodePlace& place() const { return place_; }
  std::string data() const { return place_.directory + "/data"; }

  // `initial_cluster` as the flag takes it. `joins`: a running cluster has this member on its list already.
  struct Membership {
    std::string initial_cluster;
    bool joins = false;
  };
  void Join(Membership membership) { membership_ = std::move(membership); }

  absl::Status Start();
  void Kill();  // SIGKILL, and waits for the end.
  // SIGTERM, and SIGKILL after `patience`.
  ProcessEnd Stop(std::chrono::milliseconds patience);
  void Signal(int signal);  // Nothing, if it does not run.

  // Nothing holds the process up any more, its disk works and has room.
  void Restore();

  bool running() const { return process_ != nullptr && process_->running(); }
  pid_t pid() const { return process_ != nullptr ? process_->pid() : 0; }

  // A fault may make a server end by itself, and rightly so. Otherwise it is a reason to fail.
  // Calls come in pairs, and those of overlapping faults nest.
  void set_may_end(bool may_end) { may_end_ += may_end ? 1 : -1; }
  bool may_end() const { return may_end_ > 0; }
  // Whether it can do what it is asked to in time, an orderly end included.
  bool disk_works() const { return gate_.is_open() && !may_end(); }
  // If it did since last asked.
  std::optional<ProcessEnd> EndedByItself();

  SyncGate& gate() { return gate_; }
  ClockFile& clock() { return clock_; }
  SmallDisk* disk() { return disk_.get(); }  // Null: it shares that of the machine.
  void set_disk(std::unique_ptr<SmallDisk> disk) { disk_ = std::move(disk); }

 private:
  const std::string server_;
  const NodePlace place_;
  const std::vector<std::string> flags_;
  const std::vector<std::string> environment_;
  ClockFile clock_;
  Membership membership_;
  int may_end_ = 0;
  // In this order: the process goes first.
  std::unique_ptr<SmallDisk> disk_;
  SyncGate gate_;
  std::unique_ptr<Process> process_;
};

}  // namespace cairn::jepsen
