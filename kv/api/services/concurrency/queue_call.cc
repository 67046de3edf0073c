#include "kv/api/services/concurrency/queue_call.h"

#include <array>
#include <cstddef>
#include <optional>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/services/concurrency/key_watch.h"
#include "kv/api/services/lease_service.h"
#include "kv/api/services/own_request.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::TxnResponse;
using Answer = absl::StatusOr<KvResult>;

// Steps: grant a lease if there is none, join, replace the value if it is another, and then look who is
// before, wait for the end of that one, and look again.
//
// Looking needs no linearizable point: nobody can come to be before a key that is in the store already, so
// what is seen too late is only an end. Before the answer, a call that has waited looks once more behind such
// a point, lest the end of its own key is what it has not seen yet.
//
// A call that fails, or whose client has gone, takes the key out of the queue again if it has put it there,
// and is finished afterwards: a client that hears of the failure and tries again with the same lease then
// makes a new key. If it is not known whether the key was put, or whether it is gone, its lease will end it.
class QueueCall final : public StreamDriver {
 public:
  QueueCall(GenericCall& call, const QueueRecipe& recipe)
      : call_(call), recipe_(recipe), own_(call), watch_(call, [this] { OnWatch(); }) {}
  ~QueueCall() override { ReleaseBytes(); }

  void Start() override { call_.Read(); }

  void OnRead(const grpc::ByteBuffer& message) override {
    Backend& backend = call_.backend();
    bytes_ = message.Length();
    const std::size_t all = backend.request_bytes_in_flight.fetch_add(bytes_, std::memory_order_relaxed);
    if (all + bytes_ > backend.options.max_request_bytes_in_flight) {
      return call_.Finish(errors::TooManyRequests());
    }
    absl::StatusOr<QueueRequest> request = recipe_.decode(Contiguous(message).bytes());
    if (!request.ok()) return call_.Finish(request.status());
    request_ = *std::move(request);
    if (request_.lease == LeaseId{0}) return Grant();
    Join();
  }

  void OnHalfClosed() override { call_.Finish(RequestMissing()); }

  void OnGone() override {
    // What was answered stays, even if the answer did not arrive: the client may have read it before it went.
    if (call_.finished()) return;
    call_.backend().metrics.CountGone();
    End(RequestCanceled());
  }

  [[nodiscard]] bool EndsItself(const absl::Status& reason) override {
    End(reason);
    return true;
  }

  [[nodiscard]] bool Retire() override { return !own_.pending() && watch_.MaybeDetach(); }

 private:
  void Grant() {
    const LeaseId id = RandomLeaseId();
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(id.value());
    grant.set_ttl(kGrantedLeaseSeconds);
    own_.Propose(CommandKind::kLeaseGrant, grant,
                 [this, id](const Answer& answer) { OnGranted(id, answer); });
  }

  void OnGranted(LeaseId id, const Answer& answer) {
    if (answer.status() == errors::LeaseExists() && !ending_) return Grant();
    if (answer.ok()) granted_ = id;
    if (Failed(answer.status())) return;
    request_.lease = id;
    Join();
  }

  void Join() {
    key_.emplace(request_.name, request_.lease);
    index_ = call_.backend().queue_indexes.Of(KeysOfQueue(request_.name));
    own_.Propose(CommandKind::kTxn, JoinQueue(*key_, request_.value),
                 [this](const Answer& answer) { OnJoined(answer); });
  }

  void OnJoined(const Answer& answer) {
    const absl::StatusOr<TxnResponse> response = DecodeAnswer<TxnResponse>(answer);
    if (!response.ok()) return (void)Failed(response.status());
    const absl::StatusOr<Joined> joined = ReadJoined(*response, answer->revision);
    if (joined.ok()) {
      created_ = joined->created;
      put_ = !joined->found;
    }
    if (Failed(joined.status())) return;
    if (Failed(call_.Require(ReadAccessTo(FrontOf(request_.name, Revision{0}))))) return;
    if (joined->found && joined->found->value() != request_.value &&
        recipe_.old_value == QueueRecipe::OldValue::kIsReplaced) {
      return Replace();
    }
    Look();
  }

  void Replace() {
    own_.Propose(CommandKind::kTxn, PutIfCreatedAt(key_->key(), created_, request_.value, request_.lease),
                 [this](const Answer& answer) {
                   const absl::StatusOr<TxnResponse> response = DecodeAnswer<TxnResponse>(answer);
                   if (Failed(response.status())) return;
                   if (!response->succeeded()) return End(recipe_.key_is_gone());
                   Look();
                 });
  }

  void Look() {
    own_.Read(
        [this](Reader& reader, const ReadLimits& limits) {
          return LookBefore(reader, limits, *index_, *key_, created_);
        },
        [this](const Answer& answer) { OnLooked(answer); });
  }

  void OnLooked(const Answer& answer) {
    const absl::StatusOr<TxnResponse> response = DecodeAnswer<TxnResponse>(answer);
    if (Failed(response.status())) return;
    const absl::StatusOr<QueueView> view = ReadQueueView(*response, created_);
    if (Failed(view.status())) return;
    if (!view->mine_is_there) {
      put_ = false;
      return End(recipe_.key_is_gone());
    }
    if (view->before) return Await(*view->before, Next(answer->revision));
    if (!fresh_) return Refresh();
    call_.WriteAndFinish(
        recipe_.answer(call_.backend(), {.key = *key_, .created = created_, .revision = answer->revision}));
  }

  void Refresh() {
    own_.ReadBarrier([this](const Answer& answer) {
      if (Failed(answer.status())) return;
      fresh_ = true;
      Look();
    });
  }

  // Of its own key as well: who has lost its place need not wait for those before it.
  void Await(const std::string& before, Revision from) {
    fresh_ = false;
    request_ = {};
    watch_.Open(std::array{DeletionOf(before, from), DeletionOf(key_->key(), from)});
    // What is kept from here on is little more than what is watched, and the hub bounds that.
    ReleaseBytes();
  }

  void OnWatch() {
    if (ending_ || own_.pending()) return;  // The wake-up was on its way already.
    const std::optional<etcdserverpb::WatchResponse> response = watch_.Take();
    if (!response) return;
    watch_.Close();
    if (response->canceled() && !IsCompacted(*response)) {
      return (void)Failed(absl::UnknownError(response->cancel_reason()));
    }
    Look();
  }

  // --- The end without success ---

  // In the answer to a request: true if the call goes no further.
  [[nodiscard]] bool Failed(const absl::Status& status) {
    if (!ending_ && status.ok()) return false;
    if (!ending_) ending_ = InnerError(status);
    Leave();
    return true;
  }

  // At any time.
  void End(const absl::Status& reason) {
    if (ending_) return;
    ending_ = reason;
    watch_.Close();
    own_.Abandon();
    if (!own_.pending()) Leave();
  }

  void Leave() {
    const auto left = [this](const Answer& /*answer*/) {
      if (!call_.gone()) call_.Finish(*ending_);
    };
    if (granted_) {  // The key goes with it, unless the caller may not revoke it any more.
      etcdserverpb::LeaseRevokeRequest revoke;
      revoke.set_id(granted_->value());
      return own_.Propose(CommandKind::kLeaseRevoke, revoke, [this](const Answer& answer) {
        granted_.reset();
        put_ = put_ && auth::IsDenial(answer.status());
        Leave();
      });
    }
    if (put_) return own_.Undo(CommandKind::kTxn, DeleteIfCreatedAt(key_->key(), created_), left);
    left(KvResult());
  }

  void ReleaseBytes() {
    call_.backend().request_bytes_in_flight.fetch_sub(std::exchange(bytes_, 0), std::memory_order_relaxed);
  }

  GenericCall& call_;
  const QueueRecipe& recipe_;
  OwnRequest own_;
  KeyWatch watch_;
  std::size_t bytes_ = 0;  // In request_bytes_in_flight.

  QueueRequest request_;                // Empty while waiting and afterwards.
  std::optional<LeaseId> granted_;      // By this call.
  std::optional<QueueKey> key_;         // Set once the call joins.
  std::shared_ptr<QueueIndex> index_;   // Likewise.
  bool put_ = false;                    // By this call, and not known to be gone.
  Revision created_;                    // Of the key, once it is there.
  bool fresh_ = true;                   // The state here is not older than this call's last request to Raft.
  std::optional<absl::Status> ending_;  // What the client will hear; nothing more is begun but to leave.
};

}  // namespace

std::unique_ptr<StreamDriver> MakeQueueCall(GenericCall& call, const QueueRecipe& recipe) {
  return std::make_unique<QueueCall>(call, recipe);
}

}  // namespace cairn::kv::api
