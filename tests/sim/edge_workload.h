#pragma once

#include <cstdint>
#include <string>

#include "etcd/rpc.pb.h"
#include "raft/base/payload.h"
#include "tests/sim/sim_clock.h"

namespace cairn::sim {

class Cluster;

// Requests that are only just accepted or only just rejected. Unlike a Client it waits for no response, so
// its requests overtake each other. The Referee checks every response.
class EdgeWorkload {
 public:
  explicit EdgeWorkload(Cluster& cluster) : cluster_(cluster) {}

  // Runs until Cluster::Heal().
  void Start();

 private:
  void Step();
  void Compact();
  void RejectableTxn();
  void ChangeAlarm();
  void Pipeline();
  void RenewLate();

  void SendAfter(SimClock::Micros delay, Payload command);
  [[nodiscard]] etcdserverpb::PutRequest NewPut(const std::string& key);
  // All keys, near the compact revision or the current one.
  [[nodiscard]] etcdserverpb::RangeRequest HistoricalRange();

  Cluster& cluster_;
  std::uint64_t values_ = 0;
  std::int64_t last_id_ = std::int64_t{1} << 40;  // For leases and sessions; above any Client's IDs.
};

}  // namespace cairn::sim
