#pragma once

#include <memory>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "kv/client/auth.h"
#include "kv/client/call.h"
#include "kv/client/cluster.h"
#include "kv/client/endpoints.h"
#include "kv/client/keep_alive.h"
#include "kv/client/kv.h"
#include "kv/client/lease.h"
#include "kv/client/maintenance.h"
#include "kv/client/watch.h"

namespace cairn::kv::client {

class KeyTurns;
class WatchLoop;

// A client of one cluster: its endpoints and services.
//
// Connects on first use. Every call has a deadline and fails over between endpoints (call.h). Errors carry
// the endpoint and a hint (failure.h). Thread-safe. It must outlive all that is made from it.
class Client {
 public:
  // `first` is the endpoint to try first, for spreading load. REQUIRES: endpoints is not empty.
  explicit Client(std::vector<Endpoint> endpoints, const ChannelOptions& options = {}, std::size_t first = 0);
  ~Client();

  Client(const Client&) = delete;
  Client& operator=(const Client&) = delete;

  // Reads one key, linearizably. There is no value if the key does not exist.
  absl::StatusOr<std::optional<std::string>> Get(std::string key, const CallOptions& options = {}) {
    pb::RangeRequest request;
    request.set_key(std::move(key));
    absl::StatusOr<pb::RangeResponse> response = kv_.Get(request, options);
    if (!response.ok()) return response.status();
    if (response->kvs().empty()) return std::nullopt;
    return std::move(*response->mutable_kvs(0)->mutable_value());
  }
  // After an error, OutcomeOf() reports whether the value may have been written.
  absl::StatusOr<pb::PutResponse> Put(std::string key, std::string value, const CallOptions& options = {}) {
    pb::PutRequest request;
    request.set_key(std::move(key));
    request.set_value(std::move(value));
    return kv_.Put(request, options);
  }

  Kv& kv() { return kv_; }
  Lease& lease() { return lease_; }
  Maintenance& maintenance() { return maintenance_; }
  Cluster& cluster() { return cluster_; }
  Auth& auth() { return auth_; }
  Endpoints& endpoints() { return endpoints_; }
  Caller& caller() { return caller_; }

  // For the library's own classes.
  WatchLoop& watch_loop() { return *watch_loop_; }
  // Locks have their own loop, so that no subscription's callback delays Lock::lost().
  WatchLoop& lock_loop() { return *lock_loop_; }
  KeyTurns& lock_turns() { return *lock_turns_; }
  KeyTurns& write_turns() { return *write_turns_; }

  // Every change after its return is delivered.
  std::unique_ptr<Watcher> Watch(WatchOptions options) {
    return std::make_unique<Watcher>(endpoints_, std::move(options));
  }
  std::unique_ptr<KeepAlive> KeepLeaseAlive(KeepAliveOptions options, KeepAliveCallbacks callbacks) {
    return std::make_unique<KeepAlive>(endpoints_, options, std::move(callbacks));
  }

 private:
  Endpoints endpoints_;
  Caller caller_;
  Kv kv_;
  Lease lease_;
  Maintenance maintenance_;
  Cluster cluster_;
  Auth auth_;
  const std::unique_ptr<KeyTurns> lock_turns_;
  const std::unique_ptr<KeyTurns> write_turns_;
  const std::unique_ptr<WatchLoop> watch_loop_;
  const std::unique_ptr<WatchLoop> lock_loop_;
};

}  // namespace cairn::kv::client
