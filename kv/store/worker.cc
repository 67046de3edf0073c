#include "kv/store/worker.h"

#include <array>
#include <utility>

#include "raft/thread/thread.h"

namespace cairn::kv {
namespace {

class ThreadWorker final : public Worker {
 public:
  explicit ThreadWorker(std::chrono::milliseconds pause)
      : pause_(pause), thread_("cairn-store", [this] { Run(); }) {}
  ~ThreadWorker() override { Stop(); }
  ThreadWorker(const ThreadWorker&) = delete;
  ThreadWorker& operator=(const ThreadWorker&) = delete;

  void Post(Urgency urgency, Task task) override {
    absl::MutexLock lock(&mu_);
    if (stopped_) return;
    queues_[static_cast<std::size_t>(urgency)].push_back(std::move(task));
  }

  void Stop() override {
    {
      absl::MutexLock lock(&mu_);
      stopped_ = true;
    }
    thread_.Stop();
    // Tasks are destroyed after the join, because they may own objects that must outlive the thread.
    Queues dropped;
    absl::MutexLock lock(&mu_);
    dropped.swap(queues_);
  }

 private:
  static constexpr std::array kPauses = {0, 1, 10};  // Before a task of each urgency.
  using Queues = std::array<std::deque<Task>, kPauses.size()>;

  // The number of queues if all are empty.
  std::size_t MostUrgent() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    std::size_t urgency = 0;
    while (urgency < queues_.size() && queues_[urgency].empty()) ++urgency;
    return urgency;
  }

  // Null once it is stopped.
  Task AwaitTask() {
    absl::MutexLock lock(&mu_);
    std::size_t urgency = queues_.size();
    const auto interrupted = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
      return stopped_ || MostUrgent() < urgency;
    };
    mu_.Await(absl::Condition(&interrupted));
    if (stopped_) return nullptr;
    urgency = MostUrgent();
    // The pause yields disk and CPU to requests.
    if (kPauses[urgency] > 0)
      mu_.AwaitWithTimeout(absl::Condition(&interrupted), absl::FromChrono(kPauses[urgency] * pause_));
    if (stopped_) return nullptr;
    urgency = MostUrgent();
    if (!queues_.back().empty()) later_pauses_ += kPauses[urgency];
    if (later_pauses_ >= kPauses.back()) {
      later_pauses_ = 0;
      urgency = queues_.size() - 1;
    }
    std::deque<Task>& queue = queues_[urgency];
    Task task = std::move(queue.front());
    queue.pop_front();
    return task;
  }

  void Run() {
    while (Task task = AwaitTask()) task();
  }

  const std::chrono::milliseconds pause_;
  absl::Mutex mu_;
  Queues queues_ ABSL_GUARDED_BY(mu_);
  int later_pauses_ ABSL_GUARDED_BY(mu_) = 0;  // How long the last queue's first task has waited.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  Thread thread_;  // Last: it uses the other fields.
};

class InlineWorker final : public Worker {
 public:
  void Post(Urgency urgency, Task task) override {
    queue_.Post(urgency, std::move(task));
    if (running_) return;  // The outer Post() will run the task.
    running_ = true;
    queue_.RunAll();
    running_ = false;
  }
  void Stop() override { queue_.Stop(); }

 private:
  ManualWorker queue_;
  bool running_ = false;
};

}  // namespace

void ManualWorker::Post(Urgency urgency, Task task) {
  if (stopped_) return;
  (urgency == Urgency::kSoon ? soon_ : idle_).push_back(std::move(task));
}

void ManualWorker::Stop() {
  stopped_ = true;
  soon_.clear();
  idle_.clear();
}

bool ManualWorker::RunOne() {
  std::deque<Task>& queue = soon_.empty() ? idle_ : soon_;
  if (queue.empty()) return false;
  Task task = std::move(queue.front());
  queue.pop_front();
  std::move(task)();
  return true;
}

void ManualWorker::RunAll() {
  while (RunOne()) {
  }
}

std::unique_ptr<Worker> MakeThreadWorker(std::chrono::milliseconds pause) {
  return std::make_unique<ThreadWorker>(pause);
}
std::unique_ptr<Worker> MakeInlineWorker() { return std::make_unique<InlineWorker>(); }

}  // namespace cairn::kv
