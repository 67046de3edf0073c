#include "cmd/cairnctl/commands/history/undo_quotas.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <string>

#include "cairn/diagnosis.grpc.pb.h"
#include "cmd/cairnctl/commands/usage/usage_calls.h"
#include "kv/model/prefix_quota.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// Returns the quotas that would reject one of the plan's puts, with their usage after the plan.
absl::StatusOr<std::map<std::string, v1::QuotaUsage>> QuotasExceededBy(const UndoPlan& plan,
                                                                       v1::ListQuotasResponse list) {
  std::map<std::string, v1::QuotaUsage> exceeded;
  auto& quotas = *list.mutable_quotas();  // In key order.
  for (const UndoPlan::Step& step : plan.steps) {
    if (step.state != UndoPlan::State::kPending) continue;
    CAIRN_ASSIGN_OR_RETURN(const KeyDifference write, plan.WriteOf(step));
    const std::string& key = write.before.key();
    auto quota = std::ranges::upper_bound(quotas, key, {}, &v1::QuotaUsage::prefix);
    if (quota == quotas.begin()) continue;
    if (--quota; !key.starts_with(quota->prefix())) continue;
    const bool puts = IsLive(write.after);
    quota->set_bytes(quota->bytes() + kv::VersionBytes(key, write.after.value()));
    if (puts != step.exists) quota->set_keys(quota->keys() + (puts ? 1 : -1));
    const bool too_many = !step.exists && quota->limit_keys() > 0 && quota->keys() > quota->limit_keys();
    if (puts && (too_many || quota->bytes() > quota->limit_bytes())) exceeded[quota->prefix()] = *quota;
  }
  return exceeded;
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
  CAIRN_ASSIGN_OR_RETURN(const auto exceeded, QuotasExceededBy(plan, *list));
  if (exceeded.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const bool exempt, IsExemptFromQuotas(context));
  for (const auto& [prefix, quota] : exceeded) {
    const std::string cause = fmt::format("the undo takes {} above its quota, to {} bytes and {} keys",
                                          kv::PrefixText(prefix), quota.bytes(), quota.keys());
    if (!exempt)
      return absl::ResourceExhaustedError(cause +
                                          "; nothing was written. Root can run it, or raise the quota");
    context.Err(
        fmt::format("Warning: {}. Raise the quota, or its clients cannot write afterwards.\n", cause));
  }
  return absl::OkStatus();
}

}  // namespace cairn::ctl
