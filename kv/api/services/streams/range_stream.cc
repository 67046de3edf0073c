// etcdserverpb.KV/RangeStream: a Range of any size in chunks, in the order asked for.
#include <google/protobuf/arena.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/write.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/server_call.h"
#include "kv/api/services/hidden_history.h"
#include "kv/api/services/services.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/transport/grpc/arena_message.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::RangeRequest;

constexpr std::size_t kChunkBytes = 1 << 20;

// Bounds a worker job to tens of milliseconds, so that streams take turns.
constexpr std::uint64_t kKeysPerJob = 16 << 10;

constexpr std::chrono::milliseconds kBudgetPollInterval{10};

// RangeStreamResponse{range_response = `message`}.
EncodedMessage Wrap(EncodedMessage message) {
  std::string prefix(1, static_cast<char>(1 << 3 | 2));
  std::size_t size = SizeOf(message);
  for (; size >= 0x80; size >>= 7) prefix.push_back(static_cast<char>(size | 0x80));
  prefix.push_back(static_cast<char>(size));
  message.insert(message.begin(), Bytes::Own(std::move(prefix)));
  return message;
}

// Reads each chunk after the previous one is sent, so a client holds one chunk and a cursor. A worker job
// ends with its chunk, so a slow client delays no other.
class RangeStream final : public StreamDriver, private Completion {
 public:
  explicit RangeStream(ServerCall& call) : call_(call) {}
  ~RangeStream() override { ReleaseChunk(); }

  void Start() override { call_.Read(); }

  void OnRead(const Bytes& message) override {
    Backend& backend = call_.backend();
    if (!ParseMessage(message, *request_)) {
      return call_.Finish(MalformedRequest("RangeRequest"));
    }
    call_.load().SetKey(request_->key());
    call_.SetAuditedKey(request_->key());
    if (const absl::Status valid = CheckRange(*request_); !valid.ok()) return call_.Finish(valid);
    if (request_->serializable() && !backend.IsUninitialized()) return ReadOnWorker();
    waiting_ = true;
    backend.leader_wait.ReadBarrier(call_.leader_limit(), [this](absl::Status status) {
      wait_status_ = std::move(status);
      call_.poller().completions().Push(*this);
    });
  }

  void OnHalfClosed() override { call_.Finish(RequestMissing()); }
  void OnWritten() override {
    ReleaseChunk();
    ReadOnWorker();
  }
  void OnCancelled() override {
    call_.backend().metrics.CountCancelled();
    ReleaseChunk();
    Abandon();
  }
  // Releases the cursor without waiting for the client to read the final status.
  [[nodiscard]] bool HandleAbort(const absl::Status& /*reason*/) override {
    Abandon();
    return false;
  }
  [[nodiscard]] bool TryDetach() override { return !waiting_; }

 private:
  void OnCompletion() override {
    Resume();
    call_.DestroyIfDone();  // May destroy this.
  }

  void Resume() {
    waiting_ = false;
    if (call_.finished() || call_.done()) {
      if (std::exchange(piece_, std::nullopt)) ReleaseChunk();
      return Abandon();
    }
    if (!wait_status_.ok()) return call_.Finish(ToEtcdError(wait_status_));
    if (!piece_) return ReadOnWorker();
    Send(*std::exchange(piece_, std::nullopt));
  }

  void ReadOnWorker() {
    const absl::Status permitted =
        call_.Require([this](const auth::Rights& rights) { return rights.Allows(*request_); });
    if (!permitted.ok()) return call_.Finish(permitted);
    if (const absl::Status visible = CheckVisible(call_.backend(), call_.caller(), *request_); !visible.ok())
      return call_.Finish(visible);
    if (!std::exchange(counted_, true))
      if (WritePolicy* const policy = call_.backend().deps.write_policy)
        policy->OnRequest(request_->key(), permitted);
    waiting_ = true;
    const auto read = [this] {
      piece_ = ReadPiece();
      call_.poller().completions().Push(*this);
    };
    const bool accepted = call_.backend().stream_worker.Run(read, call_.flow());
    CAIRN_ASSERT(accepted, "the worker's queue has no bound of its own");
  }

  void WaitForBudget() {
    waiting_ = true;
    call_.poller().loop().After(kBudgetPollInterval, [this] { OnCompletion(); });
  }

  // Runs on the worker. The reservation follows the read, so each thread may exceed the budget by one chunk.
  absl::StatusOr<RangePiece> ReadPiece() {
    Backend& backend = call_.backend();
    if (backend.stopping.load()) return errors::Stopped();
    if (abandoned_) return RequestCanceled();
    // A chunk that is being collected cannot go to a file, so the memory has a second limit.
    ResponseMemory& memory = backend.response_memory;
    over_budget_ = share_.bytes() == 0 && (memory.held() / 4 >= memory.capacity() || !memory.HasSpace());
    if (over_budget_) return RangePiece{};
    if (cursor_ == nullptr) {
      auto opened = backend.deps.reader.OpenRange(*request_, {.cancelled = &abandoned_});
      over_budget_ =
          opened.status() == errors::TooManyRequests();  // Other streams have the memory for sorting.
      if (over_budget_) return RangePiece{};
      CAIRN_ASSIGN_OR_RETURN(cursor_, std::move(opened));
    }
    CAIRN_ASSIGN_OR_RETURN(RangePiece piece, cursor_->Next({.bytes = kChunkBytes, .keys = kKeysPerJob}));
    // A chunk that finds no space on disk after all stays in memory, and the next one waits.
    if (SizeOf(piece.body) >= kLargeResponse && memory.full()) memory.files().Spill(piece.body).IgnoreError();
    // Data collected between jobs reserves a full chunk, so that the chunk can always be completed.
    share_.Set(piece.collected > 0 ? std::max(piece.collected, kChunkBytes) : MemoryBytesOf(piece.body));
    return piece;
  }

  void Send(absl::StatusOr<RangePiece> piece) {
    if (!piece.ok()) {
      cursor_.reset();
      return call_.Finish(ToEtcdError(piece.status()));
    }
    if (over_budget_) return WaitForBudget();
    if (piece->body.empty() && !piece->last) return ReadOnWorker();
    // Only the client's time counts towards the deadline, not the server's.
    call_.TrackChunk();
    if (!piece->last) return call_.Write(EncodePieces(Wrap(std::move(piece->body))));
    const Revision revision = cursor_->revision();
    cursor_.reset();  // Without waiting for the client to read.
    EncodedMessage last = std::move(piece->body);
    last.insert(last.begin(), Bytes::Own(EncodeHeader(call_.backend().Header(revision))));
    call_.WriteAndFinish(EncodePieces(Wrap(std::move(last))));
  }

  // Called when the chunk has been sent or never will be.
  void ReleaseChunk() {
    call_.UntrackResponse();
    if (waiting_) return;  // Already released; the worker now accounts for the next chunk.
    share_.Set(0);
  }

  void Abandon() {
    abandoned_ = true;
    if (!waiting_) cursor_.reset();  // While the stream waits, the worker may be using the cursor.
  }

  ServerCall& call_;
  google::protobuf::Arena arena_;
  RangeRequest* request_ = NewArenaMessage<RangeRequest>(&arena_);
  // Waiting for Raft, the worker or budget. The worker may use the following fields meanwhile.
  bool counted_ = false;
  bool waiting_ = false;
  std::atomic<bool> abandoned_{false};  // Also at the client's deadline.
  absl::Status wait_status_;
  std::unique_ptr<RangeCursor> cursor_;
  std::optional<absl::StatusOr<RangePiece>> piece_;
  bool over_budget_ = false;                                    // Why `piece_` is empty.
  ResponseReservation share_{call_.backend().response_memory};  // Accounts for the chunk until it is sent.
};

}  // namespace

void AddRangeStream(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/etcdserverpb.KV/RangeStream",
               .access = kPermission,
               .needs = kKeys,
               .type = RpcType::kServerStream,
               .keys = KeysIn<etcdserverpb::RangeRequest>(),
               .reads = true,
               .on_drain = OnDrain::kFinishes,
               .stream = MakeStream<RangeStream>});
}

}  // namespace cairn::kv::api
