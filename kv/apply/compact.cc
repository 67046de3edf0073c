#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/apply/request.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv {

// Raises the compact revision, below which reads and watches fail from this entry on. That revision never
// falls, because the history below it may be gone already, and never passes the current revision, whose keys
// must stay readable. Transactions are rejected by it, so it has to change at the same log index on every
// member, however far each has come with removing the history.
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
