#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <google/protobuf/message_lite.h>
#include <grpcpp/alarm.h>
#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>

#include <chrono>
#include <condition_variable>
#include <functional>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <set>
#include <stop_token>
#include <string>
#include <utility>
#include <vector>

#include "raft/transport/peer_url.h"

namespace cairn::kv {

// Opens a channel to a member's peer port. InvalidArgument for a malformed URL.
absl::StatusOr<std::shared_ptr<grpc::Channel>> DialMember(const std::string& peer_url,
                                                          const raft::TlsCredentialsFor& tls);

// Makes unary calls to peer ports, any number at once and without a thread of its own, and keeps their
// connections while they are in use. One thread calls all but Wake().
class PeerCaller {
 public:
  using Clock = std::chrono::steady_clock;
  struct Request {
    const char* path;
    const google::protobuf::MessageLite& message;
    Clock::duration timeout;
  };
  using Done = std::function<void(const absl::Status&)>;

  // A stop cancels the calls that Call() and CallAll() wait for.
  explicit PeerCaller(raft::TlsCredentialsFor tls, std::stop_token stop = {});
  ~PeerCaller();  // Cancels the calls in flight, and drops their callbacks.

  // These two methods block until every call has ended.
  template <class Response>
  std::map<std::string, absl::StatusOr<Response>> CallAll(const std::set<std::string>& urls,
                                                          const Request& request) {
    std::map<std::string, absl::StatusOr<Response>> results;
    for (const std::string& url : urls) {
      absl::StatusOr<Response>& result = results[url];
      Begin(url, request, result.emplace(), [&result](const absl::Status& status) {
        if (!status.ok()) result = status;
      });
    }
    WaitForAll();
    return results;
  }
  template <class Response>
  absl::StatusOr<Response> Call(const std::string& url, const Request& request) {
    return std::move(CallAll<Response>({url}, request).begin()->second);
  }

  // Returns the first of `urls` that accepts a connection, for a call that must not be sent in vain. Blocks.
  std::optional<std::string> Connect(const std::vector<std::string>& urls, Clock::duration timeout);

  // `done` runs in Wait(), or at once for a malformed URL. `response` must last until then.
  void Begin(const std::string& url, const Request& request, google::protobuf::MessageLite& response,
             Done done);
  // Returns at `deadline`, after a Wake(), or as soon as a call has ended.
  void Wait(Clock::time_point deadline);
  void Wake();

 private:
  struct Rpc;
  struct Connection {
    std::shared_ptr<grpc::Channel> channel;
    Clock::time_point needed_until;
  };

  absl::StatusOr<std::shared_ptr<grpc::Channel>> ChannelTo(const std::string& url, Clock::duration timeout);
  void End(Rpc& rpc);
  void Poll(Clock::time_point deadline);
  void WaitForAll();

  const raft::TlsCredentialsFor tls_;
  const std::stop_token stop_;
  grpc::CompletionQueue queue_;
  std::map<std::string, Connection> connections_;
  std::list<Rpc> rpcs_;

  // A thread that waits on the queue polls for all of gRPC, so it does that only while calls are in flight.
  std::mutex mu_;
  std::condition_variable wake_;
  bool woken_ = false;
  bool polls_ = false;
  std::optional<grpc::Alarm> alarm_;  // Set until the queue has returned it.
};

}  // namespace cairn::kv
