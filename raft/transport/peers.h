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
#include "raft/transport/reachability.h"

namespace cairn::raft {

// Owns the links, dialers and streams to the other members. Admits incoming streams and handles broken ones.
// The ExchangeHost methods run in a loop turn.
//
// It also admits guests: members of the same cluster that SetPeers() does not list. A lagging member may be
// able to learn of a membership change only from them.
class Peers final : public ExchangeHost {
 public:
  Peers(const Environment& environment, CompletionLoop& loop) : environment_(environment), loop_(loop) {}

  // Any thread.
  void SetPeers(const std::vector<PeerPort::Peer>& peers) ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::shared_ptr<PeerLink> Find(NodeId id) const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::vector<std::shared_ptr<PeerLink>> Links() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::vector<PeerStats> Stats() const ABSL_LOCKS_EXCLUDED(mu_);  // Excludes guests.
  [[nodiscard]] std::vector<std::string> Targets(NodeId id) const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::uint64_t strangers() const { return strangers_.load(std::memory_order_relaxed); }

  // Any thread; snapshot streams use it too. May block on the disk to record a new incarnation.
  absl::StatusOr<std::shared_ptr<PeerLink>> Admit(const Hello& hello) override ABSL_LOCKS_EXCLUDED(mu_);

  [[nodiscard]] bool IsConnected(NodeId id) const override ABSL_LOCKS_EXCLUDED(mu_);

  // Counts and logs a rejected incoming stream, suppressing repeated reasons. Any thread.
  void TellOfStranger(const std::string& reason) ABSL_LOCKS_EXCLUDED(mu_);

  // Loop turn only. Accepts Exchange calls, using `request` for each.
  void Listen(AcceptedStream::Request request);

  // Loop turn only. Cancels all streams and stops accepting and dialling.
  void Close();
  void RedialTls();

 private:
  struct Introduced {
    Incarnation incarnation;
    bool recorded = false;  // TransportHooks::record_incarnation succeeded.
  };
  struct Member {
    std::shared_ptr<PeerLink> link;
    std::vector<std::string> targets;
    std::optional<Incarnation> incarnation;  // From the membership.
    std::optional<Introduced> introduced;    // The first seen; used until the membership has one.
    [[nodiscard]] std::optional<Incarnation> known() const {
      if (incarnation || !introduced) return incarnation;
      return introduced->incarnation;
    }
  };

  void OnAccepted(const std::shared_ptr<Exchange>& exchange) override;
  void OnIntroduced(const std::shared_ptr<Exchange>& exchange) override;
  void OnAgreed(const std::shared_ptr<Exchange>& exchange,
                const std::shared_ptr<ByteStream>& replaced) override;
  void OnTurnedAway(const std::string& reason) override { TellOfStranger(reason); }
  void OnOver(const std::shared_ptr<Exchange>& exchange, bool broken) override;

  void AcceptNext();
  // Returns the sender of `hello`, or the reason to reject it. `removed` is the result of WasRemoved().
  absl::StatusOr<Member*> Recognise(const Hello& hello, bool removed) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Null if there are too many guests.
  Member* Welcome(NodeId id) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  // Member or guest; null if neither.
  [[nodiscard]] const Member* Known(NodeId id) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  [[nodiscard]] bool WasRemoved(NodeId id) const ABSL_LOCKS_EXCLUDED(mu_) {
    return environment_.hooks.was_removed && environment_.hooks.was_removed(id);
  }
  // Brings streams and dialers in line with the members.
  void Reconcile() ABSL_LOCKS_EXCLUDED(mu_);
  void AskWhetherItLives(const std::shared_ptr<PeerLink>& link);
  // Logs a message about a member, unless it repeats the last one since the member was connected.
  void TellOnce(NodeId id, Environment::Severity severity, const std::string& sentence);
  void TellWhy(const Exchange& exchange, bool broken);
  [[nodiscard]] bool MayTalk(const Exchange& exchange) const ABSL_LOCKS_EXCLUDED(mu_);
  std::vector<std::string> TargetsOf(const PeerPort::Peer& peer) const;

  const Environment& environment_;
  CompletionLoop& loop_;
  std::atomic<std::uint64_t> strangers_{0};

  mutable absl::Mutex mu_;
  std::map<NodeId, Member> members_ ABSL_GUARDED_BY(mu_);
  std::map<NodeId, Member> guests_ ABSL_GUARDED_BY(mu_);  // None of them is in members_.
  std::set<std::string> told_of_strangers_ ABSL_GUARDED_BY(mu_);

  // In the loop's turn only.
  AcceptedStream::Request request_;
  bool closed_ = false;
  std::map<NodeId, std::unique_ptr<Dialer>> dialers_;
  std::set<std::shared_ptr<Exchange>> accepted_;        // Open incoming calls.
  std::deque<std::shared_ptr<Exchange>> strangers_in_;  // Awaiting a hello, oldest first.
  std::map<NodeId, std::shared_ptr<Exchange>> agreed_;  // Each connected peer's stream.
  std::set<std::shared_ptr<Reachability>> questions_;
  std::map<NodeId, std::string> told_;  // Last message logged for each disconnected member.
  std::map<NodeId, CompletionLoop::Clock::time_point> unreachable_since_;
};

}  // namespace cairn::raft
