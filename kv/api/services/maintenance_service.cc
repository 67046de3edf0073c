#include "kv/api/services/maintenance_service.h"

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <limits>

#include "cairn/members.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/services/results.h"
#include "kv/api/services/space_check.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

template <class Response>
void AnswerEmpty(UnaryCall& call) {
  Response response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  call.Answer(response);
}

// Those of one type, or all; of every member, whichever the request names.
void ListAlarms(UnaryCall& call) {
  if (call.RefusedAfterWait()) return;
  const auto wanted = static_cast<AlarmType>(call.parsed<etcdserverpb::AlarmRequest>().alarm());
  etcdserverpb::AlarmResponse response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  const std::shared_ptr<const Alarms> alarms = call.backend().deps.alarms();
  for (const Alarm& alarm : alarms->Shown()) {
    if (wanted != AlarmType::kNone && wanted != alarm.type) continue;
    etcdserverpb::AlarmMember& listed = *response.add_alarms();
    listed.set_memberid(alarm.member);
    listed.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.type));
  }
  call.Answer(response);
}

}  // namespace

etcdserverpb::StatusResponse DescribeStatus(const Backend& backend) {
  const raft::GroupStatus raft = backend.deps.group.status();
  const Reader::Sizes sizes = backend.deps.reader.sizes();
  etcdserverpb::StatusResponse response;
  FillHeader(backend, backend.deps.reader.current_revision(), response);
  response.set_version(backend.options.etcd_version);
  response.set_storageversion(backend.options.etcd_version);
  // Clients divide by the first and alarm on the second being larger.
  const std::uint64_t allocated = std::max<std::uint64_t>({sizes.allocated, sizes.in_use, 1});
  response.set_dbsize(static_cast<std::int64_t>(allocated));
  response.set_dbsizeinuse(static_cast<std::int64_t>(std::max<std::uint64_t>(sizes.in_use, 1)));
  response.set_dbsizequota(QuotaToShow(backend));
  response.set_leader(raft.leader ? raft.leader->value() : 0);
  response.set_raftindex(raft.commit.value());
  response.set_raftterm(raft.term.value());
  response.set_raftappliedindex(raft.applied.value());
  response.set_islearner(backend.IsLearner());
  response.mutable_downgradeinfo();
  if (!raft.leader) response.add_errors(std::string(MessageOf(errors::NoLeader())));
  const std::shared_ptr<const Alarms> alarms = backend.deps.alarms();
  for (const Alarm& alarm : alarms->Shown()) response.add_errors(TextOf(alarm));
  if (backend.deps.fitness != nullptr && backend.deps.fitness->lost()) {
    response.add_errors(backend.deps.fitness->finding());
  }
  for (const raft::NodeId id : alarms->low_on_disk) {
    response.add_errors(fmt::format("memberID:{} low on disk space ", id));
  }
  return response;
}

void ServeStatus(UnaryCall& call) { call.Answer(DescribeStatus(call.backend())); }

void ServeAlarm(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::AlarmRequest>();
  if (request == nullptr) return;
  if (request->action() != etcdserverpb::AlarmRequest::GET) return call.Propose(CommandKind::kAlarm);
  call.AfterReadBarrier(&ListAlarms);
}

absl::Status Defragment(Backend& backend) {
  const auto began = std::chrono::steady_clock::now();
  absl::Status status = backend.deps.defragment();
  backend.defragmentations.Add(std::chrono::steady_clock::now() - began);
  // Or a put right after NOSPACE is disarmed would raise it again, by the size of before.
  if (backend.deps.quota != nullptr) backend.deps.quota->Step();
  return status;
}

void ServeDefragment(UnaryCall& call) {
  Backend& backend = call.backend();
  if (!backend.deps.defragment) return AnswerEmpty<etcdserverpb::DefragmentResponse>(call);
  // Clients wait five seconds. A small store is done by then, and who asks for its size next sees it; a large
  // one goes on without them.
  constexpr std::uint64_t kSmall = std::uint64_t{128} << 20;
  // With a quota, what follows is that NOSPACE is disarmed. It would come back, for good, if the room did not
  // exist by then; so this is answered when it is done, as etcd does.
  if (backend.options.quota_bytes <= 0 && backend.deps.reader.sizes().allocated > kSmall) {
    // With too much waiting there already another one would change nothing.
    backend.history_worker.Run([&backend] { Defragment(backend).IgnoreError(); });
    return AnswerEmpty<etcdserverpb::DefragmentResponse>(call);
  }
  call.OnWorker(
      backend.history_worker,
      [](Backend& theirs) -> absl::StatusOr<KvResult> {
        CAIRN_RETURN_IF_ERROR(Defragment(theirs));
        return ResultOf(etcdserverpb::DefragmentResponse(), theirs.deps.reader.current_revision());
      },
      &AnswerResult);
}

void ServeHashKv(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::HashKVRequest>();
  if (request == nullptr) return;
  call.OnWorker(
      call.backend().history_worker,
      [revision = Revision{request->revision()}](Backend& backend) -> absl::StatusOr<KvResult> {
        CAIRN_ASSIGN_OR_RETURN(const Reader::Hash hash, backend.deps.reader.HashKv(revision));
        etcdserverpb::HashKVResponse response;
        response.set_hash(hash.hash);
        response.set_compact_revision(hash.compacted.value());
        response.set_hash_revision(hash.hashed.value());
        return ResultOf(response, hash.current);
      },
      &AnswerResult);
}

void ServeHash(UnaryCall& call) {
  call.OnWorker(
      call.backend().history_worker,
      [](Backend& backend) -> absl::StatusOr<KvResult> {
        CAIRN_ASSIGN_OR_RETURN(const Reader::Hash hash, backend.deps.reader.HashKv(Revision{0}));
        // Clients take 0, the checksum of an empty history, for a missing hash. Every other value, and
        // HashKV, stays comparable with members of earlier releases.
        etcdserverpb::HashResponse response;
        response.set_hash(hash.hash != 0 ? hash.hash : std::numeric_limits<std::uint32_t>::max());
        return ResultOf(response, hash.current);
      },
      &AnswerResult);
}

void ServeDigest(UnaryCall& call) {
  const auto* request = call.Parse<cairn::v1::DigestRequest>();
  if (request == nullptr) return;
  const ApiDependencies& deps = call.backend().deps;
  if (!deps.digest) return call.Refuse(absl::UnimplementedError("this member keeps no digests"));
  cairn::v1::DigestResponse response;
  FillHeader(call.backend(), deps.reader.current_revision(), response);
  response.set_version(kDigestVersion);
  response.set_index(request->index());
  if (const std::optional<StateDigest> digest = deps.digest(raft::Index{request->index()})) {
    response.set_known(true);
    response.set_index(digest->index.value());
    response.set_digest(digest->value);
  }
  if (deps.fitness != nullptr) response.set_finding(deps.fitness->finding());
  call.Answer(response);
}

void ServeMoveLeader(UnaryCall& call) {
  const auto* request = call.Parse<etcdserverpb::MoveLeaderRequest>();
  if (request == nullptr) return;
  const raft::GroupStatus raft = call.backend().deps.group.status();
  const raft::NodeId target{request->targetid()};
  if (!raft.is_leader()) return call.Refuse(errors::NotLeader());
  if (!raft.config.IsVoter(target)) return call.Refuse(errors::BadLeaderTransferee());
  if (target == raft.self) return AnswerEmpty<etcdserverpb::MoveLeaderResponse>(call);
  call.Wait([](UnaryCall& waited) {
    const absl::Status& moved = waited.wait_status();
    if (moved.ok()) return AnswerEmpty<etcdserverpb::MoveLeaderResponse>(waited);
    if (raft::RaftErrorOf(moved) == raft::RaftError::kStopped) return waited.Refuse(moved);
    // Without a RaftError the transfer has not begun: leadership or the target's vote was lost between our
    // look and the replica's.
    if (raft::RaftErrorOf(moved)) return waited.Refuse(TransferTookTooLong());
    waited.Refuse(absl::IsInvalidArgument(moved) ? errors::BadLeaderTransferee() : errors::NotLeader());
  });
  call.backend().deps.group.TransferLeadership(
      target, [&call](absl::Status status) { call.Wake(std::move(status)); });
}

}  // namespace cairn::kv::api
