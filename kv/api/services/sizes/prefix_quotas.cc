#include "kv/api/services/sizes/prefix_quotas.h"

#include <algorithm>
#include <string>
#include <utility>

#include "cairn/quota_state.pb.h"
#include "kv/api/services/raise_version.h"
#include "kv/api/services/results.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

Task ReplicateQuota(UnaryCall& call, v1::ChangeQuota change) {
  const ClusterDependencies& cluster = call.backend().deps.cluster;
  if (cluster.version() < kClusterVersionWithQuotas) CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  if (cluster.version() < kClusterVersionWithQuotas) {
    if (!change.has_limits()) co_return errors::QuotaNotFound();
    CAIRN_CO_RETURN_IF_ERROR(co_await RaiseClusterVersion(call, kClusterVersionWithQuotas));
  }
  const std::string body = change.SerializeAsString();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kChangeQuota, body));
  co_return call.Respond(call.result());
}

}  // namespace

PrefixQuotaList DescribeQuotas(const Backend& backend) {
  PrefixQuotaList list;
  const std::shared_ptr<const PrefixQuotaTable> table = backend.deps.prefix_quotas();
  const Revision compacted = backend.deps.reader.compacted_revision();
  for (const auto& quota : table->all()) {
    cairn::v1::QuotaUsage& usage = *list.Add();
    // First, because a recount ends by changing it.
    usage.set_counting(quota->NeedsRecount(compacted));
    usage.set_prefix(quota->prefix);
    usage.set_limit_bytes(quota->max_bytes);
    usage.set_limit_keys(quota->max_keys);
    usage.set_bytes(quota->bytes);
    usage.set_keys(std::max<std::int64_t>(quota->keys, 0));
    const PrefixUsage figures = quota->usage();
    if (figures.live_bytes) usage.set_live_bytes(*figures.live_bytes);
    usage.set_used_ratio(figures.UsedRatio());
    usage.set_requests(quota->requests);
    usage.set_rejections(quota->rejections);
  }
  return list;
}

void WithholdOthersQuotas(const Backend& backend, const Principal& client, PrefixQuotaList& quotas) {
  const std::shared_ptr<const auth::State> state = backend.access.state();
  const absl::StatusOr<auth::Rights> rights = auth::Rights::Of(*state, client);
  PrefixQuotaList own;
  for (cairn::v1::QuotaUsage& usage : quotas) {
    if (rights.ok() && rights->Allows(auth::Access::kRead, KeyRange::FromPrefix(usage.prefix())))
      own.Add(std::move(usage));
  }
  quotas = std::move(own);
}

Task ServeSetQuota(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::SetQuotaRequest>());
  // A request that fails must not raise the cluster version.
  CAIRN_RETURN_IF_ERROR(CheckPrefixQuota(request->prefix(), request->limit_bytes(), request->limit_keys()));
  v1::ChangeQuota change;
  change.set_prefix(request->prefix());
  change.mutable_limits()->set_bytes(request->limit_bytes());
  change.mutable_limits()->set_keys(request->limit_keys());
  change.set_keep_key_limit(request->keep_key_limit());
  return ReplicateQuota(call, std::move(change));
}

Task ServeRemoveQuota(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::RemoveQuotaRequest>());
  v1::ChangeQuota change;
  change.set_prefix(request->prefix());
  return ReplicateQuota(call, std::move(change));
}

Task ServeListQuotas(UnaryCall& call) {
  CAIRN_CO_RETURN_IF_ERROR(call.Parse<cairn::v1::ListQuotasRequest>().status());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  const auto list = [&call](Backend& backend) -> absl::StatusOr<KvResult> {
    cairn::v1::ListQuotasResponse response;
    *response.mutable_quotas() = DescribeQuotas(backend);
    WithholdOthersQuotas(backend, call.caller().principal, *response.mutable_quotas());
    return ResultOf(response, backend.deps.reader.current_revision());
  };
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(call.backend().range_worker, list));
  co_return call.Respond(call.result());
}

}  // namespace cairn::kv::api
