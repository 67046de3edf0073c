#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "cairn/peer_report.pb.h"
#include "kv/membership/plan.h"
#include "kv/supervisor/timing.h"

namespace cairn::kv::supervisor {

// The sender of a report, from whichever part it has. 0: a process without a member.
[[nodiscard]] raft::NodeId SenderOf(const v1::PeerReport& report);
[[nodiscard]] raft::ClusterId ClusterOf(const v1::PeerReport& report);

// What a member knows of the others: what each address last responded, and what each member last reported.
// Every automatic decision and `doctor` read this view. Not thread-safe.
class PeerView {
 public:
  struct Stream {
    raft::RunId run;
    std::uint64_t number = 0;  // Changes with each connection.
    std::uint64_t frames_received = 0;

    friend bool operator==(const Stream& a, const Stream& b) {
      return a.run == b.run && a.number == b.number;
    }
  };
  using Streams = std::map<raft::NodeId, Stream>;

  struct Peer {
    v1::PeerReport report;  // Invariant: it has the health report.
    Time time;
  };

  // Call before anything else, each time that the member wakes.
  void Update(const ClusterView& cluster, Streams streams, Time now);

  // Returns the `wanted` URLs that have no call in flight, and have had none since the given time.
  std::vector<std::string> BeginCalls(const std::map<std::string, Time>& wanted, const Members& members);
  void OnCallEnded(const std::string& url, absl::StatusOr<v1::PeerReport> result);
  // Takes the report of a member of this cluster, and returns whether it did. REQUIRES: !IsSecondProcess().
  bool AddReport(const v1::PeerReport& report);

  // Whether another process than the sender has its member's stream. The sender then has a copy of that
  // member's directory, or has just restarted. Either way, what it says is not yet that member's word.
  [[nodiscard]] bool IsSecondProcess(const v1::PeerReport& report) const;

  // Null unless a call that ended at `since` or later has a response.
  [[nodiscard]] const v1::PeerReport* ResponseAt(const std::string& url, Time since) const;
  // Likewise at any of the member's URLs, from a process with its identity.
  [[nodiscard]] const v1::PeerReport* ResponseOf(const MemberInfo& member, Time since) const;
  [[nodiscard]] bool HasResults(const MemberInfo& member, Time since) const;  // Responses or errors.
  [[nodiscard]] bool Hangs(const MemberInfo& member) const;  // The last call to each of its URLs timed out.

  [[nodiscard]] const Peer* Find(raft::NodeId id) const;  // Also after that member has stopped.
  [[nodiscard]] const std::map<raft::NodeId, Peer>& all() const { return peers_; }
  // Null unless the report is from the process at the other end of the member's stream.
  [[nodiscard]] const v1::PeerReport* ConnectedReport(raft::NodeId id) const;

 private:
  struct Address {
    std::optional<Time> began = {};  // Of the last call.
    bool is_in_flight = false;
    std::optional<Time> ended = {};  // Of the last call that has.
    absl::StatusOr<v1::PeerReport> result = absl::UnavailableError("no call has ended");
  };

  [[nodiscard]] bool HasResultAt(const std::string& url, Time since) const;

  Time now_;
  raft::ClusterId cluster_;
  Streams streams_;
  std::map<std::string, Address> addresses_;
  std::map<raft::NodeId, Peer> peers_;
};

}  // namespace cairn::kv::supervisor
