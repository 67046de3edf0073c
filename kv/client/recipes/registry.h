#pragma once

#include <memory>
#include <string>

#include "kv/client/recipes/registration.h"
#include "kv/client/recipes/service_view.h"

namespace cairn::kv::client::recipes {

// Service discovery, compatible with etcd's Go package naming/endpoints (docs/applications/recipes.md). As
// there, a service consists of all keys below "<service>/". Thread-safe. The client must outlive it and what
// it returns.
class Registry {
 public:
  explicit Registry(Client& client) : client_(client) {}

  // Returns once the instance is listed. After an error it may be listed until the TTL has passed.
  absl::StatusOr<std::unique_ptr<Registration>> Register(const std::string& service, const Instance& instance,
                                                         const SessionOptions& options = {
                                                             .ttl = std::chrono::seconds(10)});
  // The instances whose leases have not expired, sorted by ID. Linearizable.
  absl::StatusOr<Instances> LookupHealthy(const std::string& service, const CallOptions& call = {});
  // Returns once the view has its first list.
  absl::StatusOr<std::unique_ptr<ServiceView>> Watch(const std::string& service, ViewOptions options = {});

 private:
  Client& client_;
};

}  // namespace cairn::kv::client::recipes
