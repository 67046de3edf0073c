#include "raft/replica/runtime/inbox.h"

#include <utility>

namespace cairn::raft {
namespace {

// Approximate memory per message, excluding payloads.
constexpr std::size_t kMessageOverhead = 128;

std::size_t SizeOf(const PeerMessage& message) {
  std::size_t size = kMessageOverhead;
  if (const auto* raft_message = std::get_if<RaftMessage>(&message)) {
    if (const auto* append = std::get_if<AppendRequest>(&raft_message->body)) {
      for (const Entry& entry : append->entries) size += kMessageOverhead + entry.payload.size();
    }
  } else if (const auto* forwarded = std::get_if<ForwardedProposals>(&message)) {
    for (const auto& [id, payload] : forwarded->proposals) size += kMessageOverhead + payload.size();
  } else if (const auto* calls = std::get_if<LeaderCalls>(&message)) {
    for (const LeaderCalls::Call& call : calls->calls) size += kMessageOverhead + call.body.size();
  }
  return size;
}

}  // namespace

bool Inbox::AddRequests(Requests& requests) {
  std::unique_lock lock(mutex_);
  if (closed_) return false;
  for (Requests::Proposal& proposal : requests.proposals) {
    const std::size_t size = proposal.command.size();
    const Priority priority = limits_.priority_of(proposal.command.bytes());
    const bool fits =
        batch_.proposals.size() < BoundFor(priority, limits_.requests) &&
        (batch_.proposals.empty() || proposal_bytes_ + size <= BoundFor(priority, limits_.proposal_bytes));
    if (fits) {
      proposal_bytes_ += size;
      batch_.proposals.push_back(std::move(proposal));
    } else {
      batch_.proposals_rejected.push_back(std::move(proposal.done));
    }
  }
  for (ReadDone& read : requests.reads) {
    auto& place = batch_.reads.size() < limits_.requests ? batch_.reads : batch_.reads_rejected;
    place.push_back(std::move(read));
  }
  NotifyConsumer(std::move(lock));
  return true;
}

bool Inbox::Add(Event&& event) {
  std::unique_lock lock(mutex_);
  if (closed_) return false;
  batch_.events.push_back(std::move(event));
  NotifyConsumer(std::move(lock));
  return true;
}

bool Inbox::AddPeerMessages(NodeId from, std::vector<PeerMessage>& messages) {
  std::size_t size = 0;
  for (const PeerMessage& message : messages) size += SizeOf(message);
  std::unique_lock lock(mutex_);
  if (closed_ || (peer_bytes_ > 0 && peer_bytes_ + size > limits_.peer_bytes)) return false;
  peer_bytes_ += size;
  batch_.events.push_back(event::PeerMessages{.from = from, .messages = std::move(messages)});
  NotifyConsumer(std::move(lock));
  return true;
}

Inbox::Batch Inbox::Take(std::chrono::steady_clock::time_point deadline) {
  std::unique_lock lock(mutex_);
  while (batch_.empty()) {
    asleep_ = true;
    const bool timed_out = arrived_.wait_until(lock, deadline) == std::cv_status::timeout;
    asleep_ = false;
    if (timed_out) break;
  }
  // No new inline turn can start now, so a tick is delayed by at most one turn.
  arrived_.wait(lock, [this] { return !inline_turn_; });
  return TakeAll();
}

std::optional<Inbox::Batch> Inbox::MaybeBeginTurn() {
  const std::lock_guard lock(mutex_);
  if (!asleep_ || inline_turn_ || batch_.empty()) return std::nullopt;
  inline_turn_ = true;
  return TakeAll();
}

// Input that arrived during the turn is left to the consumer, since the calling thread has its own work.
void Inbox::EndTurn() {
  std::unique_lock lock(mutex_);
  inline_turn_ = false;
  if (!asleep_ || !batch_.empty()) Wake(std::move(lock));
}

void Inbox::Close() {
  std::unique_lock lock(mutex_);
  closed_ = true;
  Wake(std::move(lock));
}

Inbox::Batch Inbox::TakeAll() {
  proposal_bytes_ = 0;
  peer_bytes_ = 0;
  return std::exchange(batch_, {});
}

void Inbox::NotifyConsumer(std::unique_lock<std::mutex> lock) {
  if (!asleep_ || inline_turn_) return;
  if (runner_ == nullptr || !InlineExecutor::TrySchedule(*runner_)) Wake(std::move(lock));
}

// Notifies after unlocking, or the consumer might run at once and block on the mutex.
void Inbox::Wake(std::unique_lock<std::mutex> lock) {
  asleep_ = false;  // One wake-up is enough.
  lock.unlock();
  arrived_.notify_one();
}

}  // namespace cairn::raft
