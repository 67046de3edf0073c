#pragma once

#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <memory>
#include <span>

#include "kv/client/cache.h"
#include "kv/client/recipes/instance.h"

namespace cairn::kv::client::recipes {

struct ViewOptions {
  // Gets the first list inside Watch(), then every changed list as a subscription's callback
  // (watch_options.h). Must not destroy the view.
  std::function<void(const Instances&)> on_change = {};
  // A read confirms the list this often, which bounds the staleness that a frozen member causes.
  std::chrono::milliseconds resync_interval{10'000};
  CallOptions call = {};
};

// A local copy of a service's instances, which stays current by itself. Made by Registry::Watch().
// Thread-safe.
class ServiceView {
 public:
  // Sorted by ID; never null. It makes no call, so during an outage it returns the last known list.
  std::shared_ptr<const Instances> instances() const;
  // Not OK while it cannot follow the cluster, which means that the list may be stale.
  absl::Status status() const { return cache_->status(); }
  // The list has every change that was committed longer ago than this.
  std::chrono::milliseconds staleness() const { return cache_->staleness(); }

 private:
  friend class Registry;

  ServiceView(std::string prefix, ViewOptions options)
      : prefix_(std::move(prefix)), options_(std::move(options)) {}
  absl::Status Start(Client& client);
  void Apply(std::span<const mvccpb::Event> changes);

  const std::string prefix_;
  const ViewOptions options_;
  std::map<std::string, Instance> by_id_;
  mutable absl::Mutex mu_;
  std::shared_ptr<const Instances> instances_ ABSL_GUARDED_BY(mu_);  // Shared with callers.
  std::unique_ptr<Cache> cache_;  // Last: its callback uses the other members.
};

}  // namespace cairn::kv::client::recipes
