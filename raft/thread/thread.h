#pragma once

#include <pthread.h>

#include <chrono>
#include <condition_variable>
#include <mutex>
#include <stop_token>
#include <string>
#include <string_view>
#include <thread>
#include <type_traits>
#include <utility>

#include "raft/base/assert.h"

namespace cairn {

// A named thread (docs/internals/architecture.md lists the server's). The thread inherits the signal
// mask and the scheduling policy of its creator. Destroying or assigning to a Thread calls Stop(), so an
// owner declares it after the fields that it uses, or stops it in its destructor. Not thread-safe.
//
// A body that takes a std::stop_token polls it, sleeps with SleepUnlessStopped(), or ends another kind of
// wait with a std::stop_callback. A body that serves a queue or an event loop takes no token: its owner
// closes the queue before Stop(), which orders the end after the queued work and adds no lock to a request.
class Thread {
 public:
  // For a temporary thread that does a part of its creator's work.
  static constexpr std::string_view kInheritedName = {};

  Thread() = default;

  // Starts `body`. At the process's limit of threads, the standard library throws std::system_error.
  // REQUIRES: `name` has at most 15 bytes, which is Linux's limit.
  template <typename Body>
  Thread(std::string_view name, Body body)
      : thread_([own_name = std::string(name), run = std::move(body)](const std::stop_token& stop) mutable {
          SetName(pthread_self(), own_name);
          if constexpr (std::is_invocable_v<Body&, const std::stop_token&>) {
            run(stop);
          } else {
            run();
          }
        }) {
    // Either side may run first, and both rely on the name: threads that the body starts inherit it.
    SetName(thread_.native_handle(), std::string(name));
  }

  // True until Stop() or Detach(), even if the body has returned.
  [[nodiscard]] bool started() const { return thread_.joinable(); }
  [[nodiscard]] std::thread::id id() const { return thread_.get_id(); }

  void RequestStop() { thread_.request_stop(); }  // Does not wait.

  // Requests a stop and waits for the body to return. Does nothing unless started().
  void Stop() {
    if (!started()) return;
    RequestStop();
    thread_.join();
  }

  // Only for a call that cannot be interrupted; the body must own all that it uses. The result is valid until
  // the body returns. REQUIRES: started().
  pthread_t Detach() {
    const pthread_t handle = thread_.native_handle();
    thread_.detach();
    return handle;
  }

 private:
  static void SetName(pthread_t thread, const std::string& name) {
    CAIRN_ASSERT(name.size() <= 15, "the thread name {} is too long", name);
    if (!name.empty()) pthread_setname_np(thread, name.c_str());
  }

  std::jthread thread_;
};

// Sleeps by the monotonic clock. Returns false as soon as a stop is requested.
inline bool SleepUnlessStopped(const std::stop_token& stop, std::chrono::milliseconds time) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, time, [] { return false; });
  return !stop.stop_requested();
}

}  // namespace cairn
