#include "kv/feature/quota/service.h"

#include <absl/strings/ascii.h>

#include <algorithm>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "cairn/quota_state.pb.h"
#include "kv/api/services/internal_request.h"
#include "kv/api/services/results.h"
#include "raft/base/status.h"

namespace cairn::kv::quota {
namespace {

api::Task ReplicateQuota(api::UnaryCall& call, v1::ChangeQuota change) {
  const std::string body = change.SerializeAsString();
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kChangeQuota, body));
  co_return call.Respond(call.result());
}

api::Task ServeSetQuota(api::UnaryCall& call) {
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

api::Task ServeRemoveQuota(api::UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::RemoveQuotaRequest>());
  v1::ChangeQuota change;
  change.set_prefix(request->prefix());
  return ReplicateQuota(call, std::move(change));
}

api::Task ServeListQuotas(api::UnaryCall& call) {
  CAIRN_CO_RETURN_IF_ERROR(call.Parse<cairn::v1::ListQuotasRequest>().status());
  CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
  const auto list = [&call](api::Backend& backend) -> absl::StatusOr<KvResult> {
    cairn::v1::ListQuotasResponse response;
    *response.mutable_quotas() = DescribeQuotas(backend);
    WithholdOthersQuotas(backend, call.caller().principal, *response.mutable_quotas());
    return api::ResultOf(response, backend.deps.reader.current_revision());
  };
  CAIRN_CO_RETURN_IF_ERROR(co_await call.RunOn(call.backend().range_worker, list));
  co_return call.Respond(call.result());
}

}  // namespace

PrefixQuotaList DescribeQuotas(const api::Backend& backend) {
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

void WithholdOthersQuotas(const api::Backend& backend, const Principal& client, PrefixQuotaList& quotas) {
  const std::shared_ptr<const auth::State> state = backend.access.state();
  const absl::StatusOr<auth::Rights> rights = auth::Rights::Of(*state, client);
  PrefixQuotaList own;
  for (cairn::v1::QuotaUsage& usage : quotas) {
    if (rights.ok() && rights->Allows(auth::Access::kRead, KeyRange::FromPrefix(usage.prefix())))
      own.Add(std::move(usage));
  }
  quotas = std::move(own);
}

void AddQuotaMethods(api::MethodTable& methods) {
  using enum api::AccessLevel;
  methods.Add({.path = "/cairn.v1.Space/SetQuota",
               .access = kRoot,
               .audited = true,
               .slow = true,
               .unary = ServeSetQuota});
  methods.Add({.path = "/cairn.v1.Space/RemoveQuota",
               .access = kRoot,
               .audited = true,
               .slow = true,
               .unary = ServeRemoveQuota});
  methods.Add({.path = "/cairn.v1.Space/ListQuotas",
               .access = kUser,
               .reads = true,
               .slow = true,
               .unary = ServeListQuotas});
}

namespace {

// The prefix without what lists and shells leave in it, with and without a leading slash, and in lower case.
std::vector<std::string> SimilarPrefixes(std::string_view prefix) {
  std::string bare;
  for (const char c : prefix) {
    const bool is_stray = static_cast<unsigned char>(c) <= ' ' || c == '*' || c == '"' || c == '\'';
    if (!is_stray && (c != '/' || (!bare.empty() && bare.back() != '/'))) bare += c;
  }
  if (bare.empty()) return {};
  std::vector<std::string> similar = {"/" + bare, bare};
  if (const std::string lower = absl::AsciiStrToLower(bare); lower != bare)
    similar.insert(similar.end(), {"/" + lower, lower});
  std::erase(similar, prefix);
  return similar;
}

// Looks only at the first few keys, which may all be deleted ones.
bool FindsKeyBelow(Reader& reader, const std::string& prefix) {
  const KeyRange range = KeyRange::FromPrefix(prefix);
  etcdserverpb::RangeRequest request;
  request.set_key(range.begin);
  request.set_range_end(range.unbounded ? std::string(1, '\0') : range.end);
  request.set_keys_only(true);
  const auto cursor = reader.OpenRange(request, {});
  if (!cursor.ok()) return false;
  const absl::StatusOr<RangePiece> piece = (*cursor)->Next({.keys = 256});
  if (!piece.ok()) return false;
  const auto response = api::DecodeBody<etcdserverpb::RangeResponse>(piece->body);
  return piece->collected > 0 || (response.ok() && !response->kvs().empty());
}

}  // namespace

void FindNearMisses(const api::Backend& backend, PrefixQuotaList& quotas) {
  if (quotas.empty()) return;
  const std::shared_ptr<const auth::State> state = backend.access.state();
  const std::shared_ptr<const PrefixQuotaTable> table = backend.deps.prefix_quotas();
  std::set<std::string_view> granted;
  for (const auto& role : state->roles.all()) {
    for (const auth::Permission& permission : role->permissions) granted.insert(permission.key.view());
  }
  const auto has_role = [&](const std::string& prefix) {
    const auto next = granted.lower_bound(prefix);
    return next != granted.end() && next->starts_with(prefix);
  };
  for (cairn::v1::QuotaUsage& quota : quotas) {
    if (quota.counting() || quota.bytes() > 0 || has_role(quota.prefix())) continue;
    const std::vector<std::string> similar = SimilarPrefixes(quota.prefix());
    const auto found = std::ranges::find_if(similar, [&](const std::string& each) {
      return table->Covering(each) == nullptr && (has_role(each) || FindsKeyBelow(backend.deps.reader, each));
    });
    if (found != similar.end()) quota.set_near_miss(*found);
  }
}

}  // namespace cairn::kv::quota
