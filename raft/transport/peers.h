#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "raft/transport/dialer.h"
#include "raft/transport/environment.h"
#include "raft/transport/exchange.h"
#include "raft/transport/peer_link.h"

namespace cairn::raft {

// Owns the links, dialers and streams to the other members. Admits incoming streams and handles broken ones.
// The ExchangeHost methods run in a loop turn.
//
// This class also admits guests: members of the same cluster that SetPeers() does not list. A lagging member
// may be able to learn of a membership change only from them.
class Peers final : public ExchangeHost {
 public:
  Peers(const Environment& environment, CompletionLoop& loop) : environment_(environment), loop_(loop) {}

  // Any thread.
  void SetPeers(const std::vector<PeerPort::Peer>& peers) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::shared_ptr<PeerLink> Find(NodeId id) const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::vector<std::shared_ptr<PeerLink>> Links() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::vector<PeerStats> Stats() const ABSL_LOCKS_EXCLUDED(mu_);  // Excludes guests.
  [[nodiscard]] std::vector<std::string> Targets(NodeId id) const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::uint64_t handshakes_rejected() const {
    return handshakes_rejected_.load(std::memory_order_relaxed);
  }

  // Any thread; snapshot streams use it too. May block on the disk to record a new incarnation.
  absl::StatusOr<std::shared_ptr<PeerLink>> Admit(const Hello& hello) override ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool IsConnected(NodeId id) const override ABSL_LOCKS_EXCLUDED(mu_);

  // Counts and logs a rejected incoming stream, suppressing repeated reasons. Any thread.
  void ReportRejectedStream(const std::string& reason) ABSL_LOCKS_EXCLUDED(mu_);

  // Loop turn only. Cancels all streams and stops accepting and dialling.
  void Close();
  void BeginClose() { closed_ = true; }  // Only stops logging and probing.
  void RedialTls();
  void DialEarly(NodeId id);
  void Disconnect(NodeId id);

 private:
  struct SeenIncarnation {
    Incarnation incarnation;
    bool recorded = false;  // TransportHooks::record_incarnation succeeded.
  };
  struct Member {
    std::shared_ptr<PeerLink> link;
    std::vector<std::string> targets;
    std::optional<Incarnation> incarnation;     // From the membership.
    std::optional<SeenIncarnation> first_seen;  // The first seen; used until the membership has one.
    [[nodiscard]] std::optional<Incarnation> known() const {
      if (incarnation || !first_seen) return incarnation;
      return first_seen->incarnation;
    }
  };

  void OnAccepted(const std::shared_ptr<Exchange>& exchange) override;
  void OnIdentified(const std::shared_ptr<Exchange>& exchange) override;
  void OnEstablished(const std::shared_ptr<Exchange>& exchange,
                     const std::shared_ptr<ByteStream>& replaced) override;
  void OnRejected(const std::string& reason) override { ReportRejectedStream(reason); }
  void OnClosed(const std::shared_ptr<Exchange>& exchange, bool broken) override;

  // Returns the sender of `hello`, or the reason to reject it. `removed` is the result of WasRemoved().
  absl::StatusOr<Member*> Identify(const Hello& hello, bool removed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Null if there are too many guests.
  Member* FindOrAddGuest(NodeId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Member or guest; null if neither.
  [[nodiscard]] const Member* Known(NodeId id) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool WasRemoved(NodeId id) const ABSL_LOCKS_EXCLUDED(mu_) {
    return environment_.hooks.was_removed && environment_.hooks.was_removed(id);
  }
  // Brings streams and dialers in line with the members.
  void Reconcile() ABSL_LOCKS_EXCLUDED(mu_);
  void ProbePeer(const std::shared_ptr<PeerLink>& link, std::chrono::milliseconds retry_delay);
  // Logs a message about a member, unless it repeats the last one since the member was connected.
  void LogOnce(NodeId id, Environment::Severity severity, const std::string& text,
               Environment::Topic topic = Environment::Topic::kOther);
  void LogStreamEnd(const Exchange& exchange, bool broken);
  [[nodiscard]] bool IsStillAdmitted(const Exchange& exchange) const ABSL_LOCKS_EXCLUDED(mu_);
  std::vector<std::string> TargetsOf(const PeerPort::Peer& peer) const;

  const Environment& environment_;
  CompletionLoop& loop_;
  std::atomic<std::uint64_t> handshakes_rejected_{0};

  mutable absl::Mutex mu_;
  std::map<NodeId, Member> members_ ABSL_GUARDED_BY(mu_);
  std::map<NodeId, Member> guests_ ABSL_GUARDED_BY(mu_);  // None of them is in members_.
  std::set<std::string> logged_rejections_ ABSL_GUARDED_BY(mu_);

  // In the loop's turn only.
  bool closed_ = false;
  std::map<NodeId, std::unique_ptr<Dialer>> dialers_;
  std::set<std::shared_ptr<Exchange>> accepted_;             // Open incoming calls.
  std::deque<std::shared_ptr<Exchange>> unidentified_;       // Awaiting a hello, oldest first.
  std::map<NodeId, std::shared_ptr<Exchange>> established_;  // Each connected peer's stream.
  std::set<std::shared_ptr<ReachabilityProbe>> probes_;
  std::map<NodeId, std::string> last_logged_;  // Last message logged for each disconnected member.
  std::map<NodeId, CompletionLoop::Clock::time_point> unreachable_since_;
};

}  // namespace cairn::raft
