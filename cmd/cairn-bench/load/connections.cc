#include "cmd/cairn-bench/load/connections.h"

#include <fmt/format.h>
#include <grpcpp/create_channel.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <chrono>

#include "kv/client/client.h"
#include "kv/client/retry.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

constexpr std::chrono::seconds kConnectTimeout{5};
// Thousands of handshakes at once would time out, or overflow the listen queue.
constexpr std::size_t kHandshakesMax = 64;

// Minimizes client overhead. gRPC's retry support copies every request and costs a seventh of a call's
// instructions; failed requests must be counted here, not retried.
std::shared_ptr<grpc::Channel> MakeLeanChannel(const kv::client::Endpoint& endpoint) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_MINIMAL_STACK, 1);           // Only explicitly enabled filters.
  arguments.SetInt("grpc.enable_deadline_checking", 1);  // Later versions always check, and lack the macro.
  arguments.SetInt(GRPC_ARG_ENABLE_CHANNELZ, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // As in kv/client/endpoint.cc: gRPC's default backoff would ignore a restarted member for seconds.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 50);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  arguments.SetMaxReceiveMessageSize(-1);
  kv::client::ConfigureResolver(endpoint, arguments);
  return grpc::CreateCustomChannel(endpoint.target, kv::client::CredentialsOf(endpoint), arguments);
}

}  // namespace

absl::StatusOr<std::vector<std::shared_ptr<grpc::Channel>>> Connect(
    const std::vector<kv::client::Endpoint>& endpoints, int count) {
  std::vector<std::shared_ptr<grpc::Channel>> channels;
  for (int i = 0; i < count; ++i) {
    const kv::client::Endpoint& endpoint = endpoints[static_cast<std::size_t>(i) % endpoints.size()];
    channels.push_back(MakeLeanChannel(endpoint));
  }
  std::size_t started = 0;
  for (std::size_t i = 0; i < channels.size(); ++i) {
    for (; started < std::min(i + kHandshakesMax, channels.size()); ++started)
      channels[started]->GetState(/*try_to_connect=*/true);
    if (channels[i]->WaitForConnected(std::chrono::system_clock::now() + kConnectTimeout)) continue;
    const kv::client::Endpoint& endpoint = endpoints[i % endpoints.size()];
    return absl::UnavailableError(
        fmt::format("cannot connect to {}: check that a node is running there{}, or name "
                    "others with --endpoints",
                    endpoint.name,
                    endpoint.tls != nullptr ? " and that --cacert, --cert and --key are right for it" : ""));
  }
  return channels;
}

absl::StatusOr<std::vector<kv::client::Endpoint>> SelectEndpoints(const LoadOptions& options) {
  if (options.target == EndpointFilter::kAll) return options.endpoints;
  kv::client::Client client(options.endpoints, {.user = options.user, .password = options.password});
  std::vector<kv::client::Endpoint> chosen;
  for (std::size_t i = 0; i < options.endpoints.size(); ++i) {
    const auto status = client.maintenance().Status(i);
    if (!status.ok()) return status.status();
    const bool leads = status->leader() == status->header().member_id();
    if (leads == (options.target == EndpointFilter::kLeader)) chosen.push_back(options.endpoints[i]);
  }
  if (chosen.empty()) {
    return absl::NotFoundError(options.target == EndpointFilter::kLeader
                                   ? "none of the endpoints is the leader; name all of them"
                                   : "none of the endpoints is a follower; name all of them");
  }
  return chosen;
}

absl::StatusOr<std::unique_ptr<LoadLogin>> LoadLogin::Open(const LoadOptions& options) {
  if (options.user.empty()) return nullptr;
  std::unique_ptr<LoadLogin> login(new LoadLogin(options));
  CAIRN_RETURN_IF_ERROR(kv::client::ToStatus(login->Get().status, login->endpoints_.name(0)));
  return login;
}

void LoadLogin::Attach(grpc::ClientContext& context) {
  const kv::client::Login::Token token = Get().token;
  if (token == nullptr) {
    context.TryCancel();  // Without a token it would run as the user of the client certificate.
  } else if (!token->empty()) {
    context.AddMetadata("token", *token);
  }
}

void LoadLogin::OnError(const grpc::Status& status, kv::client::SteadyTime start) {
  // All requests in flight fail together; one login serves them all.
  if (!IsStaleToken(kv::client::ErrorOf(status)) || start < invalidated_at_.load()) return;
  invalidated_at_ = std::chrono::steady_clock::now();
  endpoints_.login().Invalidate(Get().token);
}

}  // namespace cairn::bench
