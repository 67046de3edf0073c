#pragma once

#include <chrono>
#include <cstddef>

#include "kv/api/async/completion_queue.h"
#include "raft/replica/fairness/fair_queue.h"
#include "raft/replica/fairness/flow.h"

namespace cairn::kv::api {

// Delivers completions in bounded batches, and shares their time equally between flows. The poller reads its
// sockets between batches. Poller thread only.
class CompletionPacer {
 public:
  using Clock = std::chrono::steady_clock;
  using Now = Clock::time_point (*)();

  // A batch ends at either limit.
  static constexpr std::size_t kBatchSize = 128;
  static constexpr std::chrono::milliseconds kBatchTime{1};

  // Beyond those, this many completions of quiet flows need not wait for the next batch.
  static constexpr std::size_t kQuietReserve = 16;

  // Counts each completion in `quiet`, which the owner advances. Null: no flow is quiet.
  explicit CompletionPacer(raft::QuietFlows* quiet = nullptr, Now now = [] { return Clock::now(); });

  // Delivers at once if has_budget(), or from the reserve. `completion` must not move until delivered.
  void Deliver(raft::Flow flow, Completion& completion);
  void BeginBatch();

  // Whether nothing waits and the batch is not used up. If so, the caller may also do its work without a
  // completion, and Charge() for it.
  [[nodiscard]] bool has_budget() const { return empty() && !used_up(); }
  void Charge(raft::Flow flow, Clock::duration time);

  [[nodiscard]] bool empty() const { return waiting_.empty(); }

 private:
  struct Waiting {
    raft::Flow flow;
    Completion* completion = nullptr;
  };

  [[nodiscard]] bool used_up() const { return left_ == 0 || time_left_ <= Clock::duration::zero(); }
  void Run(const Waiting& next);

  raft::QuietFlows* const quiet_;
  const Now now_;
  raft::FairQueue<Waiting> waiting_;  // At most one per pending call.
  Clock::time_point waiting_since_;   // For the next batch.
  std::size_t left_ = kBatchSize;
  std::size_t reserve_left_ = kQuietReserve;
  Clock::duration time_left_ = kBatchTime;
};

}  // namespace cairn::kv::api
