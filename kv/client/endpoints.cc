#include "kv/client/endpoints.h"

#include <algorithm>

#include "kv/client/connect_diagnosis.h"
#include "kv/client/health_memory.h"
#include "kv/client/login.h"
#include "kv/client/proto.h"
#include "raft/base/assert.h"

namespace cairn::kv::client {
namespace {

// Waits until the channel connects or fails. Returns the last state that it saw.
//
// gRPC advances a connection only while a thread waits on it, and reports a failure until a later attempt
// succeeds. So a failed channel gets a short wait too, to drive any new attempt.
grpc_connectivity_state AwaitReady(grpc::Channel& channel, std::chrono::system_clock::time_point deadline) {
  constexpr std::chrono::milliseconds kReconnectWait{20};
  while (true) {
    const grpc_connectivity_state state = channel.GetState(/*try_to_connect=*/true);
    if (state == GRPC_CHANNEL_READY || state == GRPC_CHANNEL_SHUTDOWN) return state;
    const auto until = state == GRPC_CHANNEL_TRANSIENT_FAILURE
                           ? std::min(deadline, std::chrono::system_clock::now() + kReconnectWait)
                           : deadline;
    if (!channel.WaitForStateChange(state, until)) return state;
  }
}

// gRPC reveals why a channel failed only in the status of a call, so this makes a harmless one. If the
// channel has begun another attempt since its failure was `seen`, the call waits for that.
std::string ConnectError(const std::shared_ptr<grpc::Channel>& channel, grpc_connectivity_state seen) {
  if (seen != GRPC_CHANNEL_TRANSIENT_FAILURE &&
      channel->GetState(/*try_to_connect=*/false) != GRPC_CHANNEL_TRANSIENT_FAILURE) {
    return "timed out";
  }
  grpc::ClientContext context;
  context.set_deadline(std::chrono::system_clock::now() + std::chrono::milliseconds(100));
  pb::StatusResponse response;
  const grpc::Status status = pb::Maintenance::NewStub(channel)->Status(&context, {}, &response);
  if (status.error_code() != grpc::StatusCode::UNAVAILABLE) return "timed out";
  return status.error_message();
}

}  // namespace

Endpoints::Endpoints(std::vector<Endpoint> endpoints, const ChannelOptions& options, std::size_t first)
    : endpoints_(std::move(endpoints)),
      diagnosis_(std::make_unique<ConnectDiagnosis>()),
      health_(std::make_unique<HealthMemory>(endpoints_.size(), first)),
      recent_until_(endpoints_.size(), SteadyTime::min()),
      login_(std::make_unique<Login>(*this, options.user, options.password, options.token)) {
  for (const Endpoint& endpoint : endpoints_) channels_.push_back(MakeChannel(endpoint, options));
}

Endpoints::~Endpoints() = default;

grpc::Status Endpoints::Connect(std::size_t endpoint, std::chrono::system_clock::time_point deadline) const {
  const grpc_connectivity_state state = AwaitReady(*channel(endpoint), deadline);
  if (state == GRPC_CHANNEL_READY) return grpc::Status::OK;

  const std::string cause =
      diagnosis_->CauseOf(endpoints_.at(endpoint), ConnectError(channel(endpoint), state));
  const char* const what =
      uses_tls(endpoint) && cause != kNotServingYet ? "cannot connect with TLS: " : "cannot connect: ";
  return {grpc::StatusCode::UNAVAILABLE, what + cause};
}

std::chrono::milliseconds Endpoints::ConnectShare(std::chrono::milliseconds timeout) const {
  if (size() == 1) return timeout;
  constexpr std::chrono::milliseconds kLongest{300};
  return std::clamp(timeout / static_cast<int>(size() + 1), std::chrono::milliseconds(1), kLongest);
}

std::chrono::milliseconds Endpoints::PrepareStream(std::size_t endpoint, grpc::ClientContext& context,
                                                   std::chrono::milliseconds timeout,
                                                   std::chrono::milliseconds retry_timeout) const {
  const grpc_connectivity_state state = channel(endpoint)->GetState(/*try_to_connect=*/true);
  if (state == GRPC_CHANNEL_READY) return timeout;
  if (state != GRPC_CHANNEL_TRANSIENT_FAILURE) return ConnectShare(timeout);
  // Otherwise the stream would fail at once, and no thread would drive the next connection attempt.
  context.set_wait_for_ready(true);
  return std::min(timeout, retry_timeout);
}

std::vector<std::size_t> Endpoints::Order() const {
  const absl::MutexLock lock(&mu_);
  return health_->Order(std::chrono::steady_clock::now());
}

void Endpoints::Succeeded(std::size_t endpoint) {
  const absl::MutexLock lock(&mu_);
  health_->Succeeded(endpoint);
  recent_until_[endpoint] = std::chrono::steady_clock::now() + std::chrono::seconds(1);
}

void Endpoints::Failed(std::size_t endpoint) {
  const absl::MutexLock lock(&mu_);
  health_->Failed(endpoint, std::chrono::steady_clock::now());
  recent_until_[endpoint] = SteadyTime::min();
}

bool Endpoints::RespondedRecently(std::size_t endpoint) const {
  const absl::MutexLock lock(&mu_);
  return std::chrono::steady_clock::now() < recent_until_.at(endpoint);
}

std::string Endpoints::Names() const {
  std::string names;
  for (const Endpoint& endpoint : endpoints_) {
    if (!names.empty()) names += ", ";
    names += endpoint.name;
  }
  return names;
}

}  // namespace cairn::kv::client
