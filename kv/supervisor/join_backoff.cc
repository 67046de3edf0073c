#include "kv/supervisor/join_backoff.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <cstddef>

namespace cairn::kv::supervisor {
namespace {

constexpr std::size_t kMaxHosts = 128;

std::array<std::string, 2> HostKeysOf(const MemberInfo& member) {
  return {"name " + member.name, "url " + (member.peer_urls.empty() ? "" : member.peer_urls.front())};
}

}  // namespace

Time JoinBackoff::Host::NextAttempt() const {
  const int doublings = std::min(attempts - kFreeAttempts, 10);
  const auto delay = std::min(Timing::kRound * (doublings < 0 ? 0 : 2 << doublings), Timing::kMaxJoinDelay);
  return std::max(last + delay, paid_until - (kBurst - 1) * Timing::kMaxJoinDelay);
}

absl::Status JoinBackoff::Admit(const MemberInfo& applicant, Time now) {
  for (const std::string& key : HostKeysOf(applicant)) {
    const auto found = hosts_.find(key);
    if (found == hosts_.end() || found->second.incarnation == applicant.incarnation) continue;
    Host& host = found->second;
    if (now >= host.NextAttempt()) continue;
    host.was_delayed = true;
    return absl::ResourceExhaustedError(
        fmt::format("it has joined too often without staying, and may try again {} s after its last attempt; "
                    "its earlier logs say why it stopped",
                    std::chrono::ceil<std::chrono::seconds>(host.NextAttempt() - host.last).count()));
  }
  for (const std::string& key : HostKeysOf(applicant)) {
    Host& host = hosts_[key];
    if (host.incarnation == applicant.incarnation) continue;
    const bool continues = host.attempts > 0 && now - host.last < Timing::kBackoffMemory;
    host = {.name = applicant.name,
            .incarnation = applicant.incarnation.value(),
            .attempts = continues ? host.attempts + 1 : 1,
            .last = now,
            .paid_until = std::max(host.paid_until, now) + Timing::kMaxJoinDelay,
            .was_delayed = continues && host.was_delayed};
  }
  while (hosts_.size() > kMaxHosts)
    hosts_.erase(std::ranges::min_element(hosts_, {}, [](const auto& each) { return each.second.last; }));
  return absl::OkStatus();
}

void JoinBackoff::OnJoined(const MemberInfo& member) {
  for (auto& [key, host] : hosts_) {
    if (host.incarnation != member.incarnation || host.attempts == 0) continue;
    host.attempts = 0;
    host.was_delayed = false;
  }
}

std::vector<std::string> JoinBackoff::Delayed(Time now) const {
  std::vector<std::string> names;
  for (const auto& [key, host] : hosts_) {
    if (host.was_delayed && now - host.last < 2 * Timing::kMaxJoinDelay &&
        std::ranges::count(names, host.name) == 0)
      names.push_back(host.name);
  }
  return names;
}

}  // namespace cairn::kv::supervisor
