#include "kv/api/backend/client_limits.h"

#include <sys/resource.h>

#include <algorithm>
#include <limits>
#include <string>

#include "kv/telemetry/log/log.h"

namespace cairn::kv::api {
namespace {

// File descriptors for the log, the store, peers and the process itself, and the part that is the reserve.
constexpr int kOwnDescriptors = 768;
constexpr int kReservedDescriptorsDivisor = 12;

// A lease takes about 20 bytes of the store, so leases are scarce once they take a sixth of the quota.
constexpr std::int64_t kQuotaBytesPerLease = 128;

constexpr std::chrono::seconds kObservationInterval{1};
constexpr std::chrono::minutes kShortageLifetime{1};

int MaxDescriptor() {
  rlimit limit{.rlim_cur = RLIM_INFINITY, .rlim_max = RLIM_INFINITY};
  ::getrlimit(RLIMIT_NOFILE, &limit);
  const auto all = static_cast<int>(std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max()));
  return std::max(all / 2, all - kOwnDescriptors);
}

}  // namespace

bool CountLimit::MayAdd(const Holder& holder) {
  const absl::MutexLock lock(&mu_);
  if (count_ < limit_) return true;
  SharedLimit::Share share = excess_.TryTake(holder, 1);
  if (share == nullptr) return false;
  granted_.push_back(std::move(share));
  return true;
}

void CountLimit::SetCount(std::size_t count) {
  const absl::MutexLock lock(&mu_);
  count_ = count;
  // Which ones have ended is not known. The oldest grants stay, since they are those of the cause.
  while (!granted_.empty() && limit_ + granted_.size() > count) granted_.pop_back();
}

std::size_t CountLimit::count() const {
  const absl::MutexLock lock(&mu_);
  return count_;
}

ClientLimits::ClientLimits(const ApiOptions& options, const Hub& hub)
    : streams(options.max_streams),
      stream_request_bytes(options.max_request_bytes_in_flight),
      renewals(options.max_waiting_requests),
      json_calls(options.max_json_calls),
      leases(options.max_leases, options.max_leases / 64),
      sessions(options.max_sessions, options.max_sessions / 8),
      hub_(hub),
      scarce_from_(options.quota_bytes > 0
                       ? std::min(options.max_leases / 2,
                                  static_cast<std::size_t>(options.quota_bytes / kQuotaBytesPerLease))
                       : options.max_leases / 2),
      max_descriptor_(MaxDescriptor()),
      connections_(static_cast<std::size_t>(max_descriptor_)) {}

int ClientLimits::max_reserved_descriptor() const {
  return max_descriptor_ + std::min(max_descriptor_, kOwnDescriptors) / kReservedDescriptorsDivisor;
}

// The kernel hands out the lowest free descriptor, so its number tells how many are in use.
bool ClientLimits::MayConnect(const Holder& holder, int descriptor) {
  const int reserve = max_reserved_descriptor() - max_descriptor_;
  if (descriptor - max_descriptor_ < reserve * (1 - connections_.FractionOfHost(holder))) return true;
  connections_.CountRejection(holder);
  return false;
}

void ClientLimits::Tick(Clock::time_point now, Counts counts) {
  leases.SetCount(counts.leases);
  sessions.SetCount(counts.sessions);
  if (now < next_observation_) return;
  next_observation_ = now + kObservationInterval;
  Observe("connections", connections_.state(), now);
  Observe("http2_bytes", http2_bytes.state(), now);
  Observe("json_calls", json_calls.state(), now);
  Observe("leases", leases.state(), now);
  Observe("renewals", renewals.state(), now);
  Observe("sessions", sessions.state(), now);
  Observe("stream_request_bytes", stream_request_bytes.state(), now);
  Observe("streams", streams.state(), now);
  Observe("waiting_requests", waiting_requests.state(), now);
  Observe("watch_bytes", hub_.watch_limit(), now);
}

void ClientLimits::Observe(std::string_view name, LimitState state, Clock::time_point now) {
  {
    const absl::MutexLock lock(&mu_);
    Report& report = reports_[name];
    const bool rejected = state.rejections > report.state.rejections;
    if (rejected) report.rejected_until = now + kShortageLifetime;
    report.is_short = state.nearly_full || now < report.rejected_until;
    if (!rejected && !state.nearly_full) return;  // The report keeps the holder of the last shortage.
    report.state = state;
    if (now < report.next_warning) return;
    report.next_warning = now + kShortageLifetime;
  }
  LogWarning("a limit that clients share is used up or nearly so; this client holds the most",
             {{"limit", std::string(name)},
              {"client", std::move(state.address)},
              {"user", std::move(state.user)},
              {"held", state.held > 0 ? std::to_string(state.held) : "unknown"},
              {"rejections", std::to_string(state.rejections)}});
}

std::map<std::string_view, ClientLimits::Report> ClientLimits::Reports() const {
  const absl::MutexLock lock(&mu_);
  return reports_;
}

}  // namespace cairn::kv::api
