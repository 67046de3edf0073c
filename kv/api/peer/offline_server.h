#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/async/worker.h"
#include "kv/api/port/peer/peer_port_server.h"
#include "kv/api/protocol/peer_messages.h"
#include "raft/base/status.h"
#include "raft/transport/transport.h"

namespace cairn::kv::api {

// Serves at most one unary method on the peer port of a member that is not running yet, until it is
// destroyed.
class OfflinePeerServer {
 public:
  OfflinePeerServer();
  ~OfflinePeerServer();

  // Without this, peers get UNIMPLEMENTED, and take the member for a running one without --self-managed.
  void RejectOtherCallsWith(absl::Status status) { other_calls_ = std::move(status); }  // Before Start().

  // `serve` takes a Request and returns a StatusOr of the response. It runs on many threads, and may block.
  template <class Request, class Serve>
  absl::Status Start(Acceptor::Options acceptor, std::string method, Serve serve) {
    method_ = std::move(method);
    serve_ = [serve](const std::string& bytes) -> absl::StatusOr<grpc::ByteBuffer> {
      Request request;
      if (!request.ParseFromString(bytes)) return absl::InternalError("the request cannot be parsed");
      CAIRN_ASSIGN_OR_RETURN(const auto response, serve(request));
      return ToByteBuffer(response);
    };
    return Listen(std::move(acceptor));
  }

  absl::Status Listen(Acceptor::Options acceptor);  // In place of Start(), to serve no method.

  [[nodiscard]] const std::vector<std::uint16_t>& ports() const { return server_->ports(); }

 private:
  void Handle(raft::UnaryRequest request);

  std::string method_;
  std::function<absl::StatusOr<grpc::ByteBuffer>(const std::string&)> serve_;
  absl::Status other_calls_ = absl::UnimplementedError("");
  raft::CompletionLoop loop_{"cairn-peers"};
  raft::UnaryCalls calls_;
  std::unique_ptr<PeerPortServer> server_;
  BlockingPool worker_{raft::UnaryCalls::kMaxCalls, raft::UnaryCalls::kMaxCalls};
};

}  // namespace cairn::kv::api
