#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv {

absl::StatusOr<std::unique_ptr<KvResult>> ApplyCompact(ApplyContext& context, std::string_view body) {
  etcdserverpb::CompactionRequest request;
  if (!request.ParseFromArray(body.data(), static_cast<int>(body.size()))) {
    return RejectedResult(context,
                          absl::InvalidArgumentError("the body of the compaction cannot be decoded"));
  }
  const Revision revision{request.revision()};
  if (revision <= context.writer.compacted()) return RejectedResult(context, errors::Compacted());
  if (revision > context.writer.revision()) return RejectedResult(context, errors::FutureRevision());
  // Only the compact revision is replicated; history is removed in the background. For a physical compaction,
  // the responding member waits with KvDatabase::WhenCompacted().
  context.writer.SetCompacted(revision);
  return FinishResult(context, MessageWriter(context.pin_bytes));
}

}  // namespace cairn::kv
