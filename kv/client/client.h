#pragma once

#include <memory>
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

// A cluster seen from outside: endpoints, and what can be asked of them.
//
// Connects when first used. Every call has a deadline and fails over between the endpoints (call.h); errors
// name the endpoint and what to try (failure.h). All members are safe to use from many threads. The client
// must outlive the watchers and keep-alives made from it.
class Client {
 public:
  // REQUIRES: endpoints is not empty. `first`: the endpoint to ask first, for spreading many clients.
  explicit Client(std::vector<Endpoint> endpoints, const ChannelOptions& options = {}, std::size_t first = 0)
      : endpoints_(std::move(endpoints), options, first),
        caller_(endpoints_),
        kv_(caller_),
        lease_(caller_),
        maintenance_(caller_),
        cluster_(caller_),
        auth_(caller_) {}

  Kv& kv() { return kv_; }
  Lease& lease() { return lease_; }
  Maintenance& maintenance() { return maintenance_; }
  Cluster& cluster() { return cluster_; }
  Auth& auth() { return auth_; }
  Endpoints& endpoints() { return endpoints_; }
  Caller& caller() { return caller_; }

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
};

}  // namespace cairn::kv::client
