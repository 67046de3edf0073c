#include "jepsen/nemesis/burst.h"

#include <fmt/format.h>

#include <algorithm>
#include <future>
#include <vector>

namespace cairn::jepsen {

std::string WriteBurst(TortureCluster& cluster, std::size_t bytes, Rng& rng) {
  static constexpr std::chrono::milliseconds kBurstTimeout{8000};
  std::vector<std::future<bool>> puts(std::size_t{1} << rng.Below(5));
  kv::client::pb::PutRequest request;
  request.set_key("burst");
  request.set_value(std::string(bytes / puts.size(), 'b'));
  for (std::future<bool>& put : puts) {
    put = std::async(std::launch::async,
                     [&] { return cluster.client().kv().Put(request, {.timeout = kBurstTimeout}).ok(); });
  }
  const auto acknowledged = std::ranges::count_if(puts, [](std::future<bool>& put) { return put.get(); });
  return fmt::format("{} of {} puts of {} KiB acknowledged", acknowledged, puts.size(),
                     request.value().size() >> 10);
}

}  // namespace cairn::jepsen
