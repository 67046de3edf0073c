#include "kv/api/rpc/call_admission.h"

#include <algorithm>
#include <array>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/protocol/errors.h"
#include "kv/apply/validate.h"
#include "kv/model/errors.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::kv::api {
namespace {

// etcd's Go client is not sent elsewhere during an ordinary start, since it logs each retry.
constexpr std::chrono::seconds kOrdinaryStart{2};
constexpr std::chrono::milliseconds kMinHoldBeforeRetry{300};
// Others wait for 21 s, about as long as gRPC tries to connect to a port that is silent.
constexpr int kHoldTimeouts = 3;

// Two elections, which is as long as Raft holds requests.
std::chrono::milliseconds RequestGrace(const ApiOptions& options) { return 2 * options.election_timeout; }

std::chrono::milliseconds StreamGrace(const ApiOptions& options) {
  return std::max(RequestGrace(options), options.min_stream_grace);
}

// Whether the local state certainly cannot serve the call. The handlers of the others decide for themselves.
bool NeedsQuorum(const Backend& backend, const Method& method, std::string_view request) {
  const auto size = static_cast<int>(request.size());
  if (method.name == "Range") {
    etcdserverpb::RangeRequest range;
    return range.ParseFromArray(request.data(), size) && !range.serializable();
  }
  if (method.name == "Txn") {
    etcdserverpb::TxnRequest txn;
    return txn.ParseFromArray(request.data(), size) && !IsSerializable(txn);
  }
  // A client that takes its endpoints from a list without URLs is left with none.
  if (method.name == "MemberList") {
    etcdserverpb::MemberListRequest list;
    if (list.ParseFromArray(request.data(), size) && list.linearizable()) return true;
    return std::ranges::all_of(backend.deps.members()->members,
                               [](const MemberInfo& member) { return member.client_urls.empty(); });
  }
  if (method.service == services::kAuth) return backend.HasUsedAuth();
  constexpr std::array<std::string_view, 7> kLocal = {"RangeStream", "Watch",  "LeaseLeases", "Hash",
                                                      "Defragment",  "Leader", "Observe"};
  return !method.service.starts_with("cairn.") && std::ranges::count(kLocal, method.name) == 0;
}

// A Go client with several endpoints should move on soon. One that knows only this member has 100 attempts
// for a unary call, which should last until its deadline. So the hold grows with that deadline, and with the
// time that the start has taken.
StartGate::Clock::duration HoldBeforeRetry(const Backend& backend, const CallContext& call,
                                           StartGate::Clock::time_point now) {
  using Duration = StartGate::Clock::duration;
  if (call.method->type != RpcType::kUnary) return kMinHoldBeforeRetry;
  const auto hold = std::min<Duration>(
      {(call.deadline - now) / 20, (now - backend.started) / 10, backend.options.leader_timeout});
  return std::max<Duration>(hold, kMinHoldBeforeRetry);
}

}  // namespace

// These calls are those that no held handshake has kept away, above all while there is no leader.
//
// A held call has had no effect. etcd's Go client spreads its calls over all members whose port is open, so
// it gets an error that it retries on the next one; other clients would report any error, so they wait. A
// watch is never told "no leader" here: after a power cut it has to outlast the members that return first.
void HoldUntilStarted(Backend& backend, const CallContext& call, std::string_view request,
                      const std::atomic<bool>& cancelled, absl::AnyInvocable<void(absl::Status)> resume) {
  const Method& method = *call.method;
  const auto now = StartGate::Clock::now();
  const bool is_go_client = !call.metadata.api_version.empty();
  // A renewal counts once the leader has it, however long this member needs to catch up. Other clients than
  // etcd's would not take it elsewhere.
  const bool is_unlisted = backend.IsUnlisted();
  if (method.forwarded_when_stalled && !is_go_client && !is_unlisted) return resume(absl::OkStatus());
  const auto limit =
      is_go_client ? std::max(backend.started + kOrdinaryStart, now + HoldBeforeRetry(backend, call, now))
                   : now + kHoldTimeouts * backend.options.leader_timeout;
  StartGate::Call held{.deadline = std::min(call.deadline, limit),
                       .at_deadline = is_go_client ? RetriedByGoClient() : errors::Timeout(),
                       .fails_over = call.metadata.require_leader && call.connection->is_own_client,
                       .cancelled = &cancelled,
                       .resume = std::move(resume)};
  if (held.fails_over && backend.start_gate->catches_up()) call.connection->should_reconnect = true;
  if (!call.metadata.require_leader) {
    if (!is_unlisted && !NeedsQuorum(backend, method, request))
      held.leaderless_limit = backend.options.min_stream_grace;
  } else if (!is_go_client && !TakesNoLeaderAsFinal(method)) {
    held.leaderless_limit = RequestGrace(backend.options);
    held.if_leaderless = errors::NoLeader();
  }
  backend.start_gate->Hold(std::move(held), backend.leader_wait.leaderless_time());
}

// A member lacks a leader during every election, and a client that hears so may give up for good. So new and
// open calls alike are told only when elections have had their time.
bool LacksRequiredLeader(const Backend& backend, const CallContext& call) {
  if (!call.metadata.require_leader || WaitsForStart(backend, *call.method)) return false;
  const bool is_final = TakesNoLeaderAsFinal(*call.method);
  return backend.leader_wait.leaderless_time() >=
         (is_final ? StreamGrace(backend.options) : RequestGrace(backend.options));
}

namespace {

using std::chrono::steady_clock;

// `etcdctl endpoint health` and its cairnctl equivalent read the key "health".
bool IsUrgent(const Method& method, std::string_view request) {
  return method.urgent || (request == "\x0a\x06health" && method.name == "Range");
}

}  // namespace

absl::Status CallAdmission::Check() {
  Backend& backend = call_.backend;
  // Checked first: a stopping server must not ask a client to retry here later.
  if (backend.stopping.load()) return errors::Stopped();

  const bool valid_version = IsUtf8(call_.metadata.api_version);
  backend.metrics.CountClient(RpcType::kUnary,
                              valid_version ? std::string_view(call_.metadata.api_version) : "");
  if (!valid_version) return InvalidClientApiVersion();
  if (LacksRequiredLeader(backend, call_.context)) return errors::NoLeader();
  CAIRN_RETURN_IF_ERROR(CheckRole(backend, call_.method));
  CAIRN_RETURN_IF_ERROR(backend.CheckServes(call_.method));
  if (call_.deadline <= steady_clock::now()) return DeadlinePassed();
  CAIRN_ASSIGN_OR_RETURN(call_.session, call_.metadata.session.SequenceFor(call_.method));
  return absl::OkStatus();
}

bool CallAdmission::TryEnter() {
  const auto priority =
      IsUrgent(call_.method, call_.request.view) ? raft::Priority::kUrgent : raft::Priority::kOrdinary;
  has_slot_ = call_.backend.requests.TryEnter(call_.request_size, priority);
  return has_slot_;
}

Awaitable CallAdmission::WaitForSlot(CallWaiter& waiter) {
  const auto wake = [this, &waiter](absl::Status status) {
    has_slot_ = status.ok();
    waiter.Wake(std::move(status));
  };
  const bool queued = call_.backend.requests.Wait(call_.flow, call_.request, call_.cancelled, wake);
  return queued ? waiter.Wait() : waiter.Fail(errors::TooManyRequests());
}

Awaitable CallAdmission::WaitForStart(CallWaiter& waiter) {
  call_.waited_for_start = true;
  HoldUntilStarted(call_.backend, call_.context, call_.request.view, call_.cancelled,
                   [&waiter](absl::Status status) { waiter.Wake(std::move(status)); });
  return waiter.Wait();
}

absl::Status CallAdmission::Recheck() const {
  if (call_.backend.stopping.load()) return errors::Stopped();
  CAIRN_RETURN_IF_ERROR(CheckRole(call_.backend, call_.method));
  return call_.backend.CheckServes(call_.method);
}

void CallAdmission::CountRejection() const {
  const ClientConnection& connection = *call_.context.connection;
  call_.backend.limits.waiting_requests.Add(connection.HolderOf(connection.last_user));
}

void CallAdmission::Leave() {
  call_.backend.pending_calls.End();
  if (has_slot_) call_.backend.requests.Leave(call_.request_size);
}

}  // namespace cairn::kv::api
