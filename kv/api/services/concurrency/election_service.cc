#include "kv/api/services/concurrency/election_service.h"

#include <string>
#include <utility>

#include "etcd/v3election.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/services/concurrency/queue_call.h"
#include "kv/api/services/concurrency/queue_key.h"
#include "kv/api/services/lease_service.h"
#include "kv/api/services/own_request.h"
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
absl::Status NobodyLeads() { return absl::UnknownError("election: no leader"); }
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

grpc::ByteBuffer AnswerCampaign(const Backend& backend, const QueueFront& front) {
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
    .answer = &AnswerCampaign,
    .old_value = QueueRecipe::OldValue::kIsReplaced,
    // etcd would tell a candidate whose key has gone that it leads.
    .key_is_gone = &NotLeading,
};

// --- Proclaim, Resign ---

void ProposeTxn(UnaryCall& call, const etcdserverpb::TxnRequest& txn, UnaryCall::Step next) {
  if (const absl::Status valid = CheckTxn(txn, kAnyNumberOfOps); !valid.ok()) {
    return call.Refuse(InnerError(valid));
  }
  call.ProposeMade(CommandKind::kTxn, txn.SerializeAsString(), next);
}

void AnswerProclaim(UnaryCall& call) {
  if (RefusedInside(call)) return;
  const auto response = DecodeBody<etcdserverpb::TxnResponse>(call.result().body);
  if (!response.ok()) return call.Refuse(InnerError(response.status()));
  if (!response->succeeded()) return call.Refuse(NotLeading());
  call.Answer(call.result().revision, {});
}

void Proclaim(UnaryCall& call, LeaseId lease) {
  const auto& request = call.parsed<ProclaimRequest>();
  const LeaderKey& leader = request.leader();
  ProposeTxn(call, PutIfCreatedAt(leader.key(), Revision{leader.rev()}, request.value(), lease),
             &AnswerProclaim);
}

// What no campaign answers, but etcd puts up with a leader that names no lease.
void GrantAndProclaim(UnaryCall& call) {
  etcdserverpb::LeaseGrantRequest grant;
  grant.set_id(RandomLeaseId().value());
  grant.set_ttl(kGrantedLeaseSeconds);
  call.ProposeMade(CommandKind::kLeaseGrant, grant.SerializeAsString(), [](UnaryCall& waited) {
    if (waited.wait_status().ok() && waited.result().status == errors::LeaseExists()) {
      return GrantAndProclaim(waited);
    }
    if (RefusedInside(waited)) return;
    const auto granted = DecodeBody<etcdserverpb::LeaseGrantResponse>(waited.result().body);
    if (!granted.ok()) return waited.Refuse(InnerError(granted.status()));
    Proclaim(waited, LeaseId{granted->id()});
  });
}

// --- Leader ---

void AnswerLeader(UnaryCall& call, const absl::StatusOr<KvResult>& answer) {
  const auto front = DecodeAnswer<etcdserverpb::RangeResponse>(answer);
  if (!front.ok()) return call.Refuse(InnerError(front.status()));
  if (front->kvs().empty()) return call.Refuse(NobodyLeads());
  v3electionpb::LeaderResponse response;
  FillHeader(call.backend(), answer->revision, response);
  *response.mutable_kv() = front->kvs(0);
  call.Answer(response);
}

void ReadLeader(UnaryCall& call) {
  if (call.Denied(ReadAccessTo(FrontOf(call.parsed<LeaderRequest>().name(), Revision{0})))) return;
  const auto read = [request = FrontOf(call.parsed<LeaderRequest>().name(), Revision{0})](
                        Reader& reader, const ReadLimits& limits) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(ReadAnswer answer, reader.Range(request, limits));
    return ResultOf(std::move(answer));
  };
  const absl::StatusOr<KvResult> answer = read(call.backend().deps.reader, kSmallRead);
  if (!IsTooMuch(answer.status())) return AnswerLeader(call, answer);
  call.OnWorker(
      call.backend().range_worker,
      [read, &gone = call.gone()](Backend& backend) {
        return read(backend.deps.reader,
                    {.max_bytes = backend.options.max_response_bytes, .abandoned = &gone});
      },
      [](UnaryCall& waited) {
        if (!waited.wait_status().ok()) return waited.Refuse(InnerError(waited.wait_status()));
        AnswerLeader(waited, std::move(waited.result()));
      });
}

}  // namespace

std::unique_ptr<StreamDriver> MakeCampaign(GenericCall& call) { return MakeQueueCall(call, kCampaign); }

void ServeProclaim(UnaryCall& call) {
  const auto* request = call.Parse<ProclaimRequest>();
  if (request == nullptr) return;
  if (!request->has_leader()) return call.Refuse(LeaderFieldMissing());
  if (request->leader().lease() == 0) return GrantAndProclaim(call);
  Proclaim(call, LeaseId{request->leader().lease()});
}

void ServeLeader(UnaryCall& call) {
  if (call.Parse<LeaderRequest>() == nullptr) return;
  call.AfterReadBarrier([](UnaryCall& waited) {
    if (!waited.wait_status().ok()) return waited.Refuse(InnerError(waited.wait_status()));
    if (!waited.RefusedAfterWait()) ReadLeader(waited);
  });
}

void ServeResign(UnaryCall& call) {
  const auto* request = call.Parse<ResignRequest>();
  if (request == nullptr) return;
  if (!request->has_leader()) return call.Refuse(LeaderFieldMissing());
  const LeaderKey& leader = request->leader();
  // Who has lost its place already has nothing to give up.
  ProposeTxn(call, DeleteIfCreatedAt(leader.key(), Revision{leader.rev()}), [](UnaryCall& waited) {
    if (!RefusedInside(waited)) waited.Answer(waited.result().revision, {});
  });
}

}  // namespace cairn::kv::api
