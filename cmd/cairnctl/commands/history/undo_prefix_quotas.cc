#include "cmd/cairnctl/commands/history/undo_prefix_quotas.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>

#include "cairn/diagnosis.grpc.pb.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "kv/model/prefix_quota.h"
#include "kv/telemetry/diagnosis/reports.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

struct UndoneUsage {
  kv::PrefixUsage usage;  // After the plan.
  bool rejects = false;   // One of the plan's puts.
};

void AddUndoWrite(const KeyDifference& write, UndoneUsage& result) {
  const std::string& key = write.before.key();
  const std::int64_t replaced = IsLive(write.before) ? kv::VersionBytes(key, write.before.value()) : 0;
  // The plan is written in large transactions, so it cannot count on the reserve for small writes.
  kv::PrefixDemand demand{.may_use_reserve = false};
  if (IsLive(write.after)) {
    demand.AddPut(kv::VersionBytes(key, write.after.value()), replaced, write.after.lease() != 0);
    result.rejects |= !result.usage.Admits(demand);
  } else {
    demand.AddDeletion(key, replaced);
  }
  result.usage.bytes += demand.bytes;
  result.usage.keys += demand.keys;
  if (result.usage.live_bytes) *result.usage.live_bytes += demand.live_bytes;
  result.rejects |=
      demand.keys > 0 && result.usage.UsedRatio() > 1;  // Admits() has a reserve for any new key.
}

// By the prefixes that the plan changes.
absl::StatusOr<std::map<std::string, UndoneUsage>> UsageAfter(const UndoPlan& plan,
                                                              const v1::ListQuotasResponse& list) {
  std::map<std::string, UndoneUsage> changed;
  const auto& quotas = list.quotas();  // In key order.
  for (const UndoPlan::Step& step : plan.steps) {
    if (step.state != UndoPlan::State::kPending) continue;
    CAIRN_ASSIGN_OR_RETURN(const KeyDifference write, plan.WriteOf(step));
    auto quota = std::ranges::upper_bound(quotas, write.before.key(), {}, &v1::QuotaUsage::prefix);
    if (quota == quotas.begin()) continue;
    if (--quota; !write.before.key().starts_with(quota->prefix())) continue;
    AddUndoWrite(write,
                 changed.try_emplace(quota->prefix(), UndoneUsage{.usage = kv::diagnosis::UsageOf(*quota)})
                     .first->second);
  }
  return changed;
}

// A member names its clients only to root.
absl::StatusOr<bool> IsExemptFromQuotas(CommandContext& context) {
  v1::DiagnoseRequest request;
  request.set_local(true);
  CAIRN_ASSIGN_OR_RETURN(const auto report, CallForUsage(context, kv::client::CallKind::kRead,
                                                         &v1::Diagnosis::Stub::Diagnose, request));
  return std::ranges::none_of(report.members(),
                              [](const auto& each) { return each.details().load().needs_root(); });
}

}  // namespace

absl::Status CheckUndoFitsQuotas(CommandContext& context, const UndoPlan& plan) {
  const absl::StatusOr<v1::ListQuotasResponse> list = ListQuotas(context);
  // Older members and those that follow etcd reject the call, and have no quotas.
  if (!list.ok() || list->quotas().empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(auto exceeded, UsageAfter(plan, *list));
  std::erase_if(exceeded,
                [](const auto& each) { return !each.second.rejects && each.second.usage.UsedRatio() <= 1; });
  if (exceeded.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool exempt, IsExemptFromQuotas(context));
  for (const auto& [prefix, after] : exceeded) {
    const std::string cause =
        fmt::format("the undo takes {} above its quota, to {} bytes with history and {} keys",
                    kv::PrefixText(prefix), after.usage.bytes, after.usage.keys);
    if (after.rejects && !exempt)
      return absl::ResourceExhaustedError(cause +
                                          "; nothing was written. Root can run it, or raise the quota");
    context.Err(
        fmt::format("Warning: {}. Raise the quota, or its clients cannot write afterwards.\n", cause));
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
