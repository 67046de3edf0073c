#include "kv/api/peer/offline_server.h"

#include <grpcpp/resource_quota.h>
#include <grpcpp/security/server_credentials.h>

#include <chrono>

#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

class RejectingService final : public grpc::CallbackGenericService {
 public:
  explicit RejectingService(grpc::Status status) : status_(std::move(status)) {}

  grpc::ServerGenericBidiReactor* CreateReactor(grpc::GenericCallbackServerContext* /*context*/) override {
    struct Rejection final : grpc::ServerGenericBidiReactor {
      void OnDone() override { delete this; }
    };
    auto* const call = new Rejection;
    call->Finish(status_);
    return call;
  }

 private:
  const grpc::Status status_;
};

}  // namespace

void OfflinePeerServer::RejectOtherCallsWith(const grpc::Status& status) {
  other_calls_ = std::make_unique<RejectingService>(status);
}

OfflinePeerServer::~OfflinePeerServer() {
  listener_.reset();
  if (server_ != nullptr) server_->Shutdown(std::chrono::system_clock::now());
}

absl::Status OfflinePeerServer::Start(grpc::Service& service, const Listen& listen) {
  grpc::ServerBuilder builder;
  connections_ = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
      grpc::InsecureServerCredentials());
  builder.SetResourceQuota(grpc::ResourceQuota().SetMaxThreads(64));
  builder.SetMaxReceiveMessageSize(64 << 10);
  builder.RegisterService(&service);
  if (other_calls_ != nullptr) builder.RegisterCallbackGenericService(other_calls_.get());
  server_ = builder.BuildAndStart();
  if (server_ == nullptr) return absl::InternalError("cannot start the gRPC server");
  const auto add_connection = [this](UniqueFd socket, const std::string& first_bytes) {
    const grpc::Slice slice(first_bytes);
    grpc::experimental::ExternalConnectionAcceptor::NewConnectionParameters connection;
    connection.listener_fd = connection.fd = socket.release();
    connection.read_buffer = grpc::ByteBuffer(&slice, 1);
    connections_->HandleNewConnection(&connection);
  };
  CAIRN_ASSIGN_OR_RETURN(listener_, listen(add_connection));
  return absl::OkStatus();
}

}  // namespace cairn::kv::api
