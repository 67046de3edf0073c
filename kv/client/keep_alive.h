#pragma once

#include <absl/status/status.h>
#include <grpcpp/alarm.h>
#include <grpcpp/completion_queue.h>

#include <atomic>
#include <chrono>
#include <functional>
#include <memory>
#include <mutex>
#include <optional>
#include <string>
#include <thread>

#include "kv/client/bidi_stream.h"
#include "kv/client/endpoints.h"
#include "kv/client/keep_alive_schedule.h"
#include "kv/client/proto.h"
#include "kv/client/rotation.h"

namespace cairn::kv::client {

struct KeepAliveOptions {
  std::int64_t lease = 0;
  // How long the lease lives from now on if it is not renewed, as far as is known: what was granted, if that
  // was just now. The first answer corrects it.
  std::chrono::milliseconds life{5000};
  std::optional<std::size_t> first = {};  // The endpoint to ask first.
  // A node that does not answer within this time, or a third of the TTL if that is less, is left for another.
  std::chrono::milliseconds answer_timeout{3000};
};

// What the owner is told, on the thread of the KeepAlive, one at a time and without any lock. Either may be
// empty. Neither may call Stop() or destroy the KeepAlive; while one runs, nothing is renewed.
struct KeepAliveCallbacks {
  // The lease was renewed.
  std::function<void(const pb::LeaseKeepAliveResponse& response)> answered;
  // The last call, and it always comes:
  //   OK: Stop() was called.
  //   NotFound: the cluster says that there is no such lease.
  //   Unavailable: the time of the lease ran out, counted from the last request that was answered. The
  //     cluster may have taken it back, or may do so any moment. The message has the last trouble.
  //   anything else: the login failed, or the user may not renew the lease.
  std::function<void(const absl::Status& status)> ended;
};

// Keeps one lease alive: asks for its renewal every third of its TTL, and at another node when one fails,
// until it is stopped, the lease is gone, or its time ran out without an answer.
//
// It has one thread, from the constructor until `ended` was called; Stop() and the destructor join it. The
// endpoints must outlive it. Thread-safe.
class KeepAlive {
 public:
  KeepAlive(Endpoints& endpoints, KeepAliveOptions options, KeepAliveCallbacks callbacks);
  ~KeepAlive();

  KeepAlive(const KeepAlive&) = delete;
  KeepAlive& operator=(const KeepAlive&) = delete;

  // No callback runs afterwards; the lease is left to itself. Again, or after the end, it does nothing.
  void Stop();

 private:
  struct Stream;

  void Run();
  // Works until there is an end to tell.
  absl::Status Renew();
  // Opens a stream, asks, or gives the stream up, whichever it is time for.
  absl::Status DoWhatIsDue(SteadyTime now);
  SteadyTime NextDue() const;
  absl::Status Open(SteadyTime now);
  void Ask(SteadyTime now);
  // An error ends it all.
  absl::Status OnAnswer();
  // The stream's last word is in: go on elsewhere, unless access is denied.
  absl::Status OnStreamEnd();
  void FailOver();
  void GiveUp(std::string trouble);
  void Remember(std::string trouble);
  absl::Status Lost() const;

  Endpoints& endpoints_;
  const KeepAliveOptions options_;
  const KeepAliveCallbacks callbacks_;

  std::atomic<bool> stopped_ = false;
  std::once_flag stop_once_;
  grpc::CompletionQueue queue_;
  grpc::Alarm wake_;  // Set by Stop(), to wake the thread.

  // Only the thread touches these.
  KeepAliveSchedule schedule_;
  Rotation rotation_;
  CallToken token_{endpoints_.login()};
  std::unique_ptr<Stream> stream_;  // At rotation_.endpoint(). Null between streams.
  std::string last_trouble_;
  std::size_t troubled_endpoint_;  // Where that was.

  std::thread thread_;  // The last member: it begins when all others are there.
};

}  // namespace cairn::kv::client
