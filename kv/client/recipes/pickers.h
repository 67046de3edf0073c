#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <map>
#include <random>
#include <string_view>

#include "kv/client/recipes/instance.h"
#include "raft/base/rng.h"

// Load balancing over a list of instances. Thread-safe. An empty list gives Unavailable.

namespace cairn::kv::client::recipes {

class RoundRobinPicker {
 public:
  absl::StatusOr<Instance> Pick(const Instances& instances);

 private:
  std::atomic<std::size_t> next_ = 0;
};

// Of two random instances, picks the one with fewer of this picker's requests in flight.
class PowerOfTwoPicker {
 public:
  explicit PowerOfTwoPicker(std::uint64_t seed = std::random_device()()) : rng_(seed) {}

  // The request is in flight until Done().
  absl::StatusOr<Instance> Pick(const Instances& instances);
  void Done(const Instance& instance);

 private:
  absl::Mutex mu_;
  Rng rng_ ABSL_GUARDED_BY(mu_);
  std::map<std::string, int> in_flight_ ABSL_GUARDED_BY(mu_);  // By ID. Invariant: counts are positive.
};

// Rendezvous hashing on instance IDs: a key moves only from an instance that left or to one that joined.
absl::StatusOr<Instance> PickByConsistentHash(const Instances& instances, std::string_view key);

}  // namespace cairn::kv::client::recipes
