#include "kv/api/peer/offline_server.h"

#include <chrono>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {

OfflinePeerServer::OfflinePeerServer()
    : calls_(loop_, std::chrono::seconds(30), std::bind_front(&OfflinePeerServer::Handle, this)) {}

OfflinePeerServer::~OfflinePeerServer() {
  if (server_ != nullptr) server_->Close();
  loop_.Stop();
}

absl::Status OfflinePeerServer::Listen(Acceptor::Options acceptor) {
  loop_.Start(raft::CompletionLoop::Kind::kBackground);
  const auto accept = [this](std::shared_ptr<raft::IncomingCall> call) {
    if (!serve_ || call->method() != method_) return other_calls_;
    const auto turn = loop_.TakeTurn();
    return calls_.Accept(std::move(call));
  };
  // The deadlines of the calls take the place of keepalives.
  CAIRN_ASSIGN_OR_RETURN(server_, PeerPortServer::Start({.acceptor = std::move(acceptor),
                                                         .max_message_bytes = 64 << 10,
                                                         .keepalive_interval = std::chrono::hours(2),
                                                         .accept = accept}));
  return absl::OkStatus();
}

void OfflinePeerServer::Handle(raft::UnaryRequest request) {
  const bool queued = worker_.Run([this, request = std::move(request)]() mutable {
    const absl::StatusOr<grpc::ByteBuffer> response = serve_(ContentOf(request.message));
    request.respond(ToGrpcStatus(response.status()), response.value_or(grpc::ByteBuffer()));
  });
  CAIRN_ASSERT(queued, "the queue has a place for every open call");
}

}  // namespace cairn::kv::api
