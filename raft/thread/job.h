#pragma once

#include <algorithm>
#include <chrono>
#include <condition_variable>
#include <cstddef>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <stop_token>
#include <utility>
#include <vector>

#include "raft/thread/thread.h"

namespace cairn {

// Background work that blocks for a while and then pauses, on the process's pool "cairn-jobs". No job waits
// for another: the pool starts a thread whenever all of its threads are busy. They end with the last Job.
//
// As with a Thread, destroying or assigning to a Job calls Stop(). Only Wake() is thread-safe, and not beside
// those.
class Job {
 public:
  using Clock = std::chrono::steady_clock;
  using Pause = std::optional<Clock::duration>;  // Until the next run. Nullopt: until Wake().
  using Body = std::move_only_function<Pause(const std::stop_token&)>;

  Job() = default;
  // The first run is due at once.
  explicit Job(Body body) : pool_(Pool::Get()), entry_(new Entry{std::move(body)}) { pool_->Add(*entry_); }
  Job(Job&&) = default;
  Job& operator=(Job&& other) noexcept {
    Stop();
    pool_ = std::move(other.pool_);
    entry_ = std::move(other.entry_);
    return *this;
  }
  ~Job() { Stop(); }

  // Ends the pause, or the next one if the body runs. Does nothing after Stop().
  void Wake() {
    if (entry_ != nullptr) pool_->Wake(*entry_);
  }
  void RequestStop() {  // No further run begins. Does not wait.
    if (entry_ != nullptr) entry_->stop.request_stop();
  }
  void Stop() {  // Also waits for the body to return.
    if (entry_ == nullptr) return;
    RequestStop();
    pool_->Remove(*entry_);
    entry_.reset();
    pool_.reset();
  }

 private:
  static constexpr Clock::time_point kNever = Clock::time_point::max();

  struct Entry {
    Body body;
    std::stop_source stop = {};
    Clock::time_point due = {};  // This and the next are under the pool's mutex.
    bool runs = false;
  };

  class Pool {
   public:
    static std::shared_ptr<Pool> Get() {
      static std::mutex mutex;
      static std::weak_ptr<Pool> current;
      const std::lock_guard lock(mutex);
      std::shared_ptr<Pool> pool = current.lock();
      if (pool == nullptr) current = pool = std::make_shared<Pool>();
      return pool;
    }

    ~Pool() {
      const std::lock_guard lock(mutex_);  // Released before the threads are joined.
      ending_ = true;
      changed_.notify_all();
      vacant_.notify_all();
    }

    void Add(Entry& entry) {
      const std::lock_guard lock(mutex_);
      entries_.push_back(&entry);
      EnsureIdleThread();
      changed_.notify_one();
    }

    void Wake(Entry& entry) {
      const std::lock_guard lock(mutex_);
      entry.due = {};
      changed_.notify_one();
    }

    void Remove(Entry& entry) {
      std::unique_lock lock(mutex_);
      returned_.wait(lock, [&] { return !entry.runs; });
      std::erase(entries_, &entry);
    }

   private:
    void EnsureIdleThread() {
      if (busy_ == threads_.size() && busy_ < entries_.size())
        threads_.emplace_back("cairn-jobs", [this] { Loop(); });
    }

    // Only one idle thread waits for the next job, so that a timer wakes no others. Null at the end.
    Entry* AwaitDue(std::unique_lock<std::mutex>& lock) {
      const auto due_of = [](const Entry* each) {
        return each->runs || each->stop.stop_requested() ? kNever : each->due;
      };
      vacant_.wait(lock, [this] { return !is_watched_ || ending_; });
      is_watched_ = true;
      while (!ending_) {
        const auto next = std::ranges::min_element(entries_, {}, due_of);
        const Clock::time_point due = next == entries_.end() ? kNever : due_of(*next);
        if (due <= Clock::now()) {
          is_watched_ = false;
          vacant_.notify_one();
          return *next;
        }
        due == kNever ? changed_.wait(lock) : static_cast<void>(changed_.wait_until(lock, due));
      }
      return nullptr;
    }

    void Loop() {
      std::unique_lock lock(mutex_);
      while (Entry* const entry = AwaitDue(lock)) {
        entry->runs = true;
        entry->due = kNever;
        ++busy_;
        EnsureIdleThread();
        lock.unlock();
        const Pause pause = entry->body(entry->stop.get_token());
        lock.lock();
        --busy_;
        entry->runs = false;
        if (pause) entry->due = std::min(entry->due, Clock::now() + *pause);
        returned_.notify_all();
        changed_.notify_one();
      }
    }

    std::mutex mutex_;
    std::condition_variable changed_;   // For the thread that waits for the next job.
    std::condition_variable vacant_;    // For the other idle threads.
    std::condition_variable returned_;  // For Remove().
    std::vector<Entry*> entries_;
    std::size_t busy_ = 0;
    bool is_watched_ = false;
    bool ending_ = false;
    std::vector<Thread> threads_;  // Last.
  };

  std::shared_ptr<Pool> pool_;
  std::unique_ptr<Entry> entry_;
};

}  // namespace cairn
