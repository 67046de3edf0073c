#include "kv/api/services/maintenance_service.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <limits>
#include <string_view>

#include "cairn/members.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/rpc/peer_call.h"
#include "kv/api/services/results.h"
#include "kv/api/services/services.h"
#include "kv/auth/tokens.h"
#include "kv/model/errors.h"
#include "kv/model/etcd_version.h"
#include "raft/base/byte_order.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

template <class Response>
absl::Status RespondEmpty(UnaryCall& call) {
  Response response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  return call.Respond(response);
}

// The replica completes a transfer before it publishes the new leader, so the header could name the old one.
absl::Status RespondMoved(UnaryCall& call, raft::NodeId leader) {
  etcdserverpb::MoveLeaderResponse response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  response.mutable_header()->set_leader_id(leader.value());
  return call.Respond(response);
}

// Lists the alarms of one type, or all for kNone. The request's member ID is ignored.
absl::Status ListAlarms(UnaryCall& call, AlarmType wanted) {
  etcdserverpb::AlarmResponse response;
  FillHeader(call.backend(), call.backend().deps.reader.current_revision(), response);
  const std::shared_ptr<const Alarms> alarms = call.backend().deps.alarms();
  for (const Alarm& alarm : alarms->Reported()) {
    if (wanted != AlarmType::kNone && wanted != alarm.type) continue;
    etcdserverpb::AlarmMember& listed = *response.add_alarms();
    listed.set_memberid(alarm.member);
    listed.set_alarm(static_cast<etcdserverpb::AlarmType>(alarm.type));
  }
  return call.Respond(response);
}

// JSON omits 0, the checksum of an empty history, and clients take it for a missing hash.
std::uint32_t NonZeroHash(std::uint32_t hash) {
  return hash != 0 ? hash : std::numeric_limits<std::uint32_t>::max();
}

Task ServeStatus(UnaryCall& call) { return call.Respond(DescribeStatus(call.backend())); }

Task ServeAlarm(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::AlarmRequest>());
  if (request->action() == etcdserverpb::AlarmRequest::GET) {
    CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
    co_return ListAlarms(call, static_cast<AlarmType>(request->alarm()));
  }
  // The applier requires root, so a member disarms in the name of a user on call. An alarm can stop all
  // writes, so only root raises one.
  const AccessControl& access = call.backend().access;
  ProposeAs sender = ProposeAs::kCaller;
  if (request->action() == etcdserverpb::AlarmRequest::DEACTIVATE &&
      !access.Check(call.caller(), AccessLevel::kRoot).ok()) {
    CAIRN_CO_RETURN_IF_ERROR(co_await call.ReadBarrier());
    CAIRN_CO_RETURN_IF_ERROR(access.Check(call.caller(), AccessLevel::kOnCall));
    if (call.IsTooLargeToPropose()) co_return errors::RequestTooLarge();
    sender = ProposeAs::kServer;
  }
  CAIRN_CO_RETURN_IF_ERROR(co_await call.Propose(CommandKind::kAlarm, std::nullopt, sender));
  co_return call.Respond(call.result());
}

absl::Status Defragment(Backend& backend) {
  const auto began = std::chrono::steady_clock::now();
  absl::Status status = backend.deps.maintenance.defragment();
  backend.defragmentations.Add(std::chrono::steady_clock::now() - began);
  // Otherwise the stale size would raise NOSPACE again right after it is disarmed.
  if (backend.deps.backend_quota != nullptr) backend.deps.backend_quota->Step();
  return status;
}

// It runs online, and only frees space sooner.
Task ServeDefragment(UnaryCall& call) {
  Backend& backend = call.backend();
  if (!backend.deps.maintenance.defragment) return RespondEmpty<etcdserverpb::DefragmentResponse>(call);
  // Clients time out after five seconds. A small store finishes by then, so the next Status shows its new
  // size; a large one continues in the background.
  constexpr std::uint64_t kSmall = std::uint64_t{128} << 20;
  // With a quota, the operator disarms NOSPACE next, and it would return unless the space is free. So the
  // response then waits for completion, as in etcd.
  if (backend.options.quota_bytes <= 0 && backend.deps.reader.sizes().allocated > kSmall) {
    // If the queue is full, one more job would change nothing.
    backend.history_worker.Run([&backend] { Defragment(backend).IgnoreError(); });
    return RespondEmpty<etcdserverpb::DefragmentResponse>(call);
  }
  auto job = [](Backend& worker_backend) -> absl::StatusOr<KvResult> {
    CAIRN_RETURN_IF_ERROR(Defragment(worker_backend));
    return ResultOf(etcdserverpb::DefragmentResponse(), worker_backend.deps.reader.current_revision());
  };
  return RespondFromWorker(call, backend.history_worker, job);
}

Task ServeHashKv(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::HashKVRequest>());
  auto job = [revision = Revision{request->revision()}](Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(const Reader::Hash hash, backend.deps.reader.HashKv(revision));
    etcdserverpb::HashKVResponse response;
    response.set_hash(NonZeroHash(hash.hash));
    response.set_compact_revision(hash.compacted.value());
    response.set_hash_revision(hash.hashed.value());
    return ResultOf(response, hash.current);
  };
  return RespondFromWorker(call, call.backend().history_worker, job);
}

Task ServeHash(UnaryCall& call) {
  auto job = [](Backend& backend) -> absl::StatusOr<KvResult> {
    CAIRN_ASSIGN_OR_RETURN(const Reader::Hash hash, backend.deps.reader.HashKv(Revision{0}));
    etcdserverpb::HashResponse response;
    response.set_hash(NonZeroHash(hash.hash));
    return ResultOf(response, hash.current);
  };
  return RespondFromWorker(call, call.backend().history_worker, job);
}

std::uint64_t Blind(std::uint64_t digest) {
  return FromBigEndian(auth::Tokens::DigestOf(BigEndian64(digest)).substr(0, sizeof(digest)));
}

Task ServeDigest(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<cairn::v1::DigestRequest>());
  const ApiDependencies& deps = call.backend().deps;
  if (!deps.maintenance.digest) return absl::UnimplementedError("this member keeps no digests");
  cairn::v1::DigestResponse response;
  FillHeader(call.backend(), deps.reader.current_revision(), response);
  response.set_version(kDigestVersion);
  response.set_index(request->index());
  // The difference between two digests would confirm guesses of the values that were written between them.
  response.set_blinded(!call.backend().access.Check(call.caller(), AccessLevel::kRoot).ok());
  if (const std::optional<StateDigest> digest = deps.maintenance.digest(raft::Index{request->index()})) {
    response.set_known(true);
    response.set_index(digest->index.value());
    response.set_digest(response.blinded() ? Blind(digest->value) : digest->value);
    response.set_unconfirmed_copy(deps.maintenance.is_unconfirmed_copy());
  }
  if (deps.corruption_state != nullptr) response.set_finding(deps.corruption_state->finding());
  return call.Respond(response);
}

Task ServeMoveLeader(UnaryCall& call) {
  CAIRN_CO_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::MoveLeaderRequest>());
  const raft::GroupStatus raft = call.backend().deps.group.status();
  const raft::NodeId target{request->targetid()};
  if (!raft.is_leader()) co_return errors::NotLeader();
  if (!raft.config.IsVoter(target)) co_return errors::BadLeaderTransferee();
  if (target == raft.self) co_return RespondMoved(call, target);

  call.backend().deps.group.TransferLeadership(
      target, [&call](absl::Status status) { call.waiter().Wake(std::move(status)); });
  const absl::Status moved = co_await call.waiter().Wait().IgnoreCancellation();
  if (moved.ok()) co_return RespondMoved(call, target);
  if (raft::RaftErrorOf(moved) == raft::RaftError::kStopped) co_return moved;
  if (raft::RaftErrorOf(moved)) co_return TransferTookTooLong();
  // The transfer never started: leadership or the target's vote was lost after the checks above.
  co_return absl::IsInvalidArgument(moved) ? errors::BadLeaderTransferee() : errors::NotLeader();
}

// Two or three numbers with dots between them.
bool IsVersion(std::string_view text) {
  int numbers = 0;
  while (true) {
    const std::size_t dot = text.find('.');
    const std::string_view number = text.substr(0, dot);
    if (number.empty() || !std::ranges::all_of(number, [](char c) { return c >= '0' && c <= '9'; }))
      return false;
    ++numbers;
    if (dot == std::string_view::npos) return numbers == 2 || numbers == 3;
    text.remove_prefix(dot + 1);
  }
}

// Every target is rejected with etcd's error for an invalid version, so there is never a downgrade to cancel.
Task ServeDowngrade(UnaryCall& call) {
  CAIRN_ASSIGN_OR_RETURN(const auto* request, call.Parse<etcdserverpb::DowngradeRequest>());
  if (request->action() == etcdserverpb::DowngradeRequest::CANCEL) {
    const Backend& backend = call.backend();
    etcdserverpb::DowngradeResponse response;
    FillHeader(backend, backend.deps.reader.current_revision(), response);
    response.set_version(std::string(kEtcdApiVersion));
    return call.Respond(response);
  }
  if (request->action() != etcdserverpb::DowngradeRequest::VALIDATE &&
      request->action() != etcdserverpb::DowngradeRequest::ENABLE) {
    return absl::UnknownError("etcdserver: unknown method");
  }
  return absl::InvalidArgumentError(IsVersion(request->version())
                                        ? "etcdserver: invalid downgrade target version"
                                        : "etcdserver: wrong downgrade target version format");
}

}  // namespace

std::int64_t ReportedQuota(const Backend& backend) {
  if (backend.options.quota_bytes > 0) return backend.options.quota_bytes;
  const std::uint64_t free = backend.deps.maintenance.disk_free ? backend.deps.maintenance.disk_free() : 0;
  return static_cast<std::int64_t>(backend.deps.reader.sizes().allocated + free);
}

etcdserverpb::StatusResponse DescribeStatus(const Backend& backend) {
  const raft::GroupStatus raft = backend.deps.group.status();
  const Reader::Sizes sizes = backend.deps.reader.sizes();
  etcdserverpb::StatusResponse response;
  FillHeader(backend, backend.deps.reader.current_revision(), response);
  response.set_version(std::string(kEtcdVersion));
  response.set_storageversion(std::string(kEtcdVersion));
  // Clients divide by dbSize and alert if dbSizeInUse exceeds it.
  const std::uint64_t allocated = std::max<std::uint64_t>({sizes.allocated, sizes.in_use, 1});
  response.set_dbsize(static_cast<std::int64_t>(allocated));
  response.set_dbsizeinuse(static_cast<std::int64_t>(std::max<std::uint64_t>(sizes.in_use, 1)));
  response.set_dbsizequota(ReportedQuota(backend));
  response.set_leader(raft.leader ? raft.leader->value() : 0);
  response.mutable_header()->set_leader_id(response.leader());  // The two agree, even during an election.
  // The replica learns that an entry is applied only after its response has left.
  const auto& digest = backend.deps.maintenance.digest;
  const std::optional<StateDigest> latest = digest ? digest(raft::Index{0}) : std::nullopt;
  const raft::Index applied = latest ? std::max(raft.applied, latest->index) : raft.applied;
  response.set_raftindex(std::max(raft.commit, applied).value());
  response.set_raftterm(raft.term.value());
  response.set_raftappliedindex(applied.value());
  response.set_islearner(backend.IsLearner());
  response.mutable_downgradeinfo();
  if (!raft.leader) response.add_errors(std::string(MessageOf(errors::NoLeader())));
  const std::shared_ptr<const Alarms> alarms = backend.deps.alarms();
  for (const Alarm& alarm : alarms->Reported()) response.add_errors(TextOf(alarm));
  if (backend.deps.corruption_state != nullptr && backend.deps.corruption_state->is_corrupt()) {
    response.add_errors(backend.deps.corruption_state->finding());
  }
  for (const raft::NodeId id : alarms->low_on_disk) {
    response.add_errors(fmt::format("memberID:{} low on disk space ", id));
  }
  return response;
}

void AddMaintenanceMethods(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  // Any user may list alarms, which is not recorded. ServeAlarm() authorizes changes.
  methods.Add({.path = "/etcdserverpb.Maintenance/Alarm",
               .access = kUser,
               .needs = kUsers,
               .json = {"maintenance/alarm"},
               .audited = true,
               .urgent = true,
               .unary = ServeAlarm});
  // Old clients send this to the peer port.
  methods.Add({.path = "/etcdserverpb.Maintenance/Status",
               .access = kUser,
               .needs = kNone,
               .json = {"maintenance/status"},
               .urgent = true,
               .allowed_on_learner = true,
               .allowed_in_quarantine = true,
               .unary = ServeStatus,
               .peer = RespondAtOnce<etcdserverpb::StatusRequest>(
                   [](const Backend& backend, const auto& /*request*/) { return DescribeStatus(backend); })});
  methods.Add({.path = "/etcdserverpb.Maintenance/Defragment",
               .access = kOnCall,
               .needs = kUsers,
               .json = {"maintenance/defragment"},
               .audited = true,
               .urgent = true,
               .unary = ServeDefragment});
  // Hashes at two revisions reveal a short value that was written between them.
  methods.Add({.path = "/etcdserverpb.Maintenance/Hash",
               .access = kRoot,
               .needs = kData,
               .json = {"maintenance/hash"},
               .slow = true,
               .unary = ServeHash});
  methods.Add({.path = "/etcdserverpb.Maintenance/HashKV",
               .access = kRoot,
               .needs = kData,
               .json = {"maintenance/hashkv"},
               .allowed_in_quarantine = true,
               .slow = true,
               .unary = ServeHashKv});
  methods.Add({.path = "/etcdserverpb.Maintenance/MoveLeader",
               .access = kOnCall,
               .needs = kUsers,
               .json = {"maintenance/transfer-leadership"},
               .audited = true,
               .urgent = true,
               .allowed_in_quarantine = true,
               .unary = ServeMoveLeader});
  methods.Add({.path = "/etcdserverpb.Maintenance/Downgrade",
               .access = kRoot,
               .needs = kData,
               .json = {"maintenance/downgrade"},
               .unary = ServeDowngrade});
  methods.Add({.path = "/cairn.v1.Integrity/Digest",
               .access = kOnCall,
               .needs = kUsers,
               .allowed_on_learner = true,
               .allowed_in_quarantine = true,
               .slow = true,
               .unary = ServeDigest});
}

}  // namespace cairn::kv::api
