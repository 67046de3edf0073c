#include "kv/feature/diagnosis/checks/tolerance.h"

#include <fmt/format.h>

#include <algorithm>
#include <string_view>

namespace cairn::kv::diagnosis {
namespace {

using Voters = std::vector<const MemberReport*>;

// Empty if the member can help to commit a put.
std::string_view WhyUnavailable(const Reports& all, const MemberReport& member) {
  const auto& details = member.details();
  if (!member.has_details()) return "did not report its state";
  if (!IsUsable(all, member) || !details.splits().empty()) return "has damaged or different data";
  if (details.disk_stalled()) return "has a stalled disk";
  if (!details.waiting_write().empty() ||
      HasStatusError(all, fmt::format("memberID:{} low on disk", member.member().id())))
    return "is low on disk space";
  if (details.degraded()) return "is degraded";
  if (member.status().leader() == 0) return "knows no leader";
  const Lag lag = LagOf(all, member);
  return lag.reached < lag.due ? "is behind" : "";
}

bool HaveStream(const MemberReport& a, const MemberReport& b) {
  const auto* const forward = LinkOf(a, b);
  const auto* const back = LinkOf(b, a);
  return &a == &b || (forward != nullptr && back != nullptr && forward->stream() && back->stream());
}

std::ptrdiff_t QuorumOf(const Reports& all) {
  return std::ranges::count_if(all, &MemberReport::voter) / 2 + 1;
}

bool CanElect(const Voters& voters, std::ptrdiff_t quorum) {
  return std::ranges::any_of(voters, [&](const MemberReport* candidate) {
    return std::ranges::count_if(
               voters, [&](const MemberReport* each) { return HaveStream(*candidate, *each); }) >= quorum;
  });
}

Voters AvailableVoters(const Reports& all) {
  Voters voters;
  for (const MemberReport& member : all) {
    if (member.voter() && WhyUnavailable(all, member).empty()) voters.push_back(&member);
  }
  return voters;
}

// Tries each choice of the voters that fail, as far as a bound on the work allows.
bool Survives(const Voters& voters, std::size_t failures, std::ptrdiff_t quorum) {
  constexpr int kMaxChoices = 10'000;
  if (failures > voters.size()) return false;
  std::vector<char> fails(voters.size());
  std::fill_n(fails.begin(), failures, 1);
  for (int choices = 0; choices < kMaxChoices; ++choices) {
    Voters left;
    for (std::size_t i = 0; i < voters.size(); ++i) {
      if (fails[i] == 0) left.push_back(voters[i]);
    }
    if (!CanElect(left, quorum)) return false;
    if (!std::ranges::prev_permutation(fails).found) return true;
  }
  return false;
}

}  // namespace

std::vector<std::string> ObstaclesToStopping(const Reports& all,
                                             const std::vector<const MemberReport*>& members) {
  const auto stops = [&](const MemberReport* each) { return std::ranges::count(members, each) > 0; };
  Voters left = AvailableVoters(all);
  std::erase_if(left, stops);
  if (CanElect(left, QuorumOf(all))) return {};
  std::vector<std::string> obstacles = {fmt::format(
      "A quorum is {}, and the voters that would be available are {}.", QuorumOf(all), left.size())};
  for (const MemberReport& member : all) {
    const std::string_view why = member.voter() && !stops(&member) ? WhyUnavailable(all, member) : "";
    if (!why.empty()) obstacles.push_back(fmt::format("{} {}.", DisplayName(member), why));
  }
  for (std::size_t i = 0; i < left.size(); ++i) {
    for (std::size_t j = 0; j < i; ++j) {
      if (!HaveStream(*left[j], *left[i]))
        obstacles.push_back(
            fmt::format("{} and {} have no Raft stream.", DisplayName(*left[j]), DisplayName(*left[i])));
    }
  }
  return obstacles;
}

std::uint32_t FailureTolerance(const Reports& all) {
  const Voters voters = AvailableVoters(all);
  std::uint32_t failures = 0;
  while (Survives(voters, failures + 1, QuorumOf(all))) ++failures;
  return failures;
}

}  // namespace cairn::kv::diagnosis
