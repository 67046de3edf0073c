#include "kv/api/protocol/peer_messages.h"

#include "raft/base/status.h"

namespace cairn::kv::api {

grpc::Status ToGrpcStatus(const absl::Status& status) {
  return {static_cast<grpc::StatusCode>(status.code()), std::string(MessageOf(status))};
}

grpc::ByteBuffer ToByteBuffer(const google::protobuf::MessageLite& message) {
  grpc::Slice slice(message.ByteSizeLong());
  (void)message.SerializeWithCachedSizesToArray(const_cast<std::uint8_t*>(slice.begin()));
  return {&slice, 1};
}

std::string ContentOf(const grpc::ByteBuffer& buffer) {
  grpc::Slice slice;
  if (!buffer.DumpToSingleSlice(&slice).ok()) return "";  // The call had no message.
  return {slice.begin(), slice.end()};
}

bool ParsePeerRequest(raft::UnaryRequest& request, google::protobuf::MessageLite& message,
                      std::size_t max_bytes) {
  if (request.message.Length() <= max_bytes && message.ParseFromString(ContentOf(request.message)))
    return true;
  RejectPeer(request, absl::InvalidArgumentError("malformed " + std::string(message.GetTypeName())));
  return false;
}

void RespondToPeer(raft::UnaryRequest& request, const google::protobuf::MessageLite& response) {
  request.respond(grpc::Status::OK, ToByteBuffer(response));
}

void RejectPeer(raft::UnaryRequest& request, const absl::Status& status) {
  request.respond(ToGrpcStatus(status), {});
}

}  // namespace cairn::kv::api
