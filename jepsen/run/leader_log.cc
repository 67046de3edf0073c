#include "jepsen/run/leader_log.h"

#include <chrono>

#include "jepsen/nemesis/transfer.h"
#include "raft/json/json.h"

namespace cairn::jepsen {

LeaderLog::LeaderLog(const std::vector<kv::client::Endpoint>& endpoints,
                     const kv::client::ChannelOptions& channel, const Recorder& recorder,
                     const std::string& path)
    : recorder_(recorder), client_(endpoints, channel), file_(path) {
  for (std::size_t node = 0; node < endpoints.size(); ++node)
    threads_.emplace_back("torture-leader",
                          [this, node](const std::stop_token& stop) { Follow(node, stop); });
}

void LeaderLog::Follow(std::size_t node, const std::stop_token& stop) {
  static constexpr std::chrono::milliseconds kInterval{100};
  static constexpr std::chrono::milliseconds kTimeout{500};
  std::uint64_t term = 0;  // 0 unless it leads.
  Nanoseconds start = 0;
  Nanoseconds last_seen = 0;
  for (bool goes_on = true; goes_on;) {
    goes_on = SleepUnlessStopped(stop, kInterval);
    const auto status = client_.maintenance().Status(node, {.timeout = kTimeout, .dial_timeout = kTimeout});
    const std::uint64_t led = goes_on && status.ok() && IsLeader(*status) ? status->raftterm() : 0;
    if (term != 0 && led != term) {
      const nlohmann::ordered_json line = {
          {"node", node + 1}, {"term", term}, {"start", start}, {"end", last_seen}};
      const absl::MutexLock lock(&mu_);
      file_ << DumpJson(line) << '\n' << std::flush;
    }
    last_seen = recorder_.Now();
    if (std::exchange(term, led) != led) start = last_seen;
  }
}

}  // namespace cairn::jepsen
