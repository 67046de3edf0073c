// v3electionpb.Election: the leader is the front of a queue (queue_key.h) and publishes its key's value.
#include <array>
#include <string>
#include <utility>

#include "etcd/rpc.pb.h"
#include "etcd/v3election.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/api/services/concurrency/key_watch.h"
#include "kv/api/services/concurrency/queue_call.h"
#include "kv/api/services/concurrency/queue_key.h"
#include "kv/api/services/internal_request.h"
#include "kv/api/services/lease_service.h"
#include "kv/api/services/services.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

using v3electionpb::LeaderKey;
using v3electionpb::LeaderRequest;
using v3electionpb::ProclaimRequest;
using v3electionpb::ResignRequest;

absl::Status NotLeading() { return absl::UnknownError("election: not leader"); }
absl::Status NoElectionLeader() { return absl::UnknownError("election: no leader"); }
absl::Status LeaderFieldMissing() { return absl::UnknownError("\"leader\" field must be provided"); }

// --- Campaign ---

absl::StatusOr<QueueRequest> DecodeCampaign(std::string_view bytes) {
  v3electionpb::CampaignRequest request;
  if (!request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) {
    return MalformedRequest("CampaignRequest");
  }
  return QueueRequest{.name = std::move(*request.mutable_name()),
                      .lease = LeaseId{request.lease()},
                      .value = std::move(*request.mutable_value())};
}

EncodedMessage EncodeCampaignResponse(const Backend& backend, const QueueFront& front) {
  v3electionpb::CampaignResponse response;
  FillHeader(backend, front.revision, response);
  LeaderKey& leader = *response.mutable_leader();
  leader.set_name(std::string(front.key.name()));
  leader.set_key(front.key.key());
  leader.set_rev(front.created.value());
  leader.set_lease(front.key.lease().value());
  return EncodeMessage(response);
}

constexpr QueueRecipe kCampaign = {
    .decode = &DecodeCampaign,
    .encode_response = &EncodeCampaignResponse,
    .old_value = QueueRecipe::OldValue::kIsReplaced,
    // etcd would report a candidate whose key was deleted as the leader.
    .key_is_gone = &NotLeading,
};

// --- Proclaim, Resign ---

Awaitable ProposeTxn(UnaryCall& call, const etcdserverpb::TxnRequest& txn) {
  const absl::Status valid = CheckTxn(txn, kAnyNumberOfOps);
  if (!valid.ok()) return call.waiter().Fail(InnerError(valid));
  return call.Propose(CommandKind::kTxn, txn.SerializeAsString());
}

Task GrantLeaseForLeader(UnaryCall& call, LeaseId& lease) {
  while (true) {
    lease = RandomLeaseId();
    etcdserverpb::LeaseGrantRequest grant;
    grant.set_id(lease.value());
    grant.set_ttl(kGrantedLeaseSeconds);
    const Awaitable granted = call.Propose(CommandKind::kLeaseGrant, grant.SerializeAsString());
    const absl::Status status = co_await AwaitInner(call, granted);
    if (status != InnerError(errors::LeaseExists())) co_return status;
  }
}

// --- Leader ---

absl::Status RespondWithLeader(UnaryCall& call, const absl::StatusOr<KvResult>& result) {
  const auto front = DecodeResponse<etcdserverpb::RangeResponse>(result);
  if (!front.ok()) return InnerError(front.status());
  if (front->kvs().empty()) return NoElectionLeader();
  v3electionpb::LeaderResponse response;
  FillHeader(call.backend(), result->revision, response);
  *response.mutable_kv() = front->kvs(0);
  return call.Respond(response);
}

std::unique_ptr<StreamDriver> MakeCampaign(ServerCall& call) { return MakeQueueCall(call, kCampaign); }

// Any candidate may proclaim; its value is published once it leads.
Task ServeProclaim(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<ProclaimRequest>());
  if (!request->has_leader()) co_return LeaderFieldMissing();
  const LeaderKey& leader = request->leader();
  LeaseId lease{leader.lease()};
  // Campaign never returns a leader without a lease, but etcd accepts one.
  if (leader.lease() == 0) CAIRN_CO_RETURN_IF_ERROR(co_await GrantLeaseForLeader(call, lease));
  const Awaitable put =
      ProposeTxn(call, PutIfCreatedAt(leader.key(), Revision{leader.rev()}, request->value(), lease));
  CAIRN_CO_RETURN_IF_ERROR(co_await AwaitInner(call, put));
  const auto response = DecodeBody<etcdserverpb::TxnResponse>(call.result().body);
  if (!response.ok()) co_return InnerError(response.status());
  if (!response->succeeded()) co_return NotLeading();
  co_return call.Respond(call.result().revision, {});
}

Task ServeLeader(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<LeaderRequest>());
  const absl::Status confirmed = co_await call.ReadBarrier().IgnoreCancellation();
  if (!confirmed.ok()) co_return InnerError(confirmed);
  CAIRN_CO_RETURN_IF_ERROR(call.CheckCancelled());
  const etcdserverpb::RangeRequest front = FrontOf(request->name(), Revision{0});
  CAIRN_CO_RETURN_IF_ERROR(call.Authorize(ReadAccessTo(front)));

  ReadLimits limits = kSmallRead;
  const auto read = [&front, &limits](Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(EncodedResponse range, backend.deps.reader.Range(front, limits));
    return ResultOf(std::move(range));
  };
  const absl::StatusOr<KvResult> result = read(call.backend());
  if (!ExceedsReadLimits(result.status())) co_return RespondWithLeader(call, result);
  limits = {.max_bytes = call.backend().options.max_response_bytes, .cancelled = &call.cancelled()};
  const absl::Status status = co_await call.RunOn(call.backend().range_worker, read).IgnoreCancellation();
  if (!status.ok()) co_return InnerError(status);
  co_return RespondWithLeader(call, std::move(call.result()));
}

// Succeeds even if the candidate's key is already gone.
Task ServeResign(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<ResignRequest>());
  if (!request->has_leader()) co_return LeaderFieldMissing();
  const LeaderKey& leader = request->leader();
  const Awaitable deleted = ProposeTxn(call, DeleteIfCreatedAt(leader.key(), Revision{leader.rev()}));
  CAIRN_CO_RETURN_IF_ERROR(co_await AwaitInner(call, deleted));
  co_return call.Respond(call.result().revision, {});
}

// Watches the leader's key. When it is deleted, reads the leader at that revision and watches its key from
// there, so every change is reported in order. Skips to the current revision only if compaction overtakes a
// slow client. Buffers one response of the hub.
class ObserveStream final : public StreamDriver {
 public:
  explicit ObserveStream(ServerCall& call) : call_(call), internal_(call), watch_(call, [this] { Pump(); }) {}

  void Start() override { call_.Read(); }

  void OnRead(const Bytes& message) override {
    v3electionpb::LeaderRequest request;
    if (!ParseMessage(message, request)) {
      return call_.Finish(MalformedRequest("LeaderRequest"));
    }
    name_ = std::move(*request.mutable_name());
    internal_.ReadBarrier([this](const absl::StatusOr<KvResult>& result) {
      if (FinishIfFailed(result.status()) ||
          FinishIfFailed(call_.Require(ReadAccessTo(FrontOf(name_, Revision{0})))))
        return;
      ReadFront(Revision{0});
    });
  }

  // Only one message is read, so a half-close means that there was none.
  void OnHalfClosed() override { call_.Finish(RequestMissing()); }

  void OnWritten() override {
    writing_ = false;
    Pump();
  }

  void OnCancelled() override {
    internal_.Abandon();
    ResetWatch();
  }

  [[nodiscard]] bool TryDetach() override { return !internal_.pending() && watch_.MaybeDetach(); }

 private:
  [[nodiscard]] bool FinishIfFailed(const absl::Status& status) {
    if (call_.finished() || call_.done()) return true;
    if (status.ok()) return false;
    call_.Finish(InnerError(status));
    return true;
  }

  // Revision{0} is the current revision.
  void ReadFront(Revision at) {
    ResetWatch();
    internal_.Read([range = FrontOf(name_, at)](
                       Reader& reader, const ReadLimits& limits) { return reader.Range(range, limits); },
                   [this, at](const absl::StatusOr<KvResult>& result) { OnFront(at, result); });
  }

  void OnFront(Revision at, const absl::StatusOr<KvResult>& result) {
    const bool compacted = at != Revision{0} && absl::IsOutOfRange(result.status());
    if (compacted && !FinishIfFailed(absl::OkStatus())) return ReadFront(Revision{0});
    const auto front = DecodeResponse<etcdserverpb::RangeResponse>(result);
    if (FinishIfFailed(front.status())) return;
    const Revision seen = at != Revision{0} ? at : result->revision;
    followed_.clear();
    if (front->kvs().empty()) return Follow(PutsInto(name_, Next(seen)));
    followed_ = front->kvs(0).key();
    Follow(ChangesOf(followed_, Next(seen)));
    Send(front->kvs(0), seen);
  }

  void Follow(const etcdserverpb::WatchCreateRequest& watch) { watch_.Open({&watch, 1}); }

  void ResetWatch() {
    watch_.Close();
    response_.Clear();
    next_event_ = 0;
  }

  void Pump() {
    while (!writing_ && !internal_.pending() && !call_.finished() && !call_.done()) {
      if (next_event_ == response_.events_size()) {
        std::optional<etcdserverpb::WatchResponse> response = watch_.Take();
        if (!response) return;
        if (response->canceled()) return OnCanceled(*response);
        response_ = *std::move(response);
        next_event_ = 0;
      }
      const mvccpb::Event& event = response_.events(next_event_++);
      const Revision revision{event.kv().mod_revision()};
      if (followed_.empty() || event.type() == mvccpb::Event::DELETE) return ReadFront(revision);
      Send(event.kv(), revision);
    }
  }

  void OnCanceled(const etcdserverpb::WatchResponse& response) {
    if (IsCompacted(response)) return ReadFront(Revision{0});
    call_.Finish(absl::UnknownError(response.cancel_reason()));
  }

  void Send(const mvccpb::KeyValue& kv, Revision revision) {
    // After compaction, the current leader may have been sent already.
    if (kv.mod_revision() == sent_revision_ && kv.key() == sent_key_) return;
    sent_revision_ = kv.mod_revision();
    sent_key_ = kv.key();
    v3electionpb::LeaderResponse response;
    FillHeader(call_.backend(), revision, response);
    *response.mutable_kv() = kv;
    writing_ = true;
    call_.Write(EncodeMessage(response));
  }

  ServerCall& call_;
  InternalRequest internal_;
  KeyWatch watch_;

  std::string name_;
  std::string followed_;                  // The leader's key; empty: there is none.
  etcdserverpb::WatchResponse response_;  // Invariant: events before next_event_ were sent.
  int next_event_ = 0;
  std::string sent_key_;
  std::int64_t sent_revision_ = 0;
  bool writing_ = false;
};

}  // namespace

void AddElectionMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  const FindKeys reads_queue = KeysIn<v3electionpb::LeaderRequest>(
      [](const auto& r, KeyFinder& keys) { keys.AddPrefix("read", r.name() + "/"); });
  methods.Add({.path = "/v3electionpb.Election/Campaign",
               .access = kPermission,
               .needs = kKeys,
               .json = {"election/campaign"},
               .keys = KeysIn<v3electionpb::CampaignRequest>(
                   [](const auto& r, KeyFinder& keys) { keys.AddPrefix("campaign", r.name() + "/"); }),
               .on_drain = OnDrain::kFinishesIfShort,
               .stream = MakeCampaign});
  methods.Add({.path = "/v3electionpb.Election/Proclaim",
               .access = kPermission,
               .needs = kKeys,
               .json = {"election/proclaim"},
               .keys = KeysIn<v3electionpb::ProclaimRequest>(
                   [](const auto& r, KeyFinder& keys) { keys.AddRange("put", r.leader().key()); }),
               .unary = ServeProclaim});
  methods.Add({.path = "/v3electionpb.Election/Leader",
               .access = kPermission,
               .needs = kKeys,
               .json = {"election/leader"},
               .keys = reads_queue,
               .unary = ServeLeader});
  // Streams the current leader, and every change of the leader or its value.
  methods.Add({.path = "/v3electionpb.Election/Observe",
               .access = kPermission,
               .needs = kKeys,
               .json = {"election/observe"},
               .type = RpcType::kServerStream,
               .keys = reads_queue,
               .stream = MakeStream<ObserveStream>});
  methods.Add({.path = "/v3electionpb.Election/Resign",
               .access = kPermission,
               .needs = kKeys,
               .json = {"election/resign"},
               .keys = KeysIn<v3electionpb::ResignRequest>(
                   [](const auto& r, KeyFinder& keys) { keys.AddRange("delete", r.leader().key()); }),
               .unary = ServeResign});
}

}  // namespace cairn::kv::api
