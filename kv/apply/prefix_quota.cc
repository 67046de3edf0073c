#include "kv/apply/prefix_quota.h"

#include <fmt/format.h>

#include <algorithm>

#include "cairn/quota_state.pb.h"
#include "kv/auth/rights.h"
#include "kv/model/errors.h"
#include "kv/model/text.h"
#include "kv/model/wire.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

absl::Status CheckQuotaChange(const PrefixQuotaTable& table, const v1::ChangeQuota& change) {
  const bool exists = table.Find(change.prefix()) != nullptr;
  if (!change.has_limits()) return exists ? absl::OkStatus() : errors::QuotaNotFound();
  CAIRN_RETURN_IF_ERROR(CheckPrefixQuota(change.prefix(), change.limits().bytes(), change.limits().keys()));
  if (exists) return absl::OkStatus();
  if (const PrefixQuota* const other = table.Overlapping(change.prefix())) {
    return absl::FailedPreconditionError(fmt::format(
        "etcdserver: the prefix overlaps with '{}', which has a quota; a key can count for only one",
        EscapeUnprintable(other->prefix)));
  }
  if (table.all().size() < kMaxQuotas) return absl::OkStatus();
  return absl::FailedPreconditionError(
      fmt::format("etcdserver: there are {} quotas, which is the limit", kMaxQuotas));
}

}  // namespace

void PrefixQuotaCheck::Add(const PutFields& put) {
  const PrefixQuota* const quota = writer_.quotas().Covering(put.key);
  if (quota == nullptr) return;
  auto* group = std::ranges::find(groups_, quota, &Group::quota);
  if (group == groups_.end()) group = &groups_.emplace_back();
  group->quota = quota;
  group->puts.push_back(put);
}

void PrefixQuotaCheck::AddDeletion(std::string_view key) {
  if (writer_.quotas().Covering(key) != nullptr) deleted_.insert(key);
}

absl::StatusOr<std::int64_t> PrefixQuotaCheck::LiveBytesOf(std::string_view key) const {
  CAIRN_ASSIGN_OR_RETURN(const auto live, writer_.view().Lookup(key, writer_.before_request()));
  if (!live) return std::int64_t{0};
  return writer_.VersionBytesOf(key, *live);
}

absl::StatusOr<bool> PrefixQuotaCheck::Admits(const Group& group) const {
  const PrefixUsage usage = group.quota->usage();
  // Most requests would fit even if all their keys were new, and need no lookup.
  PrefixDemand at_most;
  for (const PutFields& put : group.puts)
    at_most.AddPut(VersionBytes(put.key, put.value), /*replaced_bytes=*/0, /*has_lease=*/false);
  if (std::ranges::none_of(group.puts, &PutFields::ignore_value) && usage.Admits(at_most)) return true;

  PrefixDemand demand;
  for (const PutFields& put : group.puts) {
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t replaced, LiveBytesOf(put.key));
    demand.AddPut(put.ignore_value ? replaced : VersionBytes(put.key, put.value), replaced,
                  put.lease != LeaseId{0});
  }
  if (usage.Admits(demand)) return true;
  if (!usage.live_bytes) return false;
  const std::string& prefix = group.quota->prefix;
  for (auto key = deleted_.lower_bound(prefix); key != deleted_.end() && key->starts_with(prefix); ++key) {
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t replaced, LiveBytesOf(*key));
    if (replaced > 0) demand.AddDeletion(*key, replaced);
  }
  return usage.Admits(demand);
}

absl::StatusOr<Rejection> PrefixQuotaCheck::Decide() const {
  for (const Group& group : groups_) {
    CAIRN_ASSIGN_OR_RETURN(const bool admitted, Admits(group));
    if (admitted) continue;
    ++group.quota->unreported_rejections;
    return Rejection{errors::NoSpace()};
  }
  return Rejection{};
}

bool IgnoresQuotas(const ApplyContext& context, std::string_view txn) {
  for (wire::FieldReader fields(txn); fields.Next();) {
    if (fields.field() != kIgnoreQuotasField || fields.type() != wire::Type::kVarint || fields.varint() == 0)
      continue;
    const absl::StatusOr<auth::Rights> rights = auth::Rights::Of(context.writer.auth(), context.principal);
    return rights.ok() && rights->unrestricted();
  }
  return false;
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyChangeQuota(ApplyContext& context, std::string_view body) {
  const auto change = ParseBody<v1::ChangeQuota>(body);
  if (!change) return RejectedResult(context, absl::InvalidArgumentError("the quota cannot be decoded"));
  const PrefixQuotaTable& table = context.writer.quotas().table();
  if (absl::Status valid = CheckQuotaChange(table, *change); !valid.ok())
    return RejectedResult(context, std::move(valid));
  if (change->has_limits()) {
    const PrefixQuota* const before = change->keep_key_limit() ? table.Find(change->prefix()) : nullptr;
    CAIRN_RETURN_IF_ERROR(
        context.writer.SetQuota(change->prefix(), change->limits().bytes(),
                                before != nullptr ? before->max_keys.load() : change->limits().keys()));
  } else {
    context.writer.RemoveQuota(change->prefix());
  }
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

Payload EncodeQuotaCorrections(std::span<const PrefixQuotaCorrection> corrections) {
  v1::CorrectQuotaUsage command;
  for (const PrefixQuotaCorrection& correction : corrections) {
    v1::CorrectQuotaUsage::Prefix& each = *command.add_prefixes();
    each.set_prefix(correction.prefix);
    each.set_version(correction.version);
    each.set_bytes(correction.bytes);
    each.set_keys(correction.keys);
    if (correction.live_bytes) each.set_live_bytes(*correction.live_bytes);
    each.set_counted_at(correction.counted_at.value());
  }
  return EncodeCommand(CommandKind::kCorrectQuotaUsage, command.SerializeAsString());
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyCorrectQuotaUsage(ApplyContext& context,
                                                                 std::string_view body) {
  const auto command = ParseBody<v1::CorrectQuotaUsage>(body);
  const auto is_plausible = [](const auto& each) {
    constexpr std::int64_t kLargest = std::int64_t{1} << 50;
    const auto [least, most] = std::minmax({each.bytes(), each.keys(), each.live_bytes()});
    return most < kLargest && least > -kLargest;
  };
  if (!command || !std::ranges::all_of(command->prefixes(), is_plausible))
    return RejectedResult(context, absl::InvalidArgumentError("the recount cannot be decoded"));
  for (const auto& each : command->prefixes()) {
    context.writer.CorrectQuota(
        {.prefix = each.prefix(),
         .version = each.version(),
         .bytes = each.bytes(),
         .keys = each.keys(),
         .counted_at = Revision{each.counted_at()},
         .live_bytes = each.has_live_bytes() ? std::optional(each.live_bytes()) : std::nullopt});
  }
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv
