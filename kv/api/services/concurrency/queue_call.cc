#include "kv/api/services/concurrency/queue_call.h"

#include <array>
#include <chrono>
#include <cstddef>
#include <optional>
#include <tuple>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/services/concurrency/key_watch.h"
#include "kv/api/services/concurrency/queue_cleanup.h"
#include "kv/api/services/internal_request.h"
#include "kv/api/services/lease_service.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

using etcdserverpb::TxnResponse;
using StepResult = absl::StatusOr<KvResult>;

// Grants a lease if needed, joins the queue, replaces a differing value, then repeatedly finds the
// predecessor and waits for its deletion.
//
// Those reads need no barrier: no key can get ahead of an existing one, so a stale read can only miss a
// deletion. A call that has waited reads again after a barrier before it responds, in case it missed the
// deletion of its own key.
//
// A failed or cancelled call deletes the key that it created (queue_cleanup.h). A retry with the same lease
// may find that key first. It then joins again if the key is deleted, and writes the key before it succeeds,
// which prevents the deletion.
class QueueCall final : public StreamDriver {
 public:
  QueueCall(ServerCall& call, const QueueRecipe& recipe)
      : call_(call), recipe_(recipe), internal_(call), watch_(call, [this] { OnWatch(); }) {}

  void Start() override { call_.Read(); }

  void OnRead(const Bytes& message) override {
    absl::StatusOr<QueueRequest> request = recipe_.decode(message.view);
    if (!request.ok()) return call_.Finish(request.status());
    request_ = *std::move(request);
    if (request_.lease == LeaseId{0}) return Grant();
    Join();
  }

  void OnHalfClosed() override { call_.Finish(RequestMissing()); }

  void OnCancelled() override {
    // Once the response is sent the key stays: the client may have read it before disconnecting.
    if (call_.finished()) return;
    call_.backend().metrics.CountCancelled();
    End(RequestCanceled());
  }

  [[nodiscard]] bool HandleAbort(const absl::Status& reason) override {
    End(reason);
    return true;
  }

  [[nodiscard]] bool TryDetach() override { return !internal_.pending() && watch_.MaybeDetach(); }

 private:
  using Clock = std::chrono::steady_clock;

  void Grant() {
    const LeaseId id = RandomLeaseId();
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(id.value());
    grant.set_ttl(kGrantedLeaseSeconds);
    internal_.Propose(CommandKind::kLeaseGrant, grant,
                      [this, id](const StepResult& result) { OnGranted(id, result); });
  }

  void OnGranted(LeaseId id, const StepResult& result) {
    if (result.status() == errors::LeaseExists() && !ending_) return Grant();
    if (result.ok()) leftovers_.granted = id;
    if (Failed(result.status())) return;
    request_.lease = id;
    Join();
  }

  void Join() {
    leftovers_.key.emplace(request_.name, request_.lease);
    index_ = call_.backend().queue_indexes.Of(KeysOfQueue(request_.name));
    confirmed_ = Clock::now();
    internal_.Propose(CommandKind::kTxn, JoinQueue(key(), request_.value), [this](const StepResult& result) {
      result.ok() ? OnJoined(result) : OnJoinFailed(result.status());
    });
  }

  void OnJoinFailed(const absl::Status& status) {
    if (LeaderWait::IsOutcomeUnknown(status)) {
      // The cleanup must leave a key in doubt at the front, so a second join tries to avoid the failure.
      const bool is_first = !std::exchange(leftovers_.in_doubt, true);
      if (is_first && !ending_) return Join();
    }
    if (found_ && status == errors::LeaseNotFound() && !ending_) return End(recipe_.key_is_gone());
    std::ignore = Failed(status);
  }

  void OnJoined(const StepResult& result) {
    const absl::StatusOr<TxnResponse> response = DecodeResponse<TxnResponse>(result);
    if (!response.ok()) return (void)Failed(response.status());
    const absl::StatusOr<Joined> joined = ReadJoined(*response, result->revision);
    if (!joined.ok()) return (void)Failed(joined.status());
    const std::optional<mvccpb::KeyValue>& found = joined->found;
    created_ = joined->created;
    found_ = found.has_value();
    must_write_ = found && found->version() == 1;
    if (!found) leftovers_.created = created_;
    if (Failed(RequireAccess())) return;
    if (found && found->value() != request_.value &&
        recipe_.old_value == QueueRecipe::OldValue::kIsReplaced) {
      return WriteKey(PutIfCreatedAt(key().key(), created_, request_.value, request_.lease));
    }
    CheckPosition();
  }

  absl::Status RequireAccess() { return call_.Require(ReadAccessTo(FrontOf(key().name(), Revision{0}))); }

  void WriteKey(const etcdserverpb::TxnRequest& put) {
    confirmed_ = Clock::now();
    internal_.Propose(CommandKind::kTxn, put, [this](const StepResult& result) {
      const absl::StatusOr<TxnResponse> response = DecodeResponse<TxnResponse>(result);
      if (Failed(response.status())) return;
      if (!response->succeeded()) return OnKeyGone();
      must_write_ = false;
      CheckPosition();
    });
  }

  void OnKeyGone() {
    leftovers_.created.reset();
    leftovers_.in_doubt = false;
    found_ ? Join() : End(recipe_.key_is_gone());
  }

  void CheckPosition() {
    internal_.Read(
        [this](Reader& reader, const ReadLimits& limits) {
          return ReadPredecessor(reader, limits, *index_, key(), created_);
        },
        [this](const StepResult& result) { OnPosition(result); });
  }

  void OnPosition(const StepResult& result) {
    const absl::StatusOr<TxnResponse> response = DecodeResponse<TxnResponse>(result);
    if (Failed(response.status())) return;
    const absl::StatusOr<QueueView> view = ReadQueueView(*response, created_);
    if (Failed(view.status())) return;
    if (!view->own_key_exists) return OnKeyGone();
    if (view->before) return Await(*view->before, Next(result->revision));
    if (must_write_) return WriteKey(TouchIfCreatedAt(key().key(), created_));
    if (!IsConfirmed()) return confirmed_ && !left_ ? InspectLease() : Confirm();
    if (Failed(RequireAccess())) return;  // WriteAndFinish() would report a denial and leave the key.
    call_.WriteAndFinish(recipe_.encode_response(
        call_.backend(), {.key = key(), .created = created_, .revision = result->revision}));
  }

  // A lagging member completes a request to Raft late, and its state may be as old as that request. The lease
  // must then be known to have time left, or another client may hold the lock by now.
  [[nodiscard]] bool IsConfirmed() {
    if (!confirmed_) return false;
    const ApiOptions& options = call_.backend().options;
    if (Clock::now() - *confirmed_ < std::min(options.election_timeout, LeasePromise::kAllowance))
      return true;
    return left_ && left_->SecondsAt(options.lease_clock()) > 0;
  }

  void InspectLease() {
    internal_.InspectLease(key().lease(), left_.emplace(), [this](const StepResult& result) {
      if (absl::IsUnimplemented(result.status())) left_ = LeftByLocalState();
      if (!Failed(absl::OkStatus())) CheckPosition();  // After an error, another barrier decides.
    });
  }

  // For a cluster that follows etcd, whose leader does not keep the leases.
  [[nodiscard]] LeasePromise LeftByLocalState() {
    Backend& backend = call_.backend();
    const auto lease = backend.deps.reader.FindLease(key().lease(), Reader::LeaseKeys::kNone, {});
    if (!lease.ok() || !lease->has_value()) return {};
    const auto age = std::chrono::floor<std::chrono::seconds>(Clock::now() - *confirmed_).count();
    return LeasePromise::From(backend.options.lease_clock(),
                              std::max<std::int64_t>((*lease)->remaining_ttl - age, 0));
  }

  void Confirm() {
    confirmed_ = Clock::now();
    left_.reset();
    internal_.ReadBarrier([this](const StepResult& result) {
      if (!Failed(result.status())) CheckPosition();
    });
  }

  // Also watches its own key, so that a waiter whose key is deleted fails at once.
  void Await(const std::string& before, Revision from) {
    confirmed_.reset();
    watch_.Open(std::array{DeletionOf(before, from), DeletionOf(key().key(), from)});
    if (found_) return;  // It needs its request to join again.
    // From here on the call holds little more than its watches, which the hub bounds.
    std::ignore = std::exchange(request_, {});  // Assignment would keep the strings' buffers.
    call_.ReleaseRequest();
  }

  void OnWatch() {
    if (ending_ || internal_.pending()) return;  // A stale wake-up.
    const std::optional<etcdserverpb::WatchResponse> response = watch_.Take();
    if (!response) return;
    watch_.Close();
    if (response->canceled() && !IsCompacted(*response)) {
      return (void)Failed(absl::UnknownError(response->cancel_reason()));
    }
    CheckPosition();
  }

  // --- Failure ---

  // For an internal request's callback: if it failed or the call is ending, cleans up and returns true.
  [[nodiscard]] bool Failed(const absl::Status& status) {
    if (!ending_ && status.ok()) return false;
    if (!ending_) ending_ = InnerError(status);
    cleanup_.Start(*ending_);
    return true;
  }

  // May be called while an internal request is pending.
  void End(const absl::Status& reason) {
    if (ending_) return;
    ending_ = reason;
    watch_.Close();
    internal_.Abandon();
    if (!internal_.pending()) cleanup_.Start(reason);
  }

  // REQUIRES: the call has joined.
  [[nodiscard]] const QueueKey& key() const { return *leftovers_.key; }

  ServerCall& call_;
  const QueueRecipe& recipe_;
  InternalRequest internal_;
  KeyWatch watch_;
  QueueLeftovers leftovers_;
  QueueCleanup cleanup_{call_, internal_, leftovers_};

  QueueRequest request_;               // Empty once a call that created its key waits.
  std::shared_ptr<QueueIndex> index_;  // Set once the call joins.
  Revision created_;                   // The key's create revision.
  bool found_ = false;                 // The key existed when the call joined.
  bool must_write_ = false;            // The call that created the key could still delete it at the front.
  // The start of the last request to Raft, unless the call has waited since.
  std::optional<Clock::time_point> confirmed_;
  std::optional<LeasePromise> left_;    // Of its lease, if that confirmation was late.
  std::optional<absl::Status> ending_;  // The final status; once set, only cleanup runs.
};

}  // namespace

std::unique_ptr<StreamDriver> MakeQueueCall(ServerCall& call, const QueueRecipe& recipe) {
  return std::make_unique<QueueCall>(call, recipe);
}

}  // namespace cairn::kv::api
