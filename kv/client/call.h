#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <grpcpp/client_context.h>

#include <atomic>
#include <chrono>
#include <memory>
#include <optional>
#include <tuple>
#include <vector>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"
#include "kv/client/require_leader.h"
#include "kv/client/retry.h"
#include "kv/client/write_session.h"

namespace cairn::kv::client {

struct CallOptions {
  // For the whole call, with all its attempts.
  std::chrono::milliseconds timeout{5000};
  // While no endpoint could be reached at all, the call is given up after this time.
  std::chrono::milliseconds dial_timeout{2000};
  // A request that may be repeated goes to the next endpoint after this time without a response. The time
  // doubles whenever as many attempts have timed out as there are endpoints.
  std::chrono::milliseconds attempt_timeout{2000};
  // Pauses between rounds over all endpoints.
  Backoff::Options backoff = {};
};

// What the loop over attempts needs of the world; a test scripts it.
class CallPorts {
 public:
  virtual ~CallPorts() = default;
  // The endpoints to ask, most promising first; not empty.
  virtual std::vector<std::size_t> Order() = 0;
  virtual std::string Name(std::size_t endpoint) = 0;
  virtual void Report(std::size_t endpoint, bool healthy) = 0;
  virtual SteadyTime Now() = 0;
  virtual void Sleep(std::chrono::milliseconds time) = 0;
};

using AttemptFunction = absl::FunctionRef<Attempt(std::size_t endpoint, std::chrono::milliseconds time)>;

// Asks one endpoint after the other until an attempt settles the call by Judge(), or its time is over. OK, or
// a status made by ToStatus() that names the last endpoint asked. If any attempt may have taken effect, no
// further one is made for a write that is not in a session.
absl::Status RunCall(CallKind kind, const CallOptions& options, CallPorts& ports, AttemptFunction attempt);

// Unary calls to a cluster. Thread-safe; the calling thread waits.
class Caller {
 public:
  explicit Caller(Endpoints& endpoints);  // `endpoints` must outlive it.

  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  // `only`: ask this endpoint and no other.
  template <typename Stub, typename Request, typename Response>
  absl::StatusOr<Response> Call(CallKind kind, const CallOptions& options, std::optional<std::size_t> only,
                                const Request& request,
                                grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                             Response*)) {
    Response response;
    absl::Status status = Run(kind, options, only, [&](std::size_t endpoint, grpc::ClientContext& context) {
      if (NeedsLeader(request)) RequireLeader(context);
      return (std::get<std::unique_ptr<Stub>>(stubs_[endpoint]).get()->*method)(&context, request, &response);
    });
    if (!status.ok()) return status;
    return response;
  }

  // The same for what is more than one request and one answer: `talk` has the whole conversation with one
  // endpoint, and may have to have it again with another.
  template <typename Stub>
  absl::Status Converse(CallKind kind, const CallOptions& options, std::optional<std::size_t> only,
                        absl::FunctionRef<grpc::Status(Stub& stub, grpc::ClientContext& context)> talk) {
    return Run(kind, options, only, [&](std::size_t endpoint, grpc::ClientContext& context) {
      return talk(*std::get<std::unique_ptr<Stub>>(stubs_[endpoint]), context);
    });
  }

  // A session of its own for somebody who numbers his requests himself. Unimplemented where there are none.
  absl::StatusOr<std::int64_t> OpenSession(const CallOptions& options, std::optional<std::size_t> only = {});

  Endpoints& endpoints() const { return endpoints_; }

 private:
  using Invoke = absl::FunctionRef<grpc::Status(std::size_t endpoint, grpc::ClientContext& context)>;
  using Stubs = std::tuple<std::unique_ptr<pb::KV::Stub>, std::unique_ptr<pb::Lease::Stub>,
                           std::unique_ptr<pb::Cluster::Stub>, std::unique_ptr<pb::Maintenance::Stub>,
                           std::unique_ptr<v1::Members::Stub>, std::unique_ptr<v1::Integrity::Stub>,
                           std::unique_ptr<v1::Session::Stub>, std::unique_ptr<pb::Auth::Stub>>;

  absl::Status Run(CallKind kind, const CallOptions& options, std::optional<std::size_t> only, Invoke invoke);
  absl::Status RunAttempts(CallKind kind, const CallOptions& options, std::optional<std::size_t> only,
                           Invoke invoke);
  // Not OK if the member does not respond to a linearizable read within `timeout`. Any response will do.
  grpc::Status Probe(std::size_t endpoint, CallToken& token, std::chrono::milliseconds timeout);
  // As a call of the kind `without` where the cluster has no sessions.
  absl::Status RunInSession(CallKind without, const CallOptions& options, std::optional<std::size_t> only,
                            Invoke invoke);

  Endpoints& endpoints_;
  std::vector<Stubs> stubs_;  // One set per endpoint; fixed after construction.
  WriteSession session_;
};

}  // namespace cairn::kv::client
