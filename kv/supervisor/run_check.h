#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <vector>

#include "kv/supervisor/step.h"

namespace cairn::kv::supervisor {

// Decides which process of each peer this member listens to. A copy of a directory has the member's ID,
// incarnation and certificates, so only the random run ID of each start tells two processes apart.
//
// A process is admitted unless there is positive evidence against it, and is rejected only while that lasts.
// Silence at its URL is no evidence: DNS lags, and some members can only dial out.
class RunCheck {
 public:
  // What a process of this cluster says of itself, in a hello or a report.
  struct Process {
    raft::NodeId member;
    raft::Incarnation incarnation;
    raft::RunId run;                   // 0: the caller has only sent a probe.
    raft::Index last;                  // The end of the process's log. 0: unknown, or of another history.
    std::uint64_t token_checksum = 0;  // 0 if it advertises the recorded URL.
    bool was_dialled = false;          // This member has just reached it at the recorded URL.
  };

  struct Verdict {
    // A process that is kept waiting gets no stream with this member, but may use its others.
    enum class Kind : std::uint8_t { kAdmitted, kKeptWaiting, kRejected };
    Kind kind;
    std::string evidence = {};  // For kRejected.
  };

  explicit RunCheck(const raft::Lineage& recorded);

  // A process that is not admitted is expected to try again.
  [[nodiscard]] Verdict Judge(const Situation& situation, const Process& process);
  [[nodiscard]] bool Rejects(const Situation& situation, const v1::PeerReport& report) const;
  void Run(const Step& step, raft::LineageTracker& lineage);

  // A committed index that the member's log is known to have held durably.
  [[nodiscard]] raft::Index Acknowledged(raft::NodeId member) const;
  void OnAcknowledged(raft::NodeId member, raft::Index index);

  void CheckInvariants(const Step& step) const;

 private:
  // A process that asks for a member's place, and has no stream yet.
  struct Claim {
    Process process;
    Time first;
    Time last;
    Time next_entry = {};
    bool has_met_rival = false;  // The process was at the recorded URL, while a complete log ran elsewhere.
  };
  struct Ping {
    PeerView::Stream stream;  // The stream's state when the ping was sent.
    Time sent;
  };
  struct Peer {
    std::optional<raft::RunId> admitted = {};  // The run that last had the stream.
    std::optional<Ping> ping = {};
    raft::Index acknowledged = {};
    raft::Index recorded = {};  // In the lineage. Invariant: recorded <= acknowledged.
    raft::Index claimed = {};   // The end of the longest log with which a process of it has started.
  };

  [[nodiscard]] Verdict VerdictOn(const Situation& situation, const Claim& claim) const;
  [[nodiscard]] Verdict VerdictOnOlderLog(const Situation& situation, const Claim& claim,
                                          bool is_at_url) const;
  [[nodiscard]] bool HasOlderLog(const Process& process) const;
  void NoteRival(const Situation& situation, raft::NodeId member, raft::RunId run);
  void Investigate(const Step& step, Claim& claim) const;
  void CheckDisputedStream(const Step& step, raft::NodeId member, Peer& peer);
  void RecordAcknowledged(const Step& step, raft::LineageTracker& lineage);

  std::vector<Claim> claims_;
  std::map<raft::NodeId, Peer> peers_;
  Time next_record_;
};

}  // namespace cairn::kv::supervisor
