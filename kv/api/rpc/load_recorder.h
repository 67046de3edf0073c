#pragma once

#include <grpcpp/server_context.h>

#include <memory>
#include <string>
#include <string_view>
#include <unordered_map>

#include "kv/api/backend/backend.h"

struct grpc_auth_context;

namespace cairn::kv::api {

struct ClientConnection {
  // Returns the flow of an authenticated call, and keeps it in `last_flow`.
  raft::Flow FlowOf(std::string_view user);

  std::string address;
  std::string last_user;  // For calls that are rejected before they are authenticated.
  raft::Flow last_flow;   // For calls that wait before they are authenticated.
};

// Counts the load of one poller's calls. Poller thread only.
class LoadRecorder {
 public:
  explicit LoadRecorder(Backend& backend)
      : backend_(backend), shard_(backend.load.NewShard(std::chrono::steady_clock::now())) {}

  // Call it when a call begins: the TLS relay forgets a client that has disconnected. Allocates and locks
  // only for a new connection. Each call of the JSON gateway gets its own.
  std::shared_ptr<ClientConnection> ConnectionOf(const grpc::ServerContext& context);
  [[nodiscard]] usage::LoadMeter::Shard& shard() { return shard_; }

 private:
  struct Release {
    void operator()(grpc_auth_context* identity) const;
  };
  // gRPC has one auth context for each connection. The reference keeps its address from being reused.
  using Identity = std::unique_ptr<grpc_auth_context, Release>;

  Backend& backend_;
  usage::LoadMeter::Shard& shard_;
  std::unordered_map<Identity, std::shared_ptr<ClientConnection>> connections_;
};

// Adds up a stream's load while its prefix stays the same, so that a message costs no update of the sketches.
class StreamLoad {
 public:
  // `user` must outlive this object.
  StreamLoad(LoadRecorder& recorder, const grpc::ServerContext& context, std::string_view user)
      : shard_(recorder.shard()),
        connection_(recorder.ConnectionOf(context)),
        user_(user),
        flow_(connection_->FlowOf(user)) {}
  ~StreamLoad() { Flush(); }
  StreamLoad(const StreamLoad&) = delete;
  StreamLoad& operator=(const StreamLoad&) = delete;

  void SetKey(std::string_view key);  // For the load that is added from now on.
  void Add(const usage::Load& load) { pending_.Add(load); }
  void Flush();
  [[nodiscard]] raft::Flow flow() const { return flow_; }

 private:
  usage::LoadMeter::Shard& shard_;
  const std::shared_ptr<ClientConnection> connection_;
  const std::string_view user_;
  const raft::Flow flow_;
  std::string prefix_;
  usage::Load pending_;
};

}  // namespace cairn::kv::api
