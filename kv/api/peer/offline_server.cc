#include "kv/api/peer/offline_server.h"

#include <grpcpp/generic/async_generic_service.h>
#include <grpcpp/resource_quota.h>
#include <grpcpp/security/server_credentials.h>

#include <chrono>
#include <thread>
#include <utility>

#include "raft/base/status.h"

namespace cairn::kv::api {

// One thread creates and frees every call. gRPC's callback API would pass them between threads of its own,
// ordered by reference counts that the thread sanitizer cannot see.
class OfflinePeerServer::Rejecter {
 public:
  explicit Rejecter(grpc::Status status) : status_(std::move(status)) {}
  ~Rejecter() {
    if (queue_ == nullptr) return;
    queue_->Shutdown();
    void* tag = nullptr;
    bool ok = false;
    while (queue_->Next(&tag, &ok)) {
    }
  }

  void Register(grpc::ServerBuilder& builder) {
    builder.RegisterAsyncGenericService(&service_);
    queue_ = builder.AddCompletionQueue();
  }
  void Start() {
    thread_ = std::thread([this] { Run(); });
  }
  void Join() { thread_.join(); }  // REQUIRES: the server has been shut down.

 private:
  struct Call {
    grpc::GenericServerContext context;
    grpc::GenericServerAsyncReaderWriter stream{&context};
    bool finishing = false;
  };

  void AwaitCall() {
    auto* const call = new Call;
    ++calls_;
    service_.RequestCall(&call->context, &call->stream, queue_.get(), queue_.get(), call);
  }

  void Run() {
    AwaitCall();
    void* tag = nullptr;
    bool ok = false;
    while (calls_ > 0 && queue_->Next(&tag, &ok)) {
      auto* const call = static_cast<Call*>(tag);
      if (ok && !std::exchange(call->finishing, true)) {
        call->stream.Finish(status_, call);
        AwaitCall();
      } else {
        delete call;
        --calls_;
      }
    }
  }

  const grpc::Status status_;
  grpc::AsyncGenericService service_;
  std::unique_ptr<grpc::ServerCompletionQueue> queue_;
  int calls_ = 0;
  std::thread thread_;
};

OfflinePeerServer::OfflinePeerServer() = default;

void OfflinePeerServer::RejectOtherCallsWith(const grpc::Status& status) {
  other_calls_ = std::make_unique<Rejecter>(status);
}

OfflinePeerServer::~OfflinePeerServer() {
  listener_.reset();
  if (server_ == nullptr) return;
  server_->Shutdown(std::chrono::system_clock::now());
  if (other_calls_ != nullptr) other_calls_->Join();
}

absl::Status OfflinePeerServer::Start(grpc::Service& service, const Listen& listen) {
  grpc::ServerBuilder builder;
  connections_ = builder.experimental().AddExternalConnectionAcceptor(
      grpc::ServerBuilder::experimental_type::ExternalConnectionType::FROM_FD,
      grpc::InsecureServerCredentials());
  builder.SetResourceQuota(grpc::ResourceQuota().SetMaxThreads(64));
  builder.SetMaxReceiveMessageSize(64 << 10);
  builder.RegisterService(&service);
  if (other_calls_ != nullptr) other_calls_->Register(builder);
  server_ = builder.BuildAndStart();
  if (server_ == nullptr) return absl::InternalError("cannot start the gRPC server");
  if (other_calls_ != nullptr) other_calls_->Start();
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
