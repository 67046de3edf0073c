#include "kv/client/recipes/pickers.h"

#include <algorithm>

#include "raft/base/checksum.h"

namespace cairn::kv::client::recipes {
namespace {

absl::Status NoInstance() { return absl::UnavailableError("the service has no instance"); }

}  // namespace

absl::StatusOr<Instance> RoundRobinPicker::Pick(const Instances& instances) {
  if (instances.empty()) return NoInstance();
  return instances[next_++ % instances.size()];
}

absl::StatusOr<Instance> PowerOfTwoPicker::Pick(const Instances& instances) {
  if (instances.empty()) return NoInstance();
  const absl::MutexLock lock(&mu_);
  const std::size_t count = instances.size();
  const std::size_t first = rng_.Below(count);
  const std::size_t second = count == 1 ? first : (first + rng_.Between(1, count - 1)) % count;
  const auto load = [&](std::size_t index) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) {
    const auto found = in_flight_.find(instances[index].id);
    return found == in_flight_.end() ? 0 : found->second;
  };
  const Instance& picked = instances[load(second) < load(first) ? second : first];
  ++in_flight_[picked.id];
  return picked;
}

void PowerOfTwoPicker::Done(const Instance& instance) {
  const absl::MutexLock lock(&mu_);
  if (--in_flight_[instance.id] <= 0) in_flight_.erase(instance.id);
}

absl::StatusOr<Instance> PickByConsistentHash(const Instances& instances, std::string_view key) {
  if (instances.empty()) return NoInstance();
  const std::uint64_t seed = Checksum(key);
  return *std::ranges::max_element(instances, {},
                                   [&](const Instance& instance) { return Checksum(instance.id, seed); });
}

}  // namespace cairn::kv::client::recipes
