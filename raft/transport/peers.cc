#include "raft/transport/peers.h"

#include <fmt/format.h>

#include <utility>

#include "raft/base/join_text.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"
#include "raft/transport/peer_url.h"

namespace cairn::raft {
namespace {

// Limits open incoming calls, established or not.
constexpr std::size_t kMaxAccepted = 256;

// Limits incoming calls that await a hello. The server delivers only whole messages, so each
// can hold megabytes. A new call evicts the oldest. A real member sends its hello at once, so
// idle callers cannot lock it out.
constexpr std::size_t kMaxUnidentified = 16;

// Limits guests. A member that missed membership changes sees only a few. Disconnected guests are evicted.
constexpr std::size_t kMaxGuests = 16;

// Limits the rejection reasons kept for log deduplication.
constexpr std::size_t kMaxLoggedRejections = 64;

// A member that is back within this time has merely restarted, and causes no warning.
constexpr std::chrono::seconds kRestartTime{10};

// A member that stops closes its streams before its listener, so a probe can come too early.
constexpr std::chrono::milliseconds kFirstProbeRetryDelay{20};
constexpr std::chrono::milliseconds kMaxProbeRetryDelay{2560};

Environment::Severity SeverityOfRejection(std::string_view reason, NodeId self) {
  // A member at its predecessor's URL dials itself until it has learnt of the removal.
  const bool reached_itself = reason.starts_with(fmt::format("member {:x} looks for ", self)) &&
                              reason.contains(fmt::format("where member {:x} listens", self));
  const bool is_usual =
      reached_itself || reason.ends_with(kAlreadyConnected) || reason.contains(kConnectedElsewhere);
  return is_usual ? Environment::Severity::kInfo : Environment::Severity::kWarning;
}

// The peer protocol carries a rejection only as the text of CheckHello(), so those words must stay.
Environment::Topic TopicOfRejection(std::string_view reason, NodeId self) {
  const auto has = [&](std::string_view words) { return reason.contains(words); };
  if (has(" looks for member ")) return Environment::Topic::kOtherMemberAtUrl;
  return has(fmt::format("member {:x} belongs to cluster ", self))
             ? Environment::Topic::kRejectedByOtherCluster
             : Environment::Topic::kOther;
}

}  // namespace

std::vector<std::string> Peers::TargetsOf(const PeerPort::Peer& peer) const {
  std::vector<PeerUrl> urls;
  for (const std::string& text : peer.urls) {
    absl::StatusOr<PeerUrl> url = ParsePeerUrl(text);
    if (url.ok()) {
      urls.push_back(*std::move(url));
    } else {
      environment_.Log(Environment::Severity::kWarning,
                       fmt::format("member {:x}: {}", peer.id, MessageOf(url.status())));
    }
  }
  return DialTargets(urls);
}

void Peers::SetPeers(const std::vector<PeerPort::Peer>& peers) {
  std::map<NodeId, Member> next;
  for (const PeerPort::Peer& peer : peers) {
    if (peer.id == environment_.self.self) continue;
    next[peer.id] = {
        .link = nullptr, .targets = TargetsOf(peer), .incarnation = peer.incarnation, .first_seen = {}};
  }
  {
    absl::MutexLock lock(&mu_);
    for (auto& [id, member] : next) {
      if (const Member* const known = Known(id)) {
        member.link = known->link;
        member.first_seen = known->first_seen;
      } else {
        member.link = std::make_shared<PeerLink>(id, environment_);
      }
    }
    members_.swap(next);
    for (const auto& [id, member] : members_) guests_.erase(id);
  }
  loop_.Post([this] { Reconcile(); });
}

const Peers::Member* Peers::Known(NodeId id) const {
  for (const auto* map : {&members_, &guests_}) {
    if (const auto found = map->find(id); found != map->end()) return &found->second;
  }
  return nullptr;
}

std::shared_ptr<PeerLink> Peers::Find(NodeId id) const {
  absl::MutexLock lock(&mu_);
  const Member* const known = Known(id);
  return known == nullptr ? nullptr : known->link;
}

bool Peers::IsConnected(NodeId id) const {
  const std::shared_ptr<PeerLink> link = Find(id);
  return link != nullptr && link->connected();
}

std::vector<std::shared_ptr<PeerLink>> Peers::Links() const {
  absl::MutexLock lock(&mu_);
  std::vector<std::shared_ptr<PeerLink>> links;
  links.reserve(members_.size() + guests_.size());
  for (const auto* map : {&members_, &guests_}) {
    for (const auto& [id, member] : *map) links.push_back(member.link);
  }
  return links;
}

std::vector<PeerStats> Peers::Stats() const {
  absl::MutexLock lock(&mu_);
  std::vector<PeerStats> stats;
  stats.reserve(members_.size());
  for (const auto& [id, member] : members_) stats.push_back(member.link->stats());
  return stats;
}

std::vector<std::string> Peers::Targets(NodeId id) const {
  absl::MutexLock lock(&mu_);
  const auto member = members_.find(id);
  return member == members_.end() ? std::vector<std::string>() : member->second.targets;
}

absl::StatusOr<Peers::Member*> Peers::Identify(const Hello& hello, bool removed) {
  const Member* const found = Known(hello.member);
  KnownMember known{.removed = removed, .incarnation = {}};
  if (found != nullptr) {
    known.incarnation = found->known();
    known.connected = found->link->connected_run();
  }
  CAIRN_RETURN_IF_ERROR(CheckHello(environment_.self, hello, known));
  if (const auto member = members_.find(hello.member); member != members_.end()) return &member->second;
  Member* const guest = FindOrAddGuest(hello.member);
  if (guest != nullptr) return guest;
  return absl::FailedPreconditionError(fmt::format(
      "member {:x} is not in the membership that member {:x} knows, and too many others are not, either",
      hello.member, environment_.self.self));
}

Peers::Member* Peers::FindOrAddGuest(NodeId id) {
  const auto found = guests_.find(id);
  if (found != guests_.end()) return &found->second;
  if (guests_.size() >= kMaxGuests) {
    std::erase_if(guests_, [](const auto& guest) { return !guest.second.link->connected(); });
  }
  if (guests_.size() >= kMaxGuests) return nullptr;
  CAIRN_PROBE("peer_guest");
  return &guests_
              .emplace(id, Member{.link = std::make_shared<PeerLink>(id, environment_),
                                  .targets = {},
                                  .incarnation = {},
                                  .first_seen = {}})
              .first->second;
}

absl::StatusOr<std::shared_ptr<PeerLink>> Peers::Admit(const Hello& hello) {
  using From = TransportHooks::IncarnationFrom;
  From from = From::kMember;
  const bool removed = WasRemoved(hello.member);
  {
    absl::MutexLock lock(&mu_);
    CAIRN_ASSIGN_OR_RETURN(Member* const member, Identify(hello, removed));
    // The incarnation is binding even if recording fails: its votes or acknowledgements may already count.
    if (!member->first_seen || member->first_seen->incarnation != hello.incarnation) {
      member->first_seen = {.incarnation = hello.incarnation};
    }
    if (member->first_seen->recorded) return member->link;
    if (member->incarnation) from = From::kMembership;
  }
  if (environment_.hooks.record_incarnation) {
    CAIRN_RETURN_IF_ERROR(
        Annotate(environment_.hooks.record_incarnation(hello.member, hello.incarnation, from),
                 fmt::format("member {:x} cannot be let in: recording its incarnation", hello.member)));
  }
  // The membership may have changed meanwhile.
  const bool removed_by_now = WasRemoved(hello.member);
  absl::MutexLock lock(&mu_);
  CAIRN_ASSIGN_OR_RETURN(Member* const member, Identify(hello, removed_by_now));
  if (member->first_seen && member->first_seen->incarnation == hello.incarnation) {
    member->first_seen->recorded = true;
  }
  return member->link;
}

void Peers::ReportRejectedStream(const std::string& reason) {
  handshakes_rejected_.fetch_add(1, std::memory_order_relaxed);
  {
    absl::MutexLock lock(&mu_);
    if (logged_rejections_.size() >= kMaxLoggedRejections) logged_rejections_.clear();
    if (!logged_rejections_.insert(reason).second) return;
  }
  environment_.Log(SeverityOfRejection(reason, environment_.self.self), "rejected a stream: " + reason,
                   TopicOfRejection(reason, environment_.self.self));
}

void Peers::LogOnce(NodeId id, Environment::Severity severity, const std::string& text,
                    Environment::Topic topic) {
  std::string& last = last_logged_[id];
  if (last == text) return;
  last = text;
  environment_.Log(severity, text, topic);
}

void Peers::OnAccepted(const std::shared_ptr<Exchange>& exchange) {
  accepted_.insert(exchange);
  unidentified_.push_back(exchange);
  if (closed_ || accepted_.size() > kMaxAccepted) exchange->Cancel();
  if (unidentified_.size() > kMaxUnidentified) {
    CAIRN_PROBE("peer_stranger_pushed_out");
    unidentified_.front()->Cancel();
    unidentified_.pop_front();
  }
}

void Peers::OnIdentified(const std::shared_ptr<Exchange>& exchange) { std::erase(unidentified_, exchange); }

void Peers::OnEstablished(const std::shared_ptr<Exchange>& exchange,
                          const std::shared_ptr<ByteStream>& replaced) {
  const NodeId id = exchange->link()->id();
  if (replaced != nullptr) {
    CAIRN_PROBE("peer_stream_replaced");
    replaced->Cancel();
  }
  // If the peer was removed and added again, a stream on its old link may remain. Only this closes it.
  std::shared_ptr<Exchange>& current = established_[id];
  if (current != nullptr && current != exchange) current->Cancel();
  current = exchange;
  last_logged_.erase(id);
  unreachable_since_.erase(id);
  environment_.Log(Environment::Severity::kInfo, fmt::format("connected to member {:x}", id));
}

void Peers::OnClosed(const std::shared_ptr<Exchange>& exchange, bool broken) {
  accepted_.erase(exchange);
  std::erase(unidentified_, exchange);
  if (exchange->rejected() && exchange->link() != nullptr) exchange->link()->CountRejection();
  if (!closed_) LogStreamEnd(*exchange, broken);
  if (broken) {
    // The peer may have been removed, added and connected anew by then.
    const auto current = established_.find(exchange->link()->id());
    if (current != established_.end() && current->second == exchange) established_.erase(current);
    ProbePeer(exchange->link(), kFirstProbeRetryDelay);
  }
  if (exchange->dialled()) {
    const auto dialer = dialers_.find(exchange->peer());
    if (dialer != dialers_.end()) dialer->second->OnClosed(*exchange);
  } else if (broken) {
    const auto dialer = dialers_.find(exchange->link()->id());
    if (dialer != dialers_.end()) dialer->second->Redial();
  }
}

void Peers::LogStreamEnd(const Exchange& exchange, bool broken) {
  if (exchange.rejected_as_removed() && environment_.hooks.on_removed) {
    environment_.hooks.on_removed(exchange.reason());
  }
  if (exchange.rejected()) {
    if (!exchange.dialled()) return;  // Already logged by OnRejected().
    return LogOnce(exchange.peer(), SeverityOfRejection(exchange.reason(), environment_.self.self),
                   exchange.reason(), TopicOfRejection(exchange.reason(), environment_.self.self));
  }
  if (broken) {
    const NodeId id = exchange.link()->id();
    return LogOnce(id, Environment::Severity::kInfo,
                   fmt::format("the stream with member {:x} broke: {}", id, exchange.reason()));
  }
  if (exchange.reason() == kNotAdmitted) return;  // The owner says why.
  if (exchange.dialled() && dialers_.contains(exchange.peer()) && !IsConnected(exchange.peer())) {
    const auto now = CompletionLoop::Clock::now();
    if (now - unreachable_since_.try_emplace(exchange.peer(), now).first->second < kRestartTime) return;
    LogOnce(exchange.peer(), Environment::Severity::kWarning,
            fmt::format("member {:x} does not respond at {}; still trying", exchange.peer(),
                        JoinText(Targets(exchange.peer()), " or ")));
  }
}

void Peers::ProbePeer(const std::shared_ptr<PeerLink>& link, std::chrono::milliseconds retry_delay) {
  if (closed_ || link->connected()) return;
  const std::vector<std::string> targets = Targets(link->id());
  // The peer is down only if all its addresses refuse the connection.
  auto targets_left = std::make_shared<std::size_t>(targets.size());
  const auto on_result = [this, link, retry_delay, targets_left](ReachabilityProbe::Result result) {
    if (closed_ || link->connected() || *targets_left == 0) return;
    if (result == ReachabilityProbe::Result::kRefused) {
      if (--*targets_left == 0) environment_.events->OnStreamBroken(link->id());
      return;
    }
    *targets_left = 0;
    if (retry_delay > kMaxProbeRetryDelay) return;
    loop_.After(retry_delay, [this, link, retry_delay] { ProbePeer(link, 2 * retry_delay); });
  };
  for (const std::string& target : targets) {
    auto probe = std::make_shared<std::shared_ptr<ReachabilityProbe>>();
    *probe = ReachabilityProbe::Start(environment_, loop_, target,
                                      [this, probe, on_result](ReachabilityProbe::Result result) {
                                        probes_.erase(*probe);
                                        on_result(result);
                                      });
    probes_.insert(*probe);
  }
}

bool Peers::IsStillAdmitted(const Exchange& exchange) const {
  const NodeId id = exchange.link()->id();
  if (WasRemoved(id)) return false;  // The peer's next handshake reports the removal.
  absl::MutexLock lock(&mu_);
  const Member* const member = Known(id);
  if (member == nullptr || member->link != exchange.link()) return false;
  const std::optional<Incarnation> known = member->known();
  return !known || known == exchange.incarnation();
}

void Peers::Reconcile() {
  if (closed_) return;
  for (const auto& [id, exchange] : established_) {
    if (!IsStillAdmitted(*exchange)) exchange->Cancel();
  }
  std::map<NodeId, std::vector<std::string>> to_dial;
  {
    absl::MutexLock lock(&mu_);
    for (const auto& [id, member] : members_) to_dial[id] = member.targets;
  }
  std::erase_if(dialers_, [&](const auto& dialer) { return !to_dial.contains(dialer.first); });
  std::erase_if(last_logged_, [&](const auto& each) { return !to_dial.contains(each.first); });
  std::erase_if(unreachable_since_, [&](const auto& each) { return !to_dial.contains(each.first); });
  for (auto& [id, targets] : to_dial) {
    std::unique_ptr<Dialer>& dialer = dialers_[id];
    if (dialer == nullptr) dialer = std::make_unique<Dialer>(environment_, loop_, *this, id);
    dialer->SetTargets(std::move(targets));
    dialer->Redial();
  }
}

void Peers::DialEarly(NodeId id) {
  if (const auto dialer = dialers_.find(id); dialer != dialers_.end()) dialer->second->SkipFirstPause();
}

void Peers::Disconnect(NodeId id) {
  if (const auto entry = established_.extract(id))
    entry.mapped()->Abandon("one of the two members has another process");
}

void Peers::RedialTls() {
  for (const auto& [id, dialer] : dialers_) dialer->RedialTls();
}

void Peers::Close() {
  closed_ = true;
  dialers_.clear();  // Cancels their streams.
  for (const auto& exchange : accepted_) exchange->Cancel();
  for (const auto& probe : probes_) probe->Cancel();
}

}  // namespace cairn::raft
