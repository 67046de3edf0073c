#include "tests/kv/api/fake_store.h"

#include <gtest/gtest.h>

#include <string>
#include <utility>
#include <vector>

#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "kv/model/range.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

EncodedMessage Encoded(const google::protobuf::MessageLite& message) {
  return {Bytes::Own(message.SerializeAsString())};
}

}  // namespace

void FakeStore::SetApplyError(const absl::Status& status) {
  const absl::MutexLock lock(&mu_);
  apply_error_ = status;
}

void FakeStore::FailStreamsAfter(int pieces, const absl::Status& status) {
  const absl::MutexLock lock(&mu_);
  stream_error_ = status;
  pieces_before_error_ = pieces;
}

void FakeStore::AwaitCursors(int count) {
  const absl::MutexLock lock(&mu_);
  const auto reached = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_) { return cursors_ == count; };
  EXPECT_TRUE(mu_.AwaitWithTimeout(absl::Condition(&reached), absl::Seconds(10))) << cursors_;
}

void FakeStore::HoldReads(std::uint64_t keys) {
  const absl::MutexLock lock(&reads_mu_);
  keys_of_a_read_ = keys;
}

void FakeStore::AwaitHeldReads(int count) {
  const absl::MutexLock lock(&reads_mu_);
  const auto held = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(reads_mu_) { return held_reads_ >= count; };
  EXPECT_TRUE(reads_mu_.AwaitWithTimeout(absl::Condition(&held), absl::Seconds(10)));
}

void FakeStore::ReleaseReads() { HoldReads(0); }

absl::Status FakeStore::Hold(const ReadLimits& limits) {
  const absl::MutexLock lock(&reads_mu_);
  if (keys_of_a_read_ == 0) return absl::OkStatus();
  if (keys_of_a_read_ > limits.max_keys) return errors::WouldBlock();
  if (limits.reservation != nullptr) limits.reservation->Set(big_value_);
  ++held_reads_;
  const auto released = [&]() ABSL_EXCLUSIVE_LOCKS_REQUIRED(reads_mu_) { return keys_of_a_read_ == 0; };
  reads_mu_.Await(absl::Condition(&released));
  --held_reads_;
  if (limits.cancelled != nullptr && *limits.cancelled) ++abandoned_reads;
  return absl::OkStatus();
}

Revision FakeStore::current_revision() const {
  const absl::MutexLock lock(&mu_);
  return Revision{revision_};
}

absl::StatusOr<std::unique_ptr<raft::ApplyResult>> FakeStore::Apply(const Payload& payload) {
  const absl::MutexLock lock(&mu_);
  auto result = std::make_unique<KvResult>();
  result->status = apply_error_;
  const Command command = DecodeCommand(payload.bytes()).value();
  const std::string body(command.body);
  if (command.kind == CommandKind::kPut) {
    etcdserverpb::PutRequest request;
    request.ParseFromString(body);
    ++revision_;
    mvccpb::KeyValue& kv = keys_[request.key()];
    etcdserverpb::PutResponse response;
    if (request.prev_kv() && kv.version() > 0) *response.mutable_prev_kv() = kv;
    kv.set_key(request.key());
    kv.set_value(request.value());
    if (kv.version() == 0) kv.set_create_revision(revision_);
    kv.set_mod_revision(revision_);
    kv.set_version(kv.version() + 1);
    result->body = Encoded(response);
  } else if (command.kind == CommandKind::kDeleteRange) {
    etcdserverpb::DeleteRangeRequest request;
    request.ParseFromString(body);
    const KeyRange range = KeyRange::FromRequest(request.key(), request.range_end());
    etcdserverpb::DeleteRangeResponse response;
    response.set_deleted(static_cast<std::int64_t>(
        std::erase_if(keys_, [&](const auto& item) { return range.Contains(item.first); })));
    if (response.deleted() > 0) ++revision_;
    result->body = Encoded(response);
  } else if (command.kind == CommandKind::kTxn) {
    etcdserverpb::TxnResponse response;
    response.set_succeeded(true);
    ++revision_;
    result->body = Encoded(response);
  } else if (command.kind == CommandKind::kCompact) {
    etcdserverpb::CompactionRequest request;
    request.ParseFromString(body);
    compacted_ = request.revision();
  }
  result->revision = Revision{revision_};
  return result;
}

absl::StatusOr<EncodedResponse> FakeStore::Range(const etcdserverpb::RangeRequest& request,
                                                 const ReadLimits& limits) {
  ++ranges;
  if (cold_ && limits.in_memory) return errors::WouldBlock();
  if (!request.range_end().empty()) CAIRN_RETURN_IF_ERROR(Hold(limits));
  const absl::MutexLock lock(&mu_);
  if (const std::size_t bytes = big_value_) {
    if (bytes > limits.max_bytes) return absl::ResourceExhaustedError("the answer is too large");
    etcdserverpb::RangeResponse one;
    one.add_kvs()->set_value(std::string(bytes, 'v'));
    one.set_count(1);
    return EncodedResponse{.revision = Revision{revision_}, .body = Encoded(one)};
  }
  const KeyRange range = KeyRange::FromRequest(request.key(), request.range_end());
  etcdserverpb::RangeResponse response;
  for (const auto& [key, kv] : keys_) {
    if (range.Contains(key)) *response.add_kvs() = kv;
  }
  response.set_count(response.kvs_size());
  return EncodedResponse{.revision = Revision{revision_}, .body = Encoded(response)};
}

// What was there when it was opened, in the order of keys.
class FakeStore::Cursor final : public RangeCursor {
 public:
  Cursor(FakeStore& store, const etcdserverpb::RangeRequest& request, const StreamLimits& limits)
      : store_(store), holds_(!request.range_end().empty()), abandoned_(limits.cancelled) {
    const KeyRange range = KeyRange::FromRequest(request.key(), request.range_end());
    const absl::MutexLock lock(&store_.mu_);
    ++store_.cursors_;
    revision_ = Revision{store_.revision_};
    if (const std::size_t bytes = store_.big_value_) {
      kvs_.emplace_back().set_value(std::string(bytes, 'v'));
      return;
    }
    for (const auto& [key, kv] : store_.keys_) {
      if (range.Contains(key)) kvs_.push_back(kv);
    }
  }
  ~Cursor() override {
    const absl::MutexLock lock(&store_.mu_);
    --store_.cursors_;
  }

  [[nodiscard]] Revision revision() const override { return revision_; }

  absl::StatusOr<RangePiece> Next(const PieceLimits& limits) override {
    if (!std::exchange(has_looked_, true)) return RangePiece{.collected = store_.collected};
    if (holds_) {
      CAIRN_RETURN_IF_ERROR(store_.Hold({.cancelled = abandoned_}));
    }
    {
      const absl::MutexLock lock(&store_.mu_);
      if (!store_.stream_error_.ok() && given_ == store_.pieces_before_error_) return store_.stream_error_;
    }
    ++given_;
    ++store_.pieces;
    etcdserverpb::RangeResponse piece;
    std::size_t bytes = 0;
    for (; next_ < kvs_.size() && (bytes == 0 || bytes + kvs_[next_].ByteSizeLong() <= limits.bytes);
         ++next_) {
      bytes += kvs_[next_].ByteSizeLong();
      *piece.add_kvs() = kvs_[next_];
    }
    const bool last = next_ == kvs_.size();
    if (last) piece.set_count(static_cast<std::int64_t>(kvs_.size()));
    return RangePiece{.body = Encoded(piece), .last = last};
  }

 private:
  FakeStore& store_;
  const bool holds_;
  const std::atomic<bool>* const abandoned_;
  Revision revision_{};
  std::vector<mvccpb::KeyValue> kvs_;
  std::size_t next_ = 0;
  int given_ = 0;
  bool has_looked_ = false;
};

absl::StatusOr<std::unique_ptr<RangeCursor>> FakeStore::OpenRange(const etcdserverpb::RangeRequest& request,
                                                                  const StreamLimits& limits) {
  ++ranges;
  return std::make_unique<Cursor>(*this, request, limits);
}

absl::StatusOr<EncodedResponse> FakeStore::ReadOnlyTxn(const etcdserverpb::TxnRequest& /*request*/,
                                                       const ReadLimits& limits) {
  ++read_only_txns;
  CAIRN_RETURN_IF_ERROR(Hold(limits));
  etcdserverpb::TxnResponse response;
  response.set_succeeded(true);
  return EncodedResponse{.revision = current_revision(), .body = Encoded(response)};
}

absl::StatusOr<HistoryChunk> FakeStore::ReadHistory(RevisionId /*from*/, const KeyRange* /*range*/,
                                                    const HistoryLimits& /*limits*/) {
  return HistoryChunk{};
}

absl::StatusOr<std::optional<Payload>> FakeStore::RecordBefore(Revision /*revision*/,
                                                               RevisionId /*replaced*/) {
  return std::nullopt;
}

absl::StatusOr<Reader::Hash> FakeStore::HashKv(Revision revision) {
  const Revision current = current_revision();
  if (revision > current) return errors::FutureRevision();
  return Hash{.hash = 0xabcdef,
              .current = current,
              .hashed = revision == Revision{0} ? current : revision,
              .compacted = compacted_revision()};
}

}  // namespace cairn::kv::api
