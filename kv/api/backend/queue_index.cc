#include "kv/api/backend/queue_index.h"

#include <iterator>

#include "etcd/rpc.pb.h"
#include "kv/model/key_value.h"
#include "kv/model/message_writer.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

constexpr std::ptrdiff_t kQueueEntryOverhead = 144;
constexpr HistoryLimits kQueueHistoryStep = {.revisions = 512, .bytes = 1 << 20, .revision_bytes = 1 << 20};

}  // namespace

absl::StatusOr<std::optional<QueueIndex::Position>> QueueIndex::Find(Reader& reader, const std::string& key,
                                                                     Revision created) {
  if (!too_large_ && !(in_use_ && CatchUp(reader))) {
    const absl::Status loaded = Load(reader);
    in_use_ = loaded.ok();
    CAIRN_RETURN_IF_ERROR(loaded);
  }
  if (too_large_) {
    in_use_ = false;
    Clear();
    return std::nullopt;
  }
  Position position{.revision = revision_, .exists = order_.contains({created, key})};
  const auto not_older = order_.lower_bound({created, ""});
  if (not_older != order_.begin()) position.before = std::prev(not_older)->second;
  return position;
}

absl::Status QueueIndex::Load(Reader& reader) {
  Clear();
  etcdserverpb::RangeRequest request;
  request.set_key(range_.begin);
  request.set_range_end(range_.end);
  request.set_keys_only(true);
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<RangeCursor> cursor, reader.OpenRange(request, {}));
  revision_ = cursor->revision();
  for (bool last = false; !last && !too_large_;) {
    CAIRN_ASSIGN_OR_RETURN(const RangePiece piece, cursor->Next({}));
    etcdserverpb::RangeResponse response;
    if (!response.ParseFromString(Flatten(piece.body)))
      return absl::DataLossError("the keys of a lock or election cannot be decoded");
    for (const mvccpb::KeyValue& kv : response.kvs()) Insert(kv.key(), Revision{kv.create_revision()});
    last = piece.last;
  }
  return absl::OkStatus();
}

bool QueueIndex::CatchUp(Reader& reader) {
  const Revision current = reader.current_revision();
  RevisionId next{.main = Next(revision_)};
  std::size_t steps_left = 1 + created_.size() / kQueueHistoryStep.revisions;
  while (next.main <= current || next.sub != 0) {
    if (steps_left-- == 0) return false;
    const absl::StatusOr<HistoryChunk> chunk = reader.ReadHistory(next, &range_, kQueueHistoryStep);
    if (!chunk.ok()) return false;
    for (const auto& revision : chunk->revisions) {
      for (const Event& event : revision->events) {
        const std::optional<KeyValueView> kv = DecodeKeyValue(event.record.bytes());
        if (!kv) return false;
        event.deletion ? Erase(event.key) : Insert(event.key, kv->create);
      }
    }
    next = chunk->next;
  }
  revision_ = Previous(next.main);
  return true;
}

void QueueIndex::Insert(std::string_view key, Revision created) {
  const auto [position, added] = created_.emplace(key, created);
  if (!added) return;
  order_.emplace(created, position->first);
  if ((free_bytes_ -= kQueueEntryOverhead + std::ssize(key)) < 0) too_large_ = true;
}

void QueueIndex::Erase(std::string_view key) {
  const auto found = created_.find(key);
  if (found == created_.end()) return;
  free_bytes_ += kQueueEntryOverhead + std::ssize(key);
  order_.erase({found->second, key});
  created_.erase(found);
}

void QueueIndex::Clear() {
  while (!created_.empty()) Erase(created_.begin()->first);
}

std::shared_ptr<QueueIndex> QueueIndexes::Of(const KeyRange& range) {
  const absl::MutexLock lock(&mu_);
  std::weak_ptr<QueueIndex>& known = by_begin_[range.begin];
  if (std::shared_ptr<QueueIndex> index = known.lock()) return index;
  std::shared_ptr<QueueIndex> index(new QueueIndex(range, free_bytes_),
                                    [this, begin = range.begin](QueueIndex* unused) {
                                      delete unused;
                                      const absl::MutexLock deleter_lock(&mu_);
                                      const auto found = by_begin_.find(begin);
                                      if (found != by_begin_.end() && found->second.expired())
                                        by_begin_.erase(found);
                                    });
  known = index;
  return index;
}

}  // namespace cairn::kv::api
