#include "kv/apply/quota.h"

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

absl::Status CheckQuotaChange(const QuotaTable& table, const v1::ChangeQuota& change) {
  const bool exists = table.Find(change.prefix()) != nullptr;
  if (!change.has_limits()) return exists ? absl::OkStatus() : errors::QuotaNotFound();
  CAIRN_RETURN_IF_ERROR(CheckQuota(change.prefix(), change.limits().bytes(), change.limits().keys()));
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

absl::Status QuotaCheck::Add(const PutFields& put) {
  const PrefixQuota* const quota = writer_.quotas().Covering(put.key);
  if (quota == nullptr) return absl::OkStatus();
  auto* demand = std::ranges::find(demands_, quota, &Demand::quota);
  if (demand == demands_.end()) demand = &demands_.emplace_back(Demand{.quota = quota});
  demand->bytes += VersionBytes(put.key, put.value);
  if (put.ignore_value || quota->max_keys > 0) {
    CAIRN_ASSIGN_OR_RETURN(const auto live, writer_.view().Lookup(put.key, writer_.before_request()));
    if (!live && quota->max_keys > 0) exceeded_ |= quota->keys + ++demand->keys > quota->max_keys;
    if (live && put.ignore_value) {
      CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, writer_.view().RecordOf(*live));
      const std::optional<KeyValueView> kv = DecodeKeyValue(record.bytes());
      if (!kv) return schema::MalformedRecord(live->id);
      demand->bytes += std::ssize(kv->value);
    }
  }
  exceeded_ |= quota->bytes + demand->bytes > quota->max_bytes;
  return absl::OkStatus();
}

bool IgnoresQuotas(const ApplyContext& context, std::string_view txn) {
  for (wire::Reader fields(txn); fields.Next();) {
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
  const QuotaTable& table = context.writer.quotas().table();
  if (absl::Status valid = CheckQuotaChange(table, *change); !valid.ok())
    return RejectedResult(context, std::move(valid));
  if (change->has_limits()) {
    const PrefixQuota* const before = change->keep_key_limit() ? table.Find(change->prefix()) : nullptr;
    context.writer.SetQuota(change->prefix(), change->limits().bytes(),
                            before != nullptr ? before->max_keys.load() : change->limits().keys());
  } else {
    context.writer.RemoveQuota(change->prefix());
  }
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

Payload EncodeQuotaCorrections(std::span<const QuotaCorrection> corrections) {
  v1::CorrectQuotaUsage command;
  for (const QuotaCorrection& correction : corrections) {
    v1::CorrectQuotaUsage::Prefix& each = *command.add_prefixes();
    each.set_prefix(correction.prefix);
    each.set_version(correction.version);
    each.set_bytes(correction.bytes);
    each.set_keys(correction.keys);
    each.set_counted_at(correction.counted_at.value());
  }
  return EncodeCommand(CommandKind::kCorrectQuotaUsage, command.SerializeAsString());
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyCorrectQuotaUsage(ApplyContext& context,
                                                                 std::string_view body) {
  const auto command = ParseBody<v1::CorrectQuotaUsage>(body);
  const auto is_plausible = [](const auto& each) {
    constexpr std::int64_t kLargest = std::int64_t{1} << 50;
    return std::max(each.bytes(), each.keys()) < kLargest && std::min(each.bytes(), each.keys()) > -kLargest;
  };
  if (!command || !std::ranges::all_of(command->prefixes(), is_plausible))
    return RejectedResult(context, absl::InvalidArgumentError("the recount cannot be decoded"));
  for (const auto& each : command->prefixes()) {
    context.writer.CorrectQuota({.prefix = each.prefix(),
                                 .version = each.version(),
                                 .bytes = each.bytes(),
                                 .keys = each.keys(),
                                 .counted_at = Revision{each.counted_at()}});
  }
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv
