#pragma once

#include <atomic>
#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>
#include <vector>

#include "kv/api/backend/options.h"
#include "kv/api/port/net/acceptor.h"
#include "kv/config/settings.h"
#include "kv/config/urls.h"
#include "kv/datadir/identity.h"
#include "kv/node/node_tls.h"
#include "kv/node/resources/memory_budgets.h"
#include "kv/store/stamps/stamp_clock.h"
#include "kv/watch/hub.h"
#include "raft/replica/options.h"
#include "raft/transport/transport.h"

namespace cairn::kv::node {

// Derives each component's options from the settings. Each call generates new random seeds and a new origin.
raft::ReplicaOptions ReplicaOptionsOf(const Settings& settings, const Resources& resources,
                                      const DirectoryOwner& identity);
ApiOptions ApiOptionsOf(const Settings& settings, const Resources& resources);  // Without listeners.
DatabaseOptions DatabaseOptionsOf(const Settings& settings, const Resources& resources);
HubOptions WatchOptionsOf(const Settings& settings, const Resources& resources);
raft::TransportOptions TransportOptionsOf(const Settings& settings, const Resources& resources,
                                          const DirectoryOwner& identity);
// REQUIRES: `tls` is not null if the URL has TLS.
ListenAddress ListenAddressOf(const Url& url, const std::shared_ptr<tls::CredentialsSource>& tls);

// The addresses of the peer port, and its share of the descriptors.
api::Acceptor::Options PeerListenerOf(const std::vector<Url>& urls,
                                      const std::shared_ptr<tls::CredentialsSource>& tls);

// The process's clock for the times of revisions: the system clock behind a StepFilter, or the time of most
// members if the system clock differs from that. Thread-safe.
class RevisionClock {
 public:
  static WallTime Read() {
    const std::int64_t offset = majority_offset;
    if (offset == kDisputed) return kUntrustedReading;
    return offset == kSystemClock ? filter().Filter(WallTimeNow(), MonotonicMs())
                                  : WallTime{MonotonicMs() + offset};
  }
  // Like Read(), with the system time in place of kUntrustedReading.
  static WallTime Estimate() {
    const WallTime reading = Read();
    return reading == kUntrustedReading ? WallTimeNow() : reading;
  }
  static bool IsDisputed() { return majority_offset == kDisputed; }
  static std::int64_t SystemOffsetMs() { return WallTimeNow().value() - MonotonicMs(); }

  static void Track() { filter().Track(WallTimeNow(), MonotonicMs()); }
  // Takes a result of CorrectionToMajority().
  static void Correct(std::optional<std::int64_t> ms) {
    if (!ms) {
      majority_offset = kDisputed;
    } else {
      majority_offset = *ms == 0 ? kSystemClock : SystemOffsetMs() + *ms;
    }
  }

 private:
  static constexpr std::int64_t kSystemClock = INT64_MIN;
  static constexpr std::int64_t kDisputed = INT64_MAX;

  // From the monotonic clock, so that it stays right when the system clock is set.
  static inline std::atomic<std::int64_t> majority_offset = kSystemClock;

  static std::int64_t MonotonicMs() {
    return std::chrono::steady_clock::now().time_since_epoch() / std::chrono::milliseconds(1);
  }
  static StepFilter& filter() {
    static StepFilter filter(WallTimeNow(), MonotonicMs());
    return filter;
  }
};

}  // namespace cairn::kv::node
