#include "kv/api/rpc/load_recorder.h"

#include <absl/hash/hash.h>
#include <grpc/grpc_security.h>

#include <utility>

#include "kv/telemetry/usage/key_prefix.h"
#include "raft/base/checksum.h"

namespace cairn::kv::api {
namespace {

// gRPC does not report closed connections, so the cache starts over at this size.
constexpr std::size_t kMaxCachedConnections = 4096;

std::shared_ptr<ClientConnection> NewClientConnection(std::string_view address,
                                                      const void* identity = nullptr) {
  const bool has_port = !address.starts_with("unix") && address.find(':') != std::string_view::npos;
  const auto id = static_cast<std::uint32_t>(absl::HashOf(address, identity) | 1);  // Never 0.
  return std::make_shared<ClientConnection>(
      ClientConnection{.address = std::string(has_port ? address : "Unix socket"),
                       .last_user = "",
                       .last_flow = {.connection = id}});
}

}  // namespace

raft::Flow ClientConnection::FlowOf(std::string_view user) {
  // A checksum, because all members must compute the same number.
  last_flow.user = user.empty() ? 0 : static_cast<std::uint32_t>(Checksum(user));
  return last_flow;
}

void LoadRecorder::Release::operator()(grpc_auth_context* identity) const {
  grpc_auth_context_release(identity);
}

std::shared_ptr<ClientConnection> LoadRecorder::ConnectionOf(const grpc::ServerContext& context) {
  if (const auto client = backend_.handoff.GatewayClientOf(context)) return NewClientConnection(*client);
  // c_call() only reads, but is not const.
  Identity identity(grpc_call_auth_context(const_cast<grpc::ServerContext&>(context).c_call()));
  if (const auto found = connections_.find(identity); found != connections_.end()) return found->second;
  auto connection = NewClientConnection(backend_.access.AddressOf(context), identity.get());
  if (connections_.size() == kMaxCachedConnections) connections_.clear();
  if (identity != nullptr) connections_.emplace(std::move(identity), connection);
  return connection;
}

void StreamLoad::SetKey(std::string_view key) {
  const std::string_view prefix = usage::PrefixOf(key);
  if (prefix == prefix_) return;
  Flush();
  prefix_ = prefix;
}

void StreamLoad::Flush() {
  if (pending_.weight() == 0) return;
  shard_.Add({.user = user_, .address = connection_->address, .prefix = prefix_}, std::exchange(pending_, {}),
             std::chrono::steady_clock::now());
}

}  // namespace cairn::kv::api
