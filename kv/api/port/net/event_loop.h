#pragma once

#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <list>
#include <memory>
#include <mutex>

namespace boost::asio {
class io_context;  // NOLINT(readability-identifier-naming)
}

namespace cairn::kv::api {

// An Asio event loop for one thread, which its owner runs. Other threads use only Post() and inbox().
class EventLoop {
 public:
  using Clock = std::chrono::steady_clock;
  using Job = absl::AnyInvocable<void()>;

  // Posts for callers that may outlive the loop. Thread-safe.
  class Inbox {
   public:
    explicit Inbox(EventLoop& loop) : loop_(&loop) {}
    void Push(Job job);
    void Close();  // Drops the jobs that have not started, and all later ones.

   private:
    [[nodiscard]] bool IsOpen();

    absl::Mutex mu_;
    EventLoop* loop_ ABSL_GUARDED_BY(mu_);
  };

  // With `mutex`, every job runs under it, and its holder may use the loop and its sockets from any thread.
  EventLoop() : EventLoop(nullptr) {}
  explicit EventLoop(std::mutex* mutex);
  ~EventLoop();

  void Post(Job job);  // Jobs run in order.
  [[nodiscard]] const std::shared_ptr<Inbox>& inbox() const { return inbox_; }
  void After(Clock::duration delay, Job job);

  // Runs `check` about ten times a second. Slow checks are spread out, with other work in between. A check
  // must not add or remove any.
  using Check = std::list<Job>::iterator;
  Check AddCheck(Job check);
  void RemoveCheck(Check check);

  void RunOne();
  bool RunOneUntil(Clock::time_point deadline);  // False if nothing ran.
  bool RunReady();                               // Does not wait. True if it stopped with more to run.

  [[nodiscard]] boost::asio::io_context& io() { return *io_; }
  void Execute(Job& job);  // For Asio's handlers: runs and destroys it.

 private:
  void RunChecks();

  std::mutex* const mutex_;
  const std::shared_ptr<Inbox> inbox_;
  std::list<Job> checks_;
  Check next_check_ = checks_.end();
  bool checks_scheduled_ = false;
  const std::unique_ptr<boost::asio::io_context> io_;  // Last: its pending jobs may own sockets.
};

// Registers a descriptor with a loop. The descriptor and the loop must outlive the watch.
class DescriptorWatch {
 public:
  DescriptorWatch(EventLoop& loop, int descriptor);
  ~DescriptorWatch();

  [[nodiscard]] bool valid() const;  // False if the kernel had no room for the registration.

  // Each runs `ready` exactly once, from the loop, also after a hang-up or the destruction of this watch.
  void AwaitReadable(EventLoop::Job ready);
  void AwaitWritable(EventLoop::Job ready);

 private:
  struct Registration;

  const std::unique_ptr<Registration> registration_;
};

}  // namespace cairn::kv::api
