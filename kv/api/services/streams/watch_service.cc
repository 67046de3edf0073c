// etcdserverpb.Watch: the transport of a kv::WatchStream.
#include <fmt/format.h>
#include <google/protobuf/arena.h>

#include <cstddef>
#include <optional>
#include <utility>

#include "cairn/members.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/async/completion_queue.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/server_call.h"
#include "kv/api/services/hidden_history.h"
#include "kv/api/services/services.h"
#include "kv/model/errors.h"
#include "kv/watch/hub.h"
#include "kv/watch/watch_stream.h"
#include "raft/base/status.h"
#include "raft/transport/grpc/arena_message.h"

namespace cairn::kv::api {
namespace {

// Reading pauses beyond this many, which bounds the responses owed to a client that does not read.
constexpr std::size_t kMaxPendingRequests = 1024;

bool WantsOrigin(const etcdserverpb::WatchRequest& request) {
  const auto& unknown = etcdserverpb::WatchRequest::GetReflection()->GetUnknownFields(request);
  return !unknown.empty() && unknown.field(0).number() == cairn::v1::WatchOrigin::kWantedFieldNumber;
}

// Appended to a response, these fields become part of it.
Bytes EncodeOrigin(const Backend& backend) {
  cairn::v1::WatchOrigin origin;
  origin.set_uptime_ms(static_cast<std::uint64_t>((std::chrono::steady_clock::now() - backend.started) /
                                                  std::chrono::milliseconds(1)));
  const std::shared_ptr<const Members> members = backend.deps.members();
  for (const MemberInfo& member : members->members) {
    if (member.incarnation) (*origin.mutable_incarnations())[member.id.value()] = member.incarnation->value();
  }
  return Bytes::Own(origin.SerializeAsString());
}

class WatchDriver final : public StreamDriver, private Completion {
 public:
  explicit WatchDriver(ServerCall& call)
      : call_(call),
        waker_(std::make_shared<Waker>(call.poller().completions(), static_cast<Completion&>(*this))) {}

  void Start() override {
    stream_ = call_.backend().deps.hub.OpenStream([waker = waker_] { waker->Wake(); });
    stream_->SetHolder(call_.holder());
    stream_->SetAuthorizer([this](const KeyRange& range) {
      call_.load().SetKey(range.begin);  // The hub asks before each response.
      return Authorize(range);
    });
    stream_->SetHiddenHistory(
        [this](const KeyRange& range) { return HiddenThrough(call_.backend(), call_.caller(), range); });
    stream_->SetCatchUpGate([this] { return MayCatchUp(); });
    had_user_ = !NeedsLogin();
    call_.Read();
    Pump();
  }

  void OnRead(const Bytes& message) override {
    google::protobuf::Arena arena;
    auto* request = NewArenaMessage<etcdserverpb::WatchRequest>(&arena);
    if (!ParseMessage(message, *request)) {
      return call_.Finish(MalformedRequest("WatchRequest"));
    }
    AuditIfPermitted(message.view);
    if (WantsOrigin(*request)) {
      owes_origin_ = true;
      // Such a client watches from the revision after a read, which is in the future until the next write.
      stream_->AllowProgressBeforeStart();
    }
    stream_->Handle(*request);
    call_.load().Add({.requests = 1, .received_bytes = message.view.size()});
    if (!writing_) Pump();
    MaybeRead();
  }

  void OnWritten() override {
    writing_ = false;
    call_.UntrackResponse();
    Pump();
    MaybeRead();
  }

  // OnHalfClosed() does nothing: a half-closed client still receives events.

  void OnCancelled() override { stream_.reset(); }

  void OnAuthChanged() override {
    if (stream_ == nullptr) return;
    had_user_&& NeedsLogin() ? BeginReconnect() : stream_ -> Reauthorize();
    if (!writing_) Pump();
  }

  // At a planned stop, quiet watches first learn where to resume. A client that does not read them has until
  // the end of the drain.
  [[nodiscard]] bool HandleAbort(const absl::Status& reason) override {
    const Backend& backend = call_.backend();
    if (stream_ == nullptr || reason != errors::Stopped() || backend.stopping.load()) return false;
    if (!std::exchange(stopping_, true)) stream_->QueueResumePoints();
    if (stream_->responses_waiting() == 0) return false;
    if (!writing_) Pump();
    return true;
  }

  void OnLoadDue() override {
    if (stream_ == nullptr) return;
    for (const WatchStream::Lag& lag : stream_->Lags()) {
      call_.load().SetKey(lag.key);
      call_.load().Add({.watch_lag = lag.revisions});
    }
  }

  [[nodiscard]] bool counts_own_load() const override { return true; }
  [[nodiscard]] bool TryDetach() override { return !awaits_turn_ && waker_->DetachUnlessPending(); }

 private:
  class CatchUpTurn final : public Completion {
   public:
    explicit CatchUpTurn(WatchDriver& driver) : driver_(driver) {}
    void OnCompletion() override { driver_.OnCatchUpTurn(); }

   private:
    WatchDriver& driver_;
  };

  // Reading old revisions takes the poller's time, which the pacer shares out.
  bool MayCatchUp() {
    if (std::exchange(has_turn_, false)) return true;
    ChargeCatchUp();
    CompletionPacer& pacer = call_.poller().catch_up();
    if (pacer.has_budget()) {
      step_began_ = CompletionPacer::Clock::now();
      return true;
    }
    if (!std::exchange(awaits_turn_, true)) pacer.Deliver(call_.flow(), turn_);
    return false;
  }

  void ChargeCatchUp() {
    if (const auto began = std::exchange(step_began_, std::nullopt))
      call_.poller().catch_up().Charge(call_.flow(), CompletionPacer::Clock::now() - *began);
  }

  void OnCatchUpTurn() {
    awaits_turn_ = false;
    has_turn_ = true;
    if (!writing_) Pump();
    has_turn_ = false;
    MaybeRead();
    call_.DestroyIfDone();  // May destroy this.
  }

  [[nodiscard]] bool NeedsLogin() {
    return auth::NeedsLogin(call_.backend().access.Check(call_.caller(), AccessLevel::kUser));
  }

  // An auth change has invalidated the stream's credentials, but the client may have valid ones. A cancelled
  // watch is final for clients; after Unavailable they log in and resume.
  void BeginReconnect() {
    if (!std::exchange(reconnecting_, true)) stream_->QueueResumePoints();
  }

  absl::Status CheckRead(const KeyRange& range) {
    return call_.backend().access.Check(
        call_.caller(), AccessLevel::kPerWatch,
        [&range](const auth::Rights& rights) { return rights.Allows(auth::Access::kRead, range); });
  }

  // Authorize() records a denial.
  void AuditIfPermitted(std::string_view request) {
    const KeyAccesses keys = call_.backend().access.audited_keys().Find(call_.method(), request);
    if (!keys.empty() && CheckRead(KeyRange::FromRequest(keys[0].key, keys[0].range_end)).ok())
      call_.Audit({.keys = keys, .revision = call_.backend().deps.reader.current_revision()});
  }

  // Clients compare the reason with the text of a Go error.
  absl::Status Authorize(const KeyRange& range) {
    absl::Status status = CheckRead(range);
    if (status.ok()) {
      had_user_ = true;
      return status;
    }
    if (had_user_ && auth::NeedsLogin(status)) {
      reconnecting_ = discard_responses_ = true;
      return status;
    }
    call_.Audit({.result = status, .first_key = range.begin});
    return {status.code(),
            fmt::format("rpc error: code = {} desc = {}", kCodeNames[static_cast<std::size_t>(status.code())],
                        MessageOf(status))};
  }

  void OnCompletion() override {
    waker_->Delivered();
    if (!writing_) Pump();
    MaybeRead();
    call_.DestroyIfDone();  // May destroy this.
  }

  // Sends the next response, if any; otherwise the hub wakes the driver later.
  void Pump() {
    if (stream_ == nullptr || call_.finished()) return;
    if (stopping_ && stream_->responses_waiting() == 0) return call_.Finish(errors::Stopped());
    std::optional<EncodedMessage> message = Take();
    if (!message && reconnecting_) {
      return call_.Finish(absl::UnavailableError(
          "etcdserver: an auth change has invalidated this stream's login; log in and watch again"));
    }
    if (!message) return;
    writing_ = true;
    // A client that does not read must not hold the budget for large responses (WatchOptions) indefinitely.
    // The transport bounds the memory of smaller ones.
    if (SizeOf(*message) > call_.backend().options.receive_limit()) call_.TrackLargeResponse();
    call_.Write(*std::move(message));
  }

  [[nodiscard]] std::optional<EncodedMessage> Take() {
    std::optional<EncodedMessage> response = stream_->Take();
    ChargeCatchUp();
    if (!response || discard_responses_) return std::nullopt;
    if (std::exchange(owes_origin_, false)) response->push_back(EncodeOrigin(call_.backend()));
    call_.load().Add({.sent_bytes = SizeOf(*response)});
    return EncodePieces(*response);
  }

  // Responses may be pending even if Take() returns none: it may be scanning between two fragments.
  void MaybeRead() {
    if (stream_ == nullptr || stopping_ || call_.reading() || call_.half_closed()) return;
    if (stream_->responses_waiting() < kMaxPendingRequests) call_.Read();
  }

  ServerCall& call_;
  std::shared_ptr<Waker> waker_;
  std::unique_ptr<WatchStream> stream_;  // Null once the client has gone.
  CatchUpTurn turn_{*this};
  std::optional<CompletionPacer::Clock::time_point> step_began_;  // Of a catch-up step not yet charged.
  bool awaits_turn_ = false;
  bool has_turn_ = false;
  bool writing_ = false;
  bool owes_origin_ = false;  // The next response carries a WatchOrigin.
  // The stream's credentials were accepted at some time, or none were needed.
  bool had_user_ = false;
  bool reconnecting_ = false;  // The stream ends once nothing is ready to send.
  // Queued responses may include a cancellation that the client must not see.
  bool discard_responses_ = false;
  bool stopping_ = false;  // The stream ends after the queued responses.
};

void FindWatchedKeys(const etcdserverpb::WatchRequest& request, KeyFinder& keys) {
  if (!request.has_create_request()) return;
  const etcdserverpb::WatchCreateRequest& watch = request.create_request();
  // The hub takes an empty key for the lowest one.
  keys.AddRange("watch", watch.key().empty() ? std::string(1, '\0') : watch.key(), watch.range_end(),
                watch.start_revision());
}

}  // namespace

void AddWatchStream(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/etcdserverpb.Watch/Watch",
               .access = kPerWatch,
               .needs = kKeys,
               .json = {"watch"},
               .type = RpcType::kBidiStream,
               .keys = KeysIn(FindWatchedKeys),
               .stream = MakeStream<WatchDriver>});
}

}  // namespace cairn::kv::api
