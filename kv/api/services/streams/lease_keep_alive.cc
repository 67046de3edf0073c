#include <cstddef>
#include <cstdint>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/async/completion_queue.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/errors.h"
#include "kv/api/protocol/wire.h"
#include "kv/api/rpc/server_call.h"
#include "kv/api/services/services.h"
#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace {

// Renewals per stream that are in flight or unread. A client renews all its leases on one stream.
constexpr std::size_t kMaxPendingRenewals = 512;

// Without a quorum etcd reports "no leader" here, which its clients expect.
absl::Status ErrorOf(const absl::Status& status) {
  if (raft::RaftErrorOf(status) == raft::RaftError::kTimeout) return errors::NoLeader();
  return ToEtcdError(status);
}

struct Renewal {
  std::int64_t id;
  Revision revision;
  LeasePromise::Time arrived;
  bool responded = false;  // Ahead of an earlier request.
};

// Responds in request order, as etcd does, unless a renewal waits for longer than this. One lease without
// certain time must not cost the client its others.
constexpr std::chrono::seconds kMaxWaitForOrder{1};

class KeepAliveDriver final : public StreamDriver,
                              private OrderedRequests<Renewal, absl::StatusOr<LeasePromise>> {
 public:
  explicit KeepAliveDriver(ServerCall& call) : OrderedRequests(call.poller().completions()), call_(call) {}

  void Start() override {
    // Each renewal is authorised by itself.
    const absl::Status valid = call_.Require([](const auth::Rights& /*rights*/) { return true; });
    valid.ok() ? call_.Read() : call_.Finish(valid);
  }

  void OnRead(const Bytes& message) override {
    etcdserverpb::LeaseKeepAliveRequest request;
    if (!ParseMessage(message, request)) {
      return call_.Finish(MalformedRequest("LeaseKeepAliveRequest"));
    }
    Backend& backend = call_.backend();
    // As in etcd, the header has the revision before the renewal.
    const Renewal renewal{
        .id = request.id(), .revision = backend.deps.reader.current_revision(), .arrived = Now()};
    const absl::Status permitted =
        backend.access.Check(call_.caller(), AccessLevel::kPermission, [&](const auth::Rights& rights) {
          return backend.access.AllowsLease(rights, auth::Access::kWrite, LeaseId{request.id()});
        });
    if (!permitted.ok()) return Add(renewal)(permitted);
    Renew(renewal.id, Add(renewal));
    MaybeRead();
  }

  void OnHalfClosed() override { Pump(); }

  void OnWritten() override {
    writing_ = false;
    Pump();
    MaybeRead();
  }

  [[nodiscard]] bool TryDetach() override { return idle(); }

 private:
  void Renew(std::int64_t id, LeasePromises::Done done) {
    const auto renew = [&promises = call_.backend().lease_promises, id](LeasePromises::Done attempted) {
      promises.Renew(LeaseId{id}, std::move(attempted));
    };
    call_.backend().leader_wait.Retry(call_.leader_limit(), renew, std::move(done));
  }

  void OnResults() override {
    Pump();
    MaybeRead();
    call_.DestroyIfDone();  // May destroy this.
  }

  [[nodiscard]] LeasePromise::Time Now() const { return call_.backend().options.lease_clock(); }

  // The TTL to send. Nullopt if the lease exists, but its promise has run out behind earlier responses.
  [[nodiscard]] std::optional<std::int64_t> TtlOf(const LeasePromise& promise) const {
    const std::int64_t ttl = promise.SecondsAt(Now());
    return ttl > 0 || promise.ttl_seconds == 0 ? std::optional(ttl) : std::nullopt;
  }

  void Pump() {
    if (writing_ || call_.finished() || call_.done()) return;
    while (!pending().empty() && front().request.responded) Pop();
    if (pending().empty()) {
      // A client that has half-closed waits for the end of the stream.
      if (call_.half_closed()) call_.Finish(absl::OkStatus());
      return;
    }
    auto& [renewal, promise] = front();
    if (!promise) return MaybeOvertake();
    if (!promise->ok()) return call_.Finish(ErrorOf(promise->status()));
    const std::optional<std::int64_t> ttl = TtlOf(**promise);
    if (!ttl) return Renew(renewal.id, RepeatFront());
    const Renewal responded = renewal;
    Pop();
    Respond(responded, *ttl);
  }

  void MaybeOvertake() {
    if (Now() - front().request.arrived < kMaxWaitForOrder) return;
    for (auto& [renewal, promise] : pending()) {
      if (renewal.responded || !promise || !promise->ok()) continue;
      if (const std::optional<std::int64_t> ttl = TtlOf(**promise)) {
        renewal.responded = true;
        return Respond(renewal, *ttl);
      }
    }
  }

  void Respond(const Renewal& renewal, std::int64_t ttl) {
    etcdserverpb::LeaseKeepAliveResponse response;
    FillHeader(call_.backend(), renewal.revision, response);
    response.set_id(renewal.id);
    response.set_ttl(ttl);
    writing_ = true;
    call_.Write(EncodeMessage(response));
  }

  void MaybeRead() {
    // A stream's first pending renewal needs no share, so no other stream can hold it back.
    while (shares_.size() > pending().size()) shares_.pop_back();
    if (call_.finished() || call_.done() || call_.reading() || call_.half_closed()) return;
    if (pending().size() >= kMaxPendingRenewals) return;
    if (shares_.size() < pending().size()) {
      SharedLimit::Share share = call_.backend().limits.renewals.TryTake(call_.holder(), 1);
      if (share == nullptr) return;
      shares_.push_back(std::move(share));
    }
    call_.Read();
  }

  ServerCall& call_;
  std::vector<SharedLimit::Share> shares_;
  bool writing_ = false;
};

}  // namespace

void AddKeepAliveStream(MethodTable& methods) {
  using enum AccessLevel;
  using enum Needs;
  methods.Add({.path = "/etcdserverpb.Lease/LeaseKeepAlive",
               .access = kPermission,
               .needs = kKeys,
               .json = {"lease/keepalive"},
               .type = RpcType::kBidiStream,
               .urgent = true,
               .forwarded_when_stalled = true,
               .on_drain = OnDrain::kFinishesIfShort,
               .stream = MakeStream<KeepAliveDriver>});
}

}  // namespace cairn::kv::api
