#include "kv/api/rpc/poller.h"

#include <algorithm>
#include <cstdint>
#include <future>
#include <utility>
#include <vector>

#include "kv/api/port/net/batch_scheduling.h"
#include "raft/base/assert.h"
#include "raft/replica/runtime/inline_executor.h"

namespace cairn::kv::api {

namespace {

constexpr int kDeadlinesUntilAbandoned = 60;
constexpr std::chrono::milliseconds kIdleTickDelay{900};  // Without calls, a tick only checks connections.
constexpr std::chrono::seconds kGoawayDelay{5};
constexpr std::chrono::seconds kGoawayInterval{15};

}  // namespace

Poller::Poller(Backend& backend, Http2Port& port, Options options)
    : backend_(backend),
      options_(std::move(options)),
      load_(backend.load.NewShard(std::chrono::steady_clock::now())),
      http2_(port, loop_, *this),
      thread_(options_.name, [this] { Run(); }) {}

Poller::~Poller() {
  loop_.Post([this] {
    http2_.CloseAll();
    ending_ = true;
  });
  thread_.Stop();
  loop_.inbox()->Close();
  CAIRN_ASSERT(streams_.empty(), "{} streams outlive their poller", streams_.size());
}

void Poller::Call(absl::FunctionRef<void()> job) {
  std::packaged_task<void()> task(job);
  const std::future<void> done = task.get_future();
  loop_.Post(std::move(task));
  done.wait();
}

void Poller::CallBegan() {
  ++calls_;
  backend_.live_calls.Begin();
}

void Poller::CallEnded() {
  --calls_;
  backend_.live_calls.End();
}

void Poller::TrackResponse(CallStream& stream, bool is_chunk) {
  large_responses_[&stream] = {.began = std::chrono::steady_clock::now(), .is_chunk = is_chunk};
}

void Poller::CancelStalledResponses(std::chrono::steady_clock::time_point now) {
  const std::uint64_t shortages = backend_.response_memory.files().shortages();
  const bool space_is_needed = std::exchange(shortages_, shortages) != shortages;
  std::erase_if(large_responses_, [&](const auto& entry) {
    const auto& [call, response] = entry;
    if (now - response.began < backend_.options.large_response_deadline) return false;
    // The response's records may keep a replaced store on disk, which no shortage shows.
    const bool abandoned =
        now - response.began >= kDeadlinesUntilAbandoned * backend_.options.large_response_deadline;
    if (!response.is_chunk && !space_is_needed && !abandoned) return false;
    call->Cancel();  // The call then ends as if the client had cancelled.
    return true;
  });
}

void Poller::Run() {
  auto now = std::chrono::steady_clock::now();
  auto next_tick = now + kTick;
  raft::InlineExecutor inline_executor;
  BatchScheduling scheduling;
  bool has_more_events = false;
  while (!ending_ || calls_ > 0) {
    if (!has_more_events && !http2_.has_turns() && !HasPacedWork()) {
      const bool is_idle =
          calls_ == 0 && !options_.on_tick && !http2_.holds_handshakes() && backend_.start_gate->is_open();
      loop_.RunOneUntil(is_idle ? next_tick + kIdleTickDelay : next_tick);
    }
    has_more_events = loop_.RunReady();
    now = std::chrono::steady_clock::now();
    if (now >= next_tick) {
      Tick(now);
      next_tick = now + kTick;
    }
    for (CompletionPacer* pacer : {&reads_, &writes_, &catch_up_}) pacer->BeginBatch();
    completions_.Deliver();
    http2_.RunTurns();
    // The requests of one round go to Raft together.
    if (!raft_.empty()) raft_.Flush();
    inline_executor.TakeTurn();
    // Long reads bring few packets, so there is nothing to batch.
    BatchScheduling::ReportInFlight(kv_calls_ - std::min(kv_calls_, backend_.range_worker.waiting()), now);
    scheduling.Update(now);
  }
}

void Poller::Tick(std::chrono::steady_clock::time_point now) {
  if (options_.on_tick) options_.on_tick(now);
  const auto milliseconds = now.time_since_epoch() / std::chrono::milliseconds(1);
  quiet_.Advance(raft::MonotonicTime{static_cast<std::uint64_t>(milliseconds)});
  http2_.Tick(now);
  for (const auto& [owner, on_tick] : tickers_) on_tick(now);
  CancelStalledResponses(now);
  if (backend_.limits.streams.is_reclaiming()) NotifyStreams(&StreamObserver::OnStreamsReclaimed);
  ReauthorizeStreams();
  if ((backend_.deps.corruption_state != nullptr && backend_.deps.corruption_state->is_corrupt()) ||
      !backend_.CheckOffers(Needs::kKeys).ok() || backend_.deps.degradation->rejects_requests())
    NotifyStreams(&StreamObserver::OnServiceLimited);
  // The delay lets a load balancer see /readyz fail, so that the clients reconnect to another member.
  if (!backend_.deps.degradation->is_degraded()) {
    next_goaway_ = now + kGoawayDelay;
  } else if (now >= next_goaway_ && !backend_.draining) {
    next_goaway_ = now + kGoawayInterval;
    http2_.SendGoaway();
  }
  if (now >= next_stream_load_) {
    next_stream_load_ = now + std::chrono::seconds(1);
    NotifyStreams(&StreamObserver::OnLoadDue);
  }
  if (now >= next_leader_check_ &&
      backend_.leader_wait.leaderless_time() >= backend_.options.election_timeout) {
    next_leader_check_ = now + backend_.options.election_timeout / 2;
    NotifyStreams(&StreamObserver::OnLeaderLost);
  }
}

void Poller::ReauthorizeStreams() {
  const std::shared_ptr<const auth::State> before = std::exchange(auth_state_, backend_.access.state());
  const std::uint64_t logouts = std::exchange(logouts_, backend_.access.logouts());
  if ((before != auth_state_ || logouts != logouts_) && auth_state_->enabled)
    NotifyStreams(&StreamObserver::OnAuthChanged);
}

void Poller::NotifyStreams(void (StreamObserver::*event)()) {
  const std::vector<StreamObserver*> streams(streams_.begin(), streams_.end());
  for (StreamObserver* stream : streams) (stream->*event)();
}

}  // namespace cairn::kv::api
