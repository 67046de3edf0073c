#include "raft/replica/fairness/flow.h"

#include <algorithm>

namespace cairn::raft {
namespace {

constexpr std::size_t kQuietRatio = 8;
constexpr int kRememberedPeriods = 5;

}  // namespace

void QuietFlows::Record(Flow flow, std::size_t cost) {
  if (usage_.size() >= kMaxFlows && !usage_.contains(flow.Pack())) return;
  Usage& usage = usage_[flow.Pack()];
  usage.cost += cost;
  usage.active = true;
  busiest_ = std::max(busiest_, usage.cost);
}

bool QuietFlows::Contains(Flow flow) const {
  const auto found = usage_.find(flow.Pack());
  if (flow.connection == 0 || (found == usage_.end() && usage_.size() >= kMaxFlows)) return false;
  return (found == usage_.end() ? CostOf(0, 1) : found->second.cost) * kQuietRatio <= busiest_;
}

void QuietFlows::Advance(MonotonicTime now) {
  if (now < period_ends_) return;
  period_ends_ = MonotonicTime{now.value() + kPeriodMs};
  periods_left_ = std::max(periods_left_ - 1, 0);
  for (auto& [flow, usage] : usage_) {
    if (usage.active && Contains(Flow::Unpack(flow))) periods_left_ = kRememberedPeriods;
    usage = {.cost = usage.cost / 2, .active = false};
  }
  busiest_ /= 2;
  std::erase_if(usage_, [](const auto& each) { return each.second.cost < CostOf(0, 1); });
}

}  // namespace cairn::raft
