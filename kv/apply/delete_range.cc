#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/apply/validate.h"
#include "kv/model/range.h"
#include "kv/store/range/range_iterator.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Numbers of DeleteRangeResponse's fields.
constexpr std::uint32_t kDeleted = 2;
constexpr std::uint32_t kPrevKvs = 3;

absl::Status DeleteKey(ApplyContext& context, std::string_view key, const VersionInfo& live, bool prev_kv,
                       MessageWriter& out) {
  CAIRN_ASSERT(!live.deletion, "entry {} deletes a key that revision {} has deleted", context.index,
               live.id.main);
  if (prev_kv) CAIRN_RETURN_IF_ERROR(AppendRecord(context, kPrevKvs, live, out));
  CAIRN_RETURN_IF_ERROR(context.writer.Delete(key, live));
  return context.writer.SplitIfLarge();
}

}  // namespace

// Deletes every key in the range that is live at this point of the request, all at the request's revision. A
// range without live keys creates no revision, as in etcd. No budget limits the scan, and a response that
// grows too large does not stop it: the entry is committed, and every member must delete the same keys. A
// large deletion spans several batches, which readers see only after the last.
absl::Status ExecuteDeleteRange(ApplyContext& context, std::string_view key, std::string_view range_end,
                                bool prev_kv, MessageWriter& out) {
  Writer& writer = context.writer;
  ++context.operations.deletes;
  if (range_end.empty()) {  // An iterator would seek in every level of the on-disk index.
    CAIRN_ASSIGN_OR_RETURN(const auto live, writer.view().Lookup(key, writer.including_request()));
    if (live) CAIRN_RETURN_IF_ERROR(DeleteKey(context, key, *live, prev_kv, out));
    out.Int(kDeleted, live ? 1 : 0);
    return absl::OkStatus();
  }
  std::int64_t deleted = 0;
  // The iterator is already past the key being deleted, so it never sees its own deletions.
  KeyBudget unlimited = KeyBudget::Unlimited();
  RangeIterator it(writer.view(), KeyRange::FromRequest(key, range_end), writer.including_request(),
                   unlimited);
  for (; it.Valid(); it.Next(), ++deleted)
    CAIRN_RETURN_IF_ERROR(DeleteKey(context, it.key(), it.info(), prev_kv, out));
  CAIRN_RETURN_IF_ERROR(it.status());
  out.Int(kDeleted, deleted);
  return absl::OkStatus();
}

absl::StatusOr<std::unique_ptr<KvResult>> ApplyDeleteRange(ApplyContext& context, std::string_view body) {
  etcdserverpb::DeleteRangeRequest request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context, absl::InvalidArgumentError("the body of the deletion cannot be decoded"));
  }
  if (absl::Status status = CheckDeleteRange(request); !status.ok()) {
    return RejectedResult(context, std::move(status));
  }
  MessageWriter out = context.NewBody();
  CAIRN_RETURN_IF_ERROR(
      ExecuteDeleteRange(context, request.key(), request.range_end(), request.prev_kv(), out));
  return FinishResult(context, std::move(out));
}

}  // namespace cairn::kv
