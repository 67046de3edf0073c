#pragma once

#include <absl/synchronization/mutex.h>

#include <memory>
#include <vector>

#include "kv/api/async/worker.h"
#include "kv/api/services/results.h"
#include "kv/auth/rights.h"
#include "kv/feature/etcd/takeover/auth_mirror.h"
#include "kv/model/monotonic_time.h"
#include "kv/telemetry/log/log.h"

namespace cairn::kv::etcd::takeover {

// A null result means that cairn has taken over, and the request has not taken effect in etcd.
using Forwarded = absl::StatusOr<std::unique_ptr<KvResult>>;

// What all requests to etcd on behalf of clients share: threads, the hold during a cut-over, the check of the
// sender's rights, and errors.  Thread-safe.
class Forwarder {
 public:
  // Separate threads, so that held writes and slow logins delay nothing else.
  enum class Pool : std::uint8_t { kWrites, kReads, kRenewals, kLeaseReads, kAuth, kMigration };
  enum class Hold : std::uint8_t { kNever, kWhileFenced };
  using Job = absl::AnyInvocable<void(MonotonicTime deadline)>;

  Forwarder(LocalGroup& the_local, Source& the_source, AuthMirror& the_users);

  // After Stop(), runs the job inline. The API's limits on calls bound the queues.
  void Run(Pool pool, Job job);
  void EndThreads();  // Waits for the jobs. Later ones start threads again.
  void Stop();        // Waits for the jobs. REQUIRES: `local` and `source` are stopped.

  // Calls `send` while etcd is the authority, and again if it failed without effect because of a cut-over.
  Forwarded Send(Hold hold, MonotonicTime deadline, absl::FunctionRef<Forwarded()> send);

  // Checks the sender against etcd's current users and roles. `allows` is not called for root.
  absl::Status Authorize(const Principal& sender,
                         absl::FunctionRef<absl::StatusOr<bool>(const auth::Rights&)> allows);
  [[nodiscard]] absl::StatusOr<bool> AllowsLease(const auth::Rights& rights, auth::Access access,
                                                 LeaseId id) const;
  // Waits until this member has applied every write that etcd has acknowledged.
  absl::Status CatchUp(MonotonicTime deadline);

  LocalGroup& local;
  Source& source;
  AuthMirror& users;

 private:
  absl::Status ErrorForClient(const absl::Status& status);

  LimitedWarning warning_{"a request to etcd failed"};
  absl::Mutex mu_;
  std::vector<std::unique_ptr<api::BlockingPool>> pools_ ABSL_GUARDED_BY(mu_);
};

// Keeps etcd's revision; the API adds this member's header.
template <class Response>
Forwarded ResultFrom(absl::StatusOr<Response> response) {
  if (!response.ok()) return response.status();
  const Revision revision{response->header().revision()};
  response->clear_header();
  return std::make_unique<KvResult>(api::ResultOf(*response, revision));
}

template <class Request>
absl::StatusOr<Request> ParseRequest(std::string_view bytes) {
  Request request;
  if (request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) return request;
  return api::MalformedRequest(Request::descriptor()->name());
}

template <class Stub, class Request, class Response>
Forwarded WriteEncoded(Source& source, Source::Method<Stub, Request, Response> method,
                       std::string_view bytes) {
  CAIRN_ASSIGN_OR_RETURN(const Request request, ParseRequest<Request>(bytes));
  return ResultFrom(source.Write(method, request));
}

// The Raft group as the API sees it. While etcd is the authority, clients' writes and renewals go there, and
// a read barrier covers both clusters. Locks, elections and the gateway therefore need no code of their own.
// Thread-safe.
class ForwardingGroup final : public raft::DelegatingGroup {
 public:
  explicit ForwardingGroup(Forwarder& forwarder)
      : DelegatingGroup(forwarder.local.group()), forwarder_(forwarder) {}

  void Propose(Payload command, raft::ProposeDone done) override;
  void ReadBarrier(raft::ReadDone done) override;
  void CallLeader(std::string request, raft::CallDone done) override {
    if (HasTakenOver(local_.phase())) return group_.CallLeader(std::move(request), std::move(done));
    done(absl::UnimplementedError("etcd keeps the leases"));
  }
  void Submit(raft::Requests requests) override {
    HasTakenOver(local_.phase()) ? group_.Submit(std::move(requests)) : Group::Submit(std::move(requests));
  }

 private:
  Forwarded Write(const UserCommand& request, MonotonicTime deadline);
  Forwarded Renew(std::string_view body, MonotonicTime deadline);
  void ConfirmReads(MonotonicTime deadline);

  Forwarder& forwarder_;
  LocalGroup& local_ = forwarder_.local;
  raft::Group& group_ = local_.group();
  absl::Mutex mu_;
  std::vector<raft::ReadDone> reads_ ABSL_GUARDED_BY(mu_);  // Not empty: a job is queued for them.
};

}  // namespace cairn::kv::etcd::takeover
