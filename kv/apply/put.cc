#include <optional>
#include <utility>

#include "kv/apply/prefix_quota.h"
#include "kv/apply/request.h"
#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/model/wire.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::uint32_t kPrevKv = 2;  // Field number in PutResponse.

// Numbers of PutRequest's fields.
enum Field : std::uint32_t {
  kKey = 1,
  kValue = 2,
  kLease = 3,
  kAskPrevKv = 4,
  kIgnoreValue = 5,
  kIgnoreLease = 6
};

absl::Status CheckFields(const PutFields& put) {
  if (put.key.empty()) return errors::EmptyKey();
  if (put.ignore_value && !put.value.empty()) return errors::ValueProvided();
  if (put.ignore_lease && put.lease != LeaseId{0}) return errors::LeaseProvided();
  return absl::OkStatus();
}

absl::Status CheckLease(const Writer& writer, const PutFields& put) {
  if (put.lease == LeaseId{0} || writer.leases().Find(put.lease)) return absl::OkStatus();
  return errors::LeaseNotFound();
}

}  // namespace

std::optional<PutFields> DecodePut(std::string_view body) {
  PutFields put;
  wire::FieldReader reader(body);
  while (reader.Next()) {
    const wire::Type expected =
        reader.field() == kKey || reader.field() == kValue ? wire::Type::kBytes : wire::Type::kVarint;
    if (reader.type() != expected) continue;
    switch (reader.field()) {
      case kKey:
        put.key = reader.bytes();
        break;
      case kValue:
        put.value = reader.bytes();
        break;
      case kLease:
        put.lease = LeaseId{static_cast<std::int64_t>(reader.varint())};
        break;
      case kAskPrevKv:
        put.prev_kv = reader.varint() != 0;
        break;
      case kIgnoreValue:
        put.ignore_value = reader.varint() != 0;
        break;
      case kIgnoreLease:
        put.ignore_lease = reader.varint() != 0;
        break;
      default:
        break;
    }
  }
  if (!reader.ok()) return std::nullopt;
  return put;
}

absl::StatusOr<Rejection> CheckPutAgainstState(const Writer& writer, const PutFields& put) {
  if (put.ignore_value || put.ignore_lease) {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> live,
                           writer.view().Lookup(put.key, writer.before_request()));
    if (!live) return Rejection{errors::KeyNotFound()};
  }
  return Rejection{CheckLease(writer, put)};
}

absl::Status ExecutePut(ApplyContext& context, const PutFields& put, MessageWriter& out) {
  Writer& writer = context.writer;
  ++context.operations.puts;
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> previous,
                         writer.view().Lookup(put.key, writer.including_request()));
  if (put.prev_kv && previous) CAIRN_RETURN_IF_ERROR(AppendRecord(context, kPrevKv, *previous, out));
  const LeaseId lease = put.ignore_lease && previous ? previous->lease : put.lease;
  if (put.ignore_value && previous) {
    CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, writer.view().RecordOf(*previous));
    const std::optional<KeyValueView> kv = DecodeKeyValue(record.bytes());
    if (!kv) return absl::DataLossError("store: a record is not a key and value");
    return writer.Put(put.key, kv->value, lease, previous);
  }
  return writer.Put(put.key, put.value, lease, previous);
}

// Writes one new version at the next revision, even if the value is unchanged, or rejects the put and changes
// nothing. The writer cannot undo a change, so every check precedes ExecutePut(). The lease is checked at
// this point in the log because it may have ended since the put was proposed, and a key that is attached to a
// missing lease would never expire.
absl::StatusOr<std::unique_ptr<KvResult>> ApplyPut(ApplyContext& context, std::string_view body) {
  const std::optional<PutFields> put = DecodePut(body);
  if (!put)
    return RejectedResult(context, absl::InvalidArgumentError("the body of the put cannot be decoded"));
  if (absl::Status status = CheckFields(*put); !status.ok())
    return RejectedResult(context, std::move(status));
  // If both lease and key are missing, etcd reports the lease for a put and the key for a transaction.
  if (absl::Status status = CheckLease(context.writer, *put); !status.ok()) {
    return RejectedResult(context, std::move(status));
  }
  CAIRN_ASSIGN_OR_RETURN(Rejection rejection, CheckPutAgainstState(context.writer, *put));
  if (!rejection.status.ok()) return RejectedResult(context, std::move(rejection.status));
  PrefixQuotaCheck quotas(context.writer);
  quotas.Add(*put);
  CAIRN_ASSIGN_OR_RETURN(rejection, quotas.Decide());
  if (!rejection.status.ok()) return RejectedResult(context, std::move(rejection.status));
  MessageWriter out = context.NewBody();
  CAIRN_RETURN_IF_ERROR(ExecutePut(context, *put, out));
  CAIRN_ASSERT(context.writer.visible_revision() == Next(context.writer.revision()),
               "the put of entry {} has no revision", context.index);
  return FinishResult(context, std::move(out));
}

}  // namespace cairn::kv
