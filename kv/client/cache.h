#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <set>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/subscription.h"

namespace cairn::kv::client {

struct CacheOptions {
  // Gets the first keys as puts inside Open(), and later each batch of changes once the cache shows it. An
  // event has `prev_kv` if the key existed. After a new list, one batch stands for all changes that were
  // missed. It runs as a subscription's callback (watch_options.h), possibly before Open() has
  // returned, and must not destroy this cache.
  std::function<void(std::span<const mvccpb::Event> changes)> on_change = {};
  // How often a linearizable read confirms that the cache is current.
  std::chrono::milliseconds check_interval{2000};
  CallOptions call = {};  // For each page of a list.
};

// A copy of all keys with a prefix, which stays current by itself through failovers and compactions.
//
// It always shows the store as it was at one revision. Its methods make no call, so during an outage they
// return the last known keys; staleness() says how old those may be. Thread-safe. The client must outlive it.
class Cache {
 public:
  // Returns once it has the keys. An empty prefix stands for all.
  static absl::StatusOr<std::unique_ptr<Cache>> Open(Client& client, const std::string& prefix,
                                                     CacheOptions options = {});

  // `key` includes the prefix. There is no value if the key does not exist.
  [[nodiscard]] std::optional<std::string> Get(std::string_view key) const ABSL_LOCKS_EXCLUDED(mu_);
  // A copy of all keys in their order, with their revision in the header.
  [[nodiscard]] pb::RangeResponse List() const ABSL_LOCKS_EXCLUDED(mu_);
  [[nodiscard]] std::size_t size() const ABSL_LOCKS_EXCLUDED(mu_);
  // It decreases only if the cluster is replaced by another one.
  [[nodiscard]] std::int64_t revision() const ABSL_LOCKS_EXCLUDED(mu_);

  // The cache has every change that was committed longer ago than this.
  [[nodiscard]] std::chrono::milliseconds staleness() const { return subscription_->staleness(); }
  // Why it cannot follow the cluster at present, or OK.
  [[nodiscard]] absl::Status status() const { return subscription_->status(); }
  // Waits until it has reached `revision`, for example to show the caller's own write.
  absl::Status WaitFor(std::int64_t revision,
                       std::chrono::milliseconds timeout = std::chrono::seconds(5)) const {
    return subscription_->WaitFor(revision, timeout);
  }

 private:
  struct ByKey {
    using is_transparent = void;
    static std::string_view Key(std::string_view key) { return key; }
    static std::string_view Key(const mvccpb::KeyValue& kv) { return kv.key(); }
    bool operator()(const auto& a, const auto& b) const { return Key(a) < Key(b); }
  };
  using Keys = std::set<mvccpb::KeyValue, ByKey>;

  explicit Cache(CacheOptions options) : options_(std::move(options)) {}
  static std::vector<mvccpb::Event> Difference(const Keys& before, const Keys& after);
  void Replace(pb::RangeResponse& list) ABSL_LOCKS_EXCLUDED(mu_);
  void Apply(pb::WatchResponse& response) ABSL_LOCKS_EXCLUDED(mu_);

  const CacheOptions options_;
  mutable absl::Mutex mu_;
  Keys keys_ ABSL_GUARDED_BY(mu_);
  std::int64_t revision_ ABSL_GUARDED_BY(mu_) = 0;
  std::unique_ptr<Subscription> subscription_;  // Last: its callbacks use the other fields.
};

}  // namespace cairn::kv::client
