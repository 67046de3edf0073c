#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/synchronization/mutex.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/post.hpp>
#include <utility>

namespace cairn::kv::api {

// Passes jobs to the server's thread, in order. Thread-safe. Shared by the server, its exchanges and its
// posters, so it may outlive the io_context once it is closed. Internal to kv/api/http.
class HttpInbox {
 public:
  explicit HttpInbox(boost::asio::io_context& io) : io_(&io) {}

  void Push(absl::AnyInvocable<void()> job) {
    const absl::MutexLock lock(&mu_);
    if (io_ == nullptr) return;
    boost::asio::post(*io_, [this, job = std::move(job)]() mutable {
      if (IsOpen()) job();
    });
  }

  // Jobs that have not started, and all later ones, are dropped.
  void Close() {
    const absl::MutexLock lock(&mu_);
    io_ = nullptr;
  }

 private:
  bool IsOpen() {
    const absl::MutexLock lock(&mu_);
    return io_ != nullptr;
  }

  absl::Mutex mu_;
  boost::asio::io_context* io_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::api
