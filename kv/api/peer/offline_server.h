#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <grpcpp/server.h>
#include <grpcpp/server_builder.h>

#include <functional>
#include <memory>
#include <string>

#include "kv/api/port/net/acceptor.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// Serves one gRPC service on the peer port of a member that is not running yet, until it is destroyed.
class OfflinePeerServer {
 public:
  using AddConnection = std::function<void(UniqueFd socket, const std::string& first_bytes)>;
  using Listen = std::function<absl::StatusOr<std::unique_ptr<Acceptor>>(AddConnection)>;

  OfflinePeerServer();
  ~OfflinePeerServer();

  // Without this, peers get UNIMPLEMENTED, and take the member for a running one of an earlier release.
  void RejectOtherCallsWith(const grpc::Status& status);  // Before Start().

  absl::Status Start(grpc::Service& service, const Listen& listen);  // `service` must outlive this object.

 private:
  class Rejecter;

  std::unique_ptr<Rejecter> other_calls_;
  std::unique_ptr<grpc::experimental::ExternalConnectionAcceptor> connections_;
  std::unique_ptr<grpc::Server> server_;
  std::unique_ptr<Acceptor> listener_;
};

}  // namespace cairn::kv::api
