// cairn.v1.Session/Pipeline: batches of commands, with responses in the same order.
#include <fmt/format.h>
#include <google/protobuf/arena.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "cairn/session.pb.h"
#include "kv/api/async/completion_queue.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/call_telemetry.h"
#include "kv/api/rpc/server_call.h"
#include "kv/api/services/disk_admission.h"
#include "kv/api/services/hidden_history.h"
#include "kv/api/services/services.h"
#include "kv/api/services/write_path.h"
#include "kv/apply/session.h"
#include "kv/apply/validate.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "kv/model/message_writer.h"
#include "kv/model/wire.h"
#include "kv/store/response/response_memory.h"
#include "raft/base/status.h"
#include "raft/transport/grpc/arena_message.h"

namespace cairn::kv::api {
namespace {

using cairn::v1::PipelineRequest;
using etcdserverpb::RequestOp;
using etcdserverpb::ResponseOp;

// Per stream. Beyond these limits reading pauses, and flow control blocks the client.
constexpr std::size_t kMaxPendingCommands = 4096;
constexpr std::size_t kMaxPendingBytes = std::size_t{4} << 20;
constexpr std::size_t kSmallPipelineBytes = 16 << 10;
// A message is proposed as a whole, while the poller serves nothing else.
constexpr std::size_t kMaxCommandsInMessage = 4096;
// Approximate memory of a command and its result, apart from the payload.
constexpr std::size_t kCommandOverheadBytes = 512;
// A response message ends with the result that reaches this size.
constexpr std::size_t kResponseBytes = std::size_t{256} << 10;

// Numbers of the fields of PipelineResponse and PipelineAnswer.
constexpr std::uint32_t kResultsField = 2;
constexpr std::uint32_t kFirstField = 3;
constexpr std::uint32_t kRevision = 1;
constexpr std::uint32_t kCode = 2;
constexpr std::uint32_t kMessage = 3;
constexpr std::uint32_t kResponse = 4;

using Result = absl::StatusOr<std::unique_ptr<raft::ApplyResult>>;

// A command in flight.
struct Proposed {
  std::size_t bytes;
  std::uint32_t field;  // Field number in ResponseOp.
  std::size_t result_bytes = 0;
  trace::Time began = {};
  bool traced = false;  // The last command of a message is traced for all.
  std::string key = {};
  KeyAccesses audited_keys = {};
  SpaceAccount::Claim disk_claim = {};
};

struct Encoded {
  CommandKind kind;
  std::uint32_t field;  // Field number in ResponseOp.
  std::string request;
};

// Runs before parsing, which allocates an object per command.
absl::Status CheckNumberOfCommands(std::string_view request) {
  wire::FieldReader fields(request);
  std::size_t commands = 0;
  while (fields.Next()) {
    if (fields.field() == PipelineRequest::kCommandsFieldNumber && ++commands > kMaxCommandsInMessage) {
      return absl::InvalidArgumentError(fmt::format(
          "cairn: a message of a pipeline has at most {} commands: send several", kMaxCommandsInMessage));
    }
  }
  return fields.ok() ? absl::OkStatus() : MalformedRequest("PipelineRequest");
}

absl::StatusOr<Encoded> Encode(const RequestOp& op, const Backend& backend) {
  if (op.has_request_put()) {
    const etcdserverpb::PutRequest& put = op.request_put();
    return Encoded{.kind = CommandKind::kPut,
                   .field = ResponseOp::kResponsePutFieldNumber,
                   .request = put.SerializeAsString()};
  }
  if (op.has_request_delete_range()) {
    return Encoded{.kind = CommandKind::kDeleteRange,
                   .field = ResponseOp::kResponseDeleteRangeFieldNumber,
                   .request = op.request_delete_range().SerializeAsString()};
  }
  if (op.has_request_txn()) {
    const etcdserverpb::TxnRequest& txn = op.request_txn();
    if (absl::Status valid = CheckTxn(txn, backend.options.max_txn_ops); !valid.ok()) return valid;
    return Encoded{.kind = CommandKind::kTxn,
                   .field = ResponseOp::kResponseTxnFieldNumber,
                   .request = txn.SerializeAsString()};
  }
  return absl::InvalidArgumentError("cairn: a pipeline takes puts, deletions and transactions");
}

// A command has the keys of the unary call of its kind.
KeyAccesses FindAuditedKeys(const Backend& backend, const Encoded& command) {
  const AuditedKeys& audited = backend.access.audited_keys();
  if (audited.empty()) return {};
  const char* const path = command.kind == CommandKind::kPut   ? "/etcdserverpb.KV/Put"
                           : command.kind == CommandKind::kTxn ? "/etcdserverpb.KV/Txn"
                                                               : "/etcdserverpb.KV/DeleteRange";
  return audited.Find(*backend.methods.Find(path), command.request);
}

// OK if the result is final, so that a retry would get the same one.
absl::Status CheckOutcomeKnown(const Result& result) {
  if (!result.ok()) return ToEtcdError(result.status());
  const absl::Status& status = static_cast<const KvResult&>(**result).status;
  return errors::IsSessionError(status) || auth::NeedsLogin(status) ? status : absl::OkStatus();
}

MessageWriter EncodeCommandResult(const KvResult& result, std::uint32_t field) {
  MessageWriter encoded;
  encoded.Int(kRevision, result.revision.value());
  encoded.Int(kCode, static_cast<std::int64_t>(result.status.code()));
  if (!result.status.ok()) {
    encoded.Message(kMessage, MessageOf(result.status));
    return encoded;
  }
  MessageWriter response;
  response.Message(field, result.body);
  encoded.Message(kResponse, std::move(response));
  return encoded;
}

// A command that lacks space, or waits behind one that does.
struct Deferred {
  Backend& backend;
  CallerIdentity caller;
  SessionSequence position;
  RequestOp op;
  Admission admission;
  raft::ProposeDone done;
};

Payload CommandOf(const Backend& backend, const CallerIdentity& caller, const SessionSequence& position,
                  CommandKind kind, std::string_view request) {
  return backend.access.AsUser(caller.principal,
                               EncodeInSession(position, kind, request, backend.options.wall_clock()));
}

// Runs on Backend::disk_worker. A command that does not fit still has to use up its sequence number.
void ProposeWhenItFits(Deferred command, std::atomic<bool>& cancelled) {
  Backend& backend = command.backend;
  SpaceAccount::Claim claim;
  const absl::Status claimed =
      command.admission == Admission::kNoSpace
          ? errors::NoSpace()
          : AwaitDiskSpace(backend, command.caller, Write::Of(command.op), cancelled, claim);
  if (!claimed.ok() && !absl::IsResourceExhausted(claimed)) {
    cancelled = true;  // The stream ends with this error, so later commands need not wait.
    return command.done(claimed);
  }
  const Encoded encoded =
      claimed.ok() ? *Encode(command.op, backend)
                   : Encoded{.kind = CommandKind::kTxn, .field = 0, .request = std::string(kPlaceholderTxn)};
  backend.deps.group.Propose(
      CommandOf(backend, command.caller, command.position, encoded.kind, encoded.request),
      [claimed, claim = std::move(claim), done = std::move(command.done)](Result result) mutable {
        if (result.ok() && !claimed.ok()) {
          absl::Status& status = static_cast<KvResult&>(**result).status;
          if (status == errors::NoSpace()) status = claimed;
        }
        done(std::move(result));
      });
}

// Proposes commands as they arrive and responds in sequence order. An unknown outcome ends the stream: the
// client resends from that command, and the session deduplicates.
class PipelineDriver final : public StreamDriver, private OrderedRequests<Proposed, Result> {
 public:
  explicit PipelineDriver(ServerCall& call)
      : OrderedRequests(call.poller().completions()), call_(call), results_(call.backend().response_memory) {}
  ~PipelineDriver() override {
    call_.poller().RemoveTicker(this);
    call_.backend().request_bytes_in_flight.fetch_sub(bytes_, std::memory_order_relaxed);
  }

  void Start() override { call_.Read(); }

  void OnRead(const Bytes& message) override {
    const trace::Time began = trace::Clock::now();
    end_ = CheckNumberOfCommands(message.view);
    if (!end_.ok()) return Pump();
    google::protobuf::Arena arena;
    auto& request = *NewArenaMessage<PipelineRequest>(&arena);
    if (!ParseMessage(message, request)) {
      return call_.Finish(MalformedRequest("PipelineRequest"));
    }
    if (request.heartbeat_ms() > 0) {
      call_.poller().AddTicker(this, std::bind_front(&PipelineDriver::MaybeSendHeartbeat, this,
                                                     std::chrono::milliseconds(request.heartbeat_ms())));
    }
    if (request.session() != 0) session_ = SessionId{request.session()};
    SessionSequence position{.session = session_,
                             .sequence = request.first(),
                             .acknowledged = request.answered(),
                             .in_order = true};
    if (pending().empty()) oldest_ = next_ = position.sequence;
    if (session_ == SessionId{0} || position.sequence == 0 || position.sequence != next_) {
      end_ = absl::InvalidArgumentError(
          "cairn: a pipeline names its session, and its commands have numbers from 1 on without gaps");
    }
    for (auto op = request.commands().begin(); end_.ok() && op != request.commands().end(); ++op) {
      end_ = Propose(position, *op, began, /*traced=*/op + 1 == request.commands().end());
      ++position.sequence;
    }
    next_ = position.sequence;
    Pump();
    MaybeRead();
  }

  void OnHalfClosed() override { Pump(); }
  void OnCancelled() override { deferred_->cancelled = true; }

  void OnWritten() override {
    writing_ = false;
    call_.UntrackResponse();
    Pump();
    MaybeRead();
  }

  [[nodiscard]] bool counts_own_load() const override { return true; }
  [[nodiscard]] bool TryDetach() override { return idle(); }

 private:
  absl::Status Propose(const SessionSequence& position, const RequestOp& op, trace::Time began, bool traced) {
    Backend& backend = call_.backend();
    // The applier checks the user's permissions, but knows no tokens.
    if (call_.caller().HasLoggedOut())
      CAIRN_RETURN_IF_ERROR(backend.access.Check(call_.caller(), AccessLevel::kUser));
    if (op.has_request_txn()) CAIRN_RETURN_IF_ERROR(CheckVisible(backend, call_.caller(), op.request_txn()));
    absl::StatusOr<Encoded> encoded = Encode(op, backend);
    if (!encoded.ok()) return encoded.status();
    if (encoded->request.size() > backend.options.max_request_bytes) return errors::RequestTooLarge();
    const std::size_t bytes = encoded->request.size() + kCommandOverheadBytes;
    const std::size_t all = backend.request_bytes_in_flight.fetch_add(bytes, std::memory_order_relaxed);
    bytes_ += bytes;
    // A stream with little in flight may use the reserve, so that the streams that hold the bytes are
    // rejected.
    const auto priority = bytes_ <= kSmallPipelineBytes ? raft::Priority::kUrgent : raft::Priority::kOrdinary;
    if (all > raft::BoundFor(priority, backend.options.max_request_bytes_in_flight))
      return errors::TooManyRequests();
    SpaceAccount::Claim claim;
    // A claim of a command behind a deferred one could keep that one waiting.
    const Admission admission = AdmitWrite(backend, call_.caller(), Write::Of(op), /*in_session=*/true,
                                           deferred_->commands == 0 ? &claim : nullptr);
    raft::ProposeDone done =
        Add({.bytes = bytes,
             .field = encoded->field,
             .began = began,
             .traced = traced,
             .key = std::string(
                 FirstKeyIn(encoded->request, op.has_request_txn()).substr(0, kMaxQuotaPrefixBytes)),
             .audited_keys = FindAuditedKeys(backend, *encoded)});
    if (admission == Admission::kReady) {
      pending().back().request.disk_claim = std::move(claim);
      call_.poller().raft().Propose(
          call_.flow(), CommandOf(backend, call_.caller(), position, encoded->kind, encoded->request),
          std::move(done));
    } else {
      Defer({.backend = backend,
             .caller = call_.caller(),
             .position = position,
             .op = op,
             .admission = admission,
             .done = std::move(done)});
    }
    return absl::OkStatus();
  }

  // The commands must reach the log in order. So those before this one are submitted first, and those after
  // it also go through the worker until it has caught up.
  void Defer(Deferred command) {
    if (!call_.poller().raft().empty()) call_.poller().raft().Flush();
    ++deferred_->commands;
    auto job = [command = std::move(command), all = deferred_]() mutable {
      ProposeWhenItFits(std::move(command), all->cancelled);
      --all->commands;
    };
    const bool queued = call_.backend().disk_worker.Run(std::move(job), flow_);
    CAIRN_ASSERT(queued, "the disk worker's queue is bounded by the calls");
  }

  // Bounds the results kept for clients that do not read. A result over budget is treated as lost.
  void OnArrival(Pending& entry) override {
    entry.request.disk_claim = {};
    CountLoad(entry.request, *entry.result);
    Audit(entry.request, *entry.result);
    if (entry.request.traced) Trace(entry.request, *entry.result);
    if (!entry.result->ok()) return;
    auto& result = static_cast<KvResult&>(***entry.result);
    const std::size_t bytes = MemoryBytesOf(result.body);
    if (bytes == 0) return;
    result.reservation.Set(0);
    if (results_.TryGrow(bytes)) {
      entry.request.result_bytes = bytes;
    } else {
      call_.backend().response_memory.files().CountShortage();
      entry.result = errors::TooManyRequests();
    }
  }

  void Audit(const Proposed& command, const Result& result) {
    if (!result.ok())
      return call_.Audit({.result = ToEtcdError(result.status()), .keys = command.audited_keys});
    const auto& applied = static_cast<const KvResult&>(**result);
    if (applied.status.ok() && command.audited_keys.empty()) return;
    AuditRecord record{.result = applied.status, .first_key = command.key, .keys = command.audited_keys};
    if (applied.status.ok()) record.revision = applied.revision;
    if (applied.status.ok() && command.field == ResponseOp::kResponseTxnFieldNumber)
      record.succeeded = TxnSucceeded(applied.body);
    call_.Audit(std::move(record));
  }

  void CountLoad(const Proposed& command, const Result& result) {
    call_.load().SetKey(command.key);
    call_.load().Add({.requests = 1,
                      .received_bytes = command.bytes - kCommandOverheadBytes,
                      .sent_bytes = result.ok() ? SizeOf(static_cast<const KvResult&>(**result).body) : 0,
                      .waiting = trace::Clock::now() - command.began});
  }

  void Trace(const Proposed& command, const Result& result) {
    const trace::Time now = trace::Clock::now();
    if (!ShouldTraceCall(call_.backend(), now - command.began)) return;
    trace::TracedRequest request{.traceparent = call_.context().metadata.traceparent,
                                 .began = command.began,
                                 .ended = now,
                                 .progress = {.proposed = true},
                                 .request_bytes = command.bytes - kCommandOverheadBytes};
    if (result.ok()) {
      const auto& applied = static_cast<const KvResult&>(**result);
      request.progress.index = applied.log_index;
      request.code = applied.status.code();
      request.response_bytes = SizeOf(applied.body);
    } else {
      request.code = ToEtcdError(result.status()).code();
    }
    TraceCall(call_.backend(), call_.context(), call_.caller(), request);
  }

  void OnResults() override {
    Pump();
    MaybeRead();
    call_.DestroyIfDone();  // May destroy this.
  }

  void Pump() {
    if (writing_ || call_.finished() || call_.done()) return;
    MessageWriter responses;
    Revision revision;
    const std::uint64_t first = oldest_;
    while (!pending().empty() && front().result && responses.bytes() < kResponseBytes) {
      absl::Status in_doubt = CheckOutcomeKnown(*front().result);
      if (!in_doubt.ok()) {
        if (responses.bytes() > 0) break;  // Known outcomes are sent first.
        return call_.Finish(in_doubt);
      }
      auto& result = static_cast<KvResult&>(***front().result);
      if (WritePolicy* const policy = call_.backend().deps.write_policy)
        policy->OnRequest(front().request.key, result.status);
      revision = std::max(revision, result.revision);
      responses.Message(kResultsField, EncodeCommandResult(result, front().request.field));
      ReleaseFront();
    }
    if (responses.bytes() > 0) {
      responses.Int(kFirstField, static_cast<std::int64_t>(first));
      writing_ = true;
      // Tracked however small, because the results behind it hold memory.
      call_.TrackChunk();
      return call_.Write(EncodeResponse(call_.backend().Header(revision), std::move(responses).Finish()));
    }
    if (!pending().empty()) return;
    // A client that has half-closed waits for the end of the stream.
    if (!end_.ok() || call_.half_closed()) call_.Finish(end_);
  }

  // A member that is stalled or has no leader ends the stream instead.
  void MaybeSendHeartbeat(std::chrono::milliseconds interval, std::chrono::steady_clock::time_point now) {
    if (writing_ || call_.finished() || call_.done() || now - last_heartbeat_ < interval) return;
    last_heartbeat_ = now;
    writing_ = true;
    call_.TrackChunk();
    call_.Write(EncodeResponse(call_.backend().Header(call_.backend().deps.reader.current_revision()), {}));
  }

  void ReleaseFront() {
    const std::size_t bytes = front().request.bytes;
    bytes_ -= bytes;
    call_.backend().request_bytes_in_flight.fetch_sub(bytes, std::memory_order_relaxed);
    if (front().request.result_bytes > 0) results_.Shrink(front().request.result_bytes);
    Pop();
    ++oldest_;
  }

  void MaybeRead() {
    if (call_.finished() || call_.done() || call_.reading() || call_.half_closed() || !end_.ok()) return;
    if (pending().size() < kMaxPendingCommands && bytes_ + results_.bytes() < kMaxPendingBytes) call_.Read();
  }

  struct DeferredCommands {
    std::atomic<std::size_t> commands{0};
    std::atomic<bool> cancelled{false};
  };

  ServerCall& call_;
  const raft::Flow flow_ = call_.flow();
  const std::shared_ptr<DeferredCommands> deferred_ = std::make_shared<DeferredCommands>();
  SessionId session_;
  std::uint64_t next_ = 0;       // The expected sequence number, while commands are pending.
  std::uint64_t oldest_ = 0;     // The sequence number of the oldest pending command.
  std::size_t bytes_ = 0;        // Size of pending commands; in request_bytes_in_flight.
  ResponseReservation results_;  // Accounts for results not yet written.
  std::chrono::steady_clock::time_point last_heartbeat_ = std::chrono::steady_clock::now();
  bool writing_ = false;
  absl::Status end_;  // If not OK, reading stops and the stream ends with this after the last response.
};

}  // namespace

void AddPipelineStream(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/cairn.v1.Session/Pipeline",
               .access = kUser,
               .needs = kKeys,
               .type = RpcType::kBidiStream,
               .stream = MakeStream<PipelineDriver>});
}

}  // namespace cairn::kv::api
