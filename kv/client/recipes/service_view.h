#pragma once

#include <absl/synchronization/mutex.h>

#include <functional>
#include <map>
#include <memory>
#include <thread>

#include "kv/client/client.h"
#include "kv/client/recipes/instance.h"

namespace cairn::kv::client::recipes {

struct ViewOptions {
  // Gets the first list inside Watch(), then every changed list on the view's thread. Must not destroy the
  // view.
  std::function<void(const Instances&)> on_change = {};
  // The list is read again this often, which bounds the staleness that a frozen member causes.
  std::chrono::milliseconds resync_interval{10'000};
  CallOptions call = {};
};

// A local copy of a service's instances, which a thread keeps current. Made by Registry::Watch().
// Thread-safe.
class ServiceView {
 public:
  // Sorted by ID; never null. It makes no call, so during an outage it returns the last known list.
  std::shared_ptr<const Instances> instances() const;
  // Not OK while resyncs fail, which means that the list may be stale.
  absl::Status status() const;

 private:
  friend class Registry;

  ServiceView(Client& client, std::string prefix, ViewOptions options)
      : client_(client), prefix_(std::move(prefix)), options_(std::move(options)) {}
  absl::Status Resync();
  void Start();
  // Applies events until a resync is due.
  absl::Status Follow(const std::stop_token& stop);
  void Apply(const mvccpb::KeyValue& kv);
  void Publish();

  Client& client_;
  const std::string prefix_;
  const ViewOptions options_;
  std::map<std::string, Instance> by_id_;
  std::int64_t synced_revision_ = 0;
  mutable absl::Mutex mu_;
  std::shared_ptr<const Instances> instances_ ABSL_GUARDED_BY(mu_);  // Shared with callers.
  absl::Status status_ ABSL_GUARDED_BY(mu_);
  std::jthread thread_;  // Last: it uses the other members.
};

}  // namespace cairn::kv::client::recipes
