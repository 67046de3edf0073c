#include "raft/transport/send_queue.h"

#include <utility>
#include <variant>

#include "raft/base/assert.h"
#include "raft/transport/codec.h"

namespace cairn::raft {
namespace {

// Extra capacity for messages without payloads.
constexpr std::size_t kReserveBytes = 1 << 20;

template <typename Body>
const Body* BodyOf(const PeerMessage& message) {
  const auto* core = std::get_if<RaftMessage>(&message);
  return core == nullptr ? nullptr : std::get_if<Body>(&core->body);
}

bool CarriesPayloads(const PeerMessage& message) {
  if (std::holds_alternative<ForwardedProposals>(message)) return true;
  const auto* append = BodyOf<AppendRequest>(message);
  return append != nullptr && !append->entries.empty();
}

// An append without entries is bulk data too: ahead of the entries that it follows, it would be rejected.
bool IsBulk(const PeerMessage& message, std::size_t bytes) {
  constexpr std::size_t kMaxUrgentBytes = 64 << 10;
  if (const auto* forwarded = std::get_if<ForwardedProposals>(&message))
    return !forwarded->urgent || bytes > kMaxUrgentBytes;
  return BodyOf<AppendRequest>(message) != nullptr;
}

}  // namespace

std::optional<SendQueue::Kind> SendQueue::KindOf(const PeerMessage& message) {
  if (BodyOf<HeartbeatRequest>(message) != nullptr) return kHeartbeat;
  if (BodyOf<HeartbeatReply>(message) != nullptr) return kHeartbeatReply;
  const auto* reply = BodyOf<AppendReply>(message);
  if (reply != nullptr && reply->accepted) return kAcknowledgement;
  return std::nullopt;
}

bool SendQueue::Supersedes(Kind kind, const PeerMessage& newer, const PeerMessage& older) {
  // Within one term, a later round or a higher match index implies the earlier ones.
  if (std::get<RaftMessage>(newer).term != std::get<RaftMessage>(older).term) return false;
  switch (kind) {
    case kHeartbeat:
      return BodyOf<HeartbeatRequest>(newer)->round >= BodyOf<HeartbeatRequest>(older)->round;
    case kHeartbeatReply:
      return BodyOf<HeartbeatReply>(newer)->round >= BodyOf<HeartbeatReply>(older)->round;
    case kAcknowledgement:
      return BodyOf<AppendReply>(newer)->match >= BodyOf<AppendReply>(older)->match;
    case kKinds:
      break;
  }
  CAIRN_ASSERT(false, "kind={}", static_cast<int>(kind));
}

SendQueue::Pushed SendQueue::Push(PeerMessage& message) {
  const std::optional<Kind> kind = KindOf(message);
  if (kind && newest_[*kind] && *newest_[*kind] >= control_.popped) {
    Item& waiting = control_.items[static_cast<std::size_t>(*newest_[*kind] - control_.popped)];
    if (Supersedes(*kind, message, waiting.message)) {
      waiting.message = std::move(message);
      return Pushed::kReplaced;
    }
  }
  const std::size_t bytes = EstimateBytes(message);
  Lane& lane = IsBulk(message, bytes) ? bulk_ : control_;
  const std::size_t bound = CarriesPayloads(message) ? max_bytes_ : max_bytes_ + kReserveBytes;
  const bool fits =
      this->bytes() + bytes <= bound || (&lane == &control_ && lane.bytes + bytes <= kReserveBytes);
  // An empty lane accepts a message of any size.
  if (!fits && !lane.items.empty()) return Pushed::kFull;
  if (kind) newest_[*kind] = control_.popped + control_.items.size();
  lane.items.emplace_back(std::move(message), bytes, pushed_++);
  lane.bytes += bytes;
  return Pushed::kAdded;
}

SendQueue::Lane& SendQueue::OldestLane() {
  if (control_.items.empty()) return bulk_;
  return bulk_.items.empty() || control_.items.front().number < bulk_.items.front().number ? control_ : bulk_;
}

std::vector<PeerMessage> SendQueue::TakeFrom(Lane* only, std::size_t max_bytes) {
  std::vector<PeerMessage> taken;
  std::size_t bytes = 0;
  while (true) {
    Lane& lane = only != nullptr ? *only : OldestLane();
    if (lane.items.empty()) return taken;
    Item& item = lane.items.front();
    bytes += item.bytes;
    if (bytes > max_bytes && !taken.empty()) return taken;
    taken.push_back(std::move(item.message));
    lane.bytes -= item.bytes;
    lane.items.pop_front();
    ++lane.popped;
  }
}

}  // namespace cairn::raft
