#include "kv/api/backend/request_queue.h"

#include <absl/time/time.h>

#include <algorithm>
#include <string>
#include <utility>

#include "kv/api/protocol/errors.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {

void CallCount::End() {
  if (count_.fetch_sub(1) != 1 || !awaited_.load()) return;
  const absl::MutexLock lock(&mu_);
  reached_zero_ = true;
}

bool CallCount::AwaitZero(std::chrono::steady_clock::time_point deadline) {
  const absl::MutexLock lock(&mu_);
  reached_zero_ = false;
  awaited_.store(true);
  const absl::Duration timeout = absl::FromChrono(deadline - std::chrono::steady_clock::now());
  const bool none = count_.load() == 0 || mu_.AwaitWithTimeout(absl::Condition(&reached_zero_), timeout);
  awaited_.store(false);
  return none;
}

namespace {

constexpr std::size_t kLargeRequestBytes = 16 << 10;
// A smaller request takes less memory than its call does.
constexpr std::size_t kSpilledRequestBytes = 4 << 10;

}  // namespace

RequestQueue::Queue& RequestQueue::QueueFor(std::size_t bytes) {
  return bytes < kLargeRequestBytes ? small_ : large_;
}

std::size_t RequestQueue::RequestsInFlight() const {
  const std::size_t pending = pending_.value();
  return pending - std::min(pending, waiting());
}

// Small requests may use the space that is kept for urgent ones, and one large request is always admitted:
// neither kind can starve the other.
bool RequestQueue::TryReserve(std::size_t bytes, raft::Priority priority, std::size_t requests) {
  if (requests > raft::BoundFor(priority, options_.max_requests_in_flight)) return false;
  const bool large = bytes >= kLargeRequestBytes;
  const std::size_t all = bytes_in_flight_.fetch_add(bytes, std::memory_order_relaxed) + bytes;
  std::size_t limit = options_.max_request_bytes_in_flight;
  if (!large) limit = raft::BoundFor(priority, raft::BoundFor(raft::Priority::kUrgent, limit));
  if (all > limit && (large ? large_in_flight_.load() > 0 : requests > 1)) {
    bytes_in_flight_.fetch_sub(bytes, std::memory_order_relaxed);
    return false;
  }
  if (large) ++large_in_flight_;
  return true;
}

bool RequestQueue::TryEnter(std::size_t bytes, raft::Priority priority) {
  if (priority == raft::Priority::kOrdinary && QueueFor(bytes).size.load() > 0) return false;
  return TryReserve(bytes, priority, RequestsInFlight());
}

void RequestQueue::WakeRemoved(Queue& queue, Waiter waiter, absl::Status status) {
  waiting_memory_bytes_ -= waiter.memory_bytes;
  --queue.size;
  waiter.wake(std::move(status));
}

bool RequestQueue::MaybeDisplaceFor(raft::Flow flow, std::size_t bytes) {
  const absl::MutexLock lock(&mu_);
  // The limit is on the number of requests, so the flow that has reached it is in the longer queue.
  Queue& queue = small_.size > large_.size ? small_ : large_;
  std::optional<Waiter> displaced = queue.waiters.DisplaceFor(flow, raft::CostOf(bytes, 1));
  if (!displaced) return false;
  WakeRemoved(queue, *std::move(displaced), errors::TooManyRequests());
  return true;
}

bool RequestQueue::Wait(raft::Flow flow, Bytes& request, const std::atomic<bool>& cancelled, Wake wake) {
  const std::size_t bytes = request.view.size();
  if (waiting() >= options_.max_waiting_requests && !MaybeDisplaceFor(flow, bytes)) return false;
  const bool spill = bytes >= kSpilledRequestBytes &&
                     waiting_memory_bytes_.load() + bytes > options_.max_request_bytes_in_flight;
  if (spill) {
    EncodedMessage message = {Bytes{.owner = nullptr, .view = request.view}};
    if (!files_.Spill(message).ok()) return false;
    request = std::move(message.front());
  } else {
    waiting_memory_bytes_ += bytes;
  }
  {
    const absl::MutexLock lock(&mu_);
    Queue& queue = QueueFor(bytes);
    queue.waiters.Push(flow, raft::CostOf(bytes, 1),
                       {.bytes = bytes,
                        .memory_bytes = spill ? 0 : bytes,
                        .cancelled = &cancelled,
                        .wake = std::move(wake)});
    ++queue.size;
  }
  AdmitWaiting();  // The last request in flight may have left meanwhile.
  return true;
}

void RequestQueue::Leave(std::size_t bytes) {
  bytes_in_flight_.fetch_sub(bytes, std::memory_order_relaxed);
  if (bytes >= kLargeRequestBytes) --large_in_flight_;
  if (waiting() > 0) AdmitWaiting();
}

bool RequestQueue::MaybeAdmitFirst(Queue& queue) {
  if (queue.waiters.empty()) return false;
  const Waiter& first = queue.waiters.front();
  if (!TryReserve(first.bytes, raft::Priority::kOrdinary, RequestsInFlight() + 1)) return false;
  WakeRemoved(queue, queue.waiters.Pop(), absl::OkStatus());
  return true;
}

void RequestQueue::AdmitWaiting() {
  const absl::MutexLock lock(&mu_);
  for (bool admitted = true; admitted;) {
    admitted = MaybeAdmitFirst(large_);
    if (MaybeAdmitFirst(small_)) admitted = true;
  }
}

void RequestQueue::Tick() {
  if (waiting() == 0) return;
  AdmitWaiting();  // Streams give back their bytes without Leave().
  const absl::MutexLock lock(&mu_);
  for (Queue* const queue : {&small_, &large_}) {
    for (Waiter& waiter : queue->waiters.RemoveIf([](const Waiter& each) { return each.cancelled->load(); }))
      WakeRemoved(*queue, std::move(waiter), RequestCanceled());
  }
}

}  // namespace cairn::kv::api
