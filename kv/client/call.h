#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <grpcpp/client_context.h>

#include <chrono>
#include <memory>
#include <optional>
#include <tuple>
#include <vector>

#include "kv/client/endpoints.h"
#include "kv/client/proto.h"
#include "kv/client/require_leader.h"
#include "kv/client/response_check.h"
#include "kv/client/retry.h"

namespace cairn::kv::client {

class CallToken;
class SilenceMonitor;
class WriteSession;

// In these and all other options of the client, a timeout of milliseconds::max() means none.
struct CallOptions {
  // Covers the whole call, including retries.
  std::chrono::milliseconds timeout{5000};
  // The call fails after this time if no endpoint could be reached.
  std::chrono::milliseconds dial_timeout{2000};
  // A request that may be repeated goes to the next endpoint if its member is silent for this long. The time
  // doubles whenever as many members were silent as there are endpoints.
  std::chrono::milliseconds attempt_timeout{2000};
  // Pauses between rounds over all endpoints.
  Backoff::Options backoff = {};
  // Opening a session takes a commit of its own. If false, the write that needs one gets `timeout` anew.
  bool timeout_includes_session = true;
};

CallOptions Bounded(CallOptions options);

// Extends the attempt timeout by the time that a thin link needs to replicate a request of this size. A
// second copy would only queue behind the first. Half of the call's timeout remains for another endpoint.
CallOptions ForRequestOf(std::size_t bytes, CallOptions options);

// The retry loop's dependencies, which tests replace.
class CallPorts {
 public:
  virtual ~CallPorts() = default;
  // The endpoints in order of preference; not empty.
  virtual std::vector<std::size_t> Order() = 0;
  virtual std::string Name(std::size_t endpoint) = 0;
  virtual void Report(std::size_t endpoint, bool healthy) = 0;
  virtual SteadyTime Now() = 0;
  virtual void Sleep(std::chrono::milliseconds time) = 0;
};

using AttemptFunction = absl::FunctionRef<Attempt(std::size_t endpoint, std::chrono::milliseconds time)>;

// Tries the endpoints until Judge() ends the call or it times out. Errors come from ToStatus() and name an
// endpoint. A write outside a session is not retried once an attempt may have taken effect.
absl::Status RunCall(CallKind kind, const CallOptions& options, CallPorts& ports, AttemptFunction attempt);

// Makes blocking unary calls to a cluster, with retries and failover. Thread-safe.
class Caller {
 public:
  explicit Caller(Endpoints& endpoints);  // `endpoints` must outlive it.
  ~Caller();

  Caller(const Caller&) = delete;
  Caller& operator=(const Caller&) = delete;

  // If set, `only` restricts the call to that endpoint.
  template <typename Stub, typename Request, typename Response>
  absl::StatusOr<Response> Call(CallKind kind, const CallOptions& options, std::optional<std::size_t> only,
                                const Request& request,
                                grpc::Status (Stub::*method)(grpc::ClientContext*, const Request&,
                                                             Response*)) {
    Response response;
    const CallOptions sized = ForRequestOf(request.ByteSizeLong(), options);
    absl::Status status =
        Run({.kind = kind, .only = only, .is_unary = true}, sized,
            [&](std::size_t endpoint, grpc::ClientContext& context) {
              if (NeedsLeader(request)) RequireLeader(context);
              return RejectEmpty((std::get<std::unique_ptr<Stub>>(stubs_[endpoint]).get()->*method)(
                                     &context, request, &response),
                                 response);
            });
    if (!status.ok()) return status;
    return response;
  }

  // Like Call(), for streaming RPCs. `talk` runs one whole attempt, and may be repeated on another endpoint.
  template <typename Stub>
  absl::Status Converse(CallKind kind, const CallOptions& options, std::optional<std::size_t> only,
                        absl::FunctionRef<grpc::Status(Stub& stub, grpc::ClientContext& context)> talk) {
    return Run({.kind = kind, .only = only}, options,
               [&](std::size_t endpoint, grpc::ClientContext& context) {
                 return talk(*std::get<std::unique_ptr<Stub>>(stubs_[endpoint]), context);
               });
  }

  // Like Converse(), for a service whose stub the caller makes.
  absl::Status CallOnChannel(
      CallKind kind, const CallOptions& options,
      absl::FunctionRef<grpc::Status(const std::shared_ptr<grpc::Channel>&, grpc::ClientContext&)> talk) {
    return Run({.kind = kind}, options, [&](std::size_t endpoint, grpc::ClientContext& context) {
      return talk(endpoints_.channel(endpoint), context);
    });
  }

  // Opens a session for a caller that numbers its own requests. Unimplemented if the server has no sessions.
  absl::StatusOr<std::int64_t> OpenSession(const CallOptions& options, std::optional<std::size_t> only = {});

  Endpoints& endpoints() const { return endpoints_; }

 private:
  using Invoke = absl::FunctionRef<grpc::Status(std::size_t endpoint, grpc::ClientContext& context)>;
  using Stubs = std::tuple<std::unique_ptr<pb::KV::Stub>, std::unique_ptr<pb::Lease::Stub>,
                           std::unique_ptr<pb::Cluster::Stub>, std::unique_ptr<pb::Maintenance::Stub>,
                           std::unique_ptr<v1::Members::Stub>, std::unique_ptr<v1::Integrity::Stub>,
                           std::unique_ptr<v1::Session::Stub>, std::unique_ptr<pb::Auth::Stub>>;

  struct Plan {
    CallKind kind;
    std::optional<std::size_t> only = {};
    bool is_unary = false;                 // A stream shows by its own messages that the member responds.
    std::chrono::milliseconds spent = {};  // Of the timeout, before the first attempt.
  };

  absl::Status Run(Plan plan, const CallOptions& options, Invoke invoke);
  absl::Status RunAttempts(const Plan& plan, const CallOptions& options, Invoke invoke);
  // Falls back to the plan's kind if the cluster has no sessions.
  absl::Status RunInSession(Plan plan, const CallOptions& options, Invoke invoke);
  // Not OK if the member does not respond to a linearizable read within `timeout`. Any response will do.
  grpc::Status CheckResponds(std::size_t endpoint, CallToken& token, std::chrono::milliseconds timeout);

  Endpoints& endpoints_;
  std::vector<Stubs> stubs_;  // One set per endpoint; fixed after construction.
  const std::unique_ptr<WriteSession> session_;
  const std::unique_ptr<SilenceMonitor> silence_;
};

}  // namespace cairn::kv::client
