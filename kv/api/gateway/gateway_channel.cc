#include "kv/api/gateway/gateway_channel.h"

#include <grpcpp/create_channel_posix.h>
#include <grpcpp/support/channel_arguments.h>
#include <sys/socket.h>

#include <array>

namespace cairn::kv::api {

std::shared_ptr<grpc::Channel> GatewayChannel::Get() {
  const absl::MutexLock lock(&mu_);
  if (channel_ != nullptr || closed_) return channel_;
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) return nullptr;
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);  // Large responses come through the ResponseHandoff.
  arguments.SetMaxSendMessageSize(-1);     // The server enforces the limit, with etcd's error text.
  connect_(UniqueFd(ends[0]));
  channel_ = grpc::CreateCustomInsecureChannelFromFd("gateway", ends[1], arguments);
  return channel_;
}

void GatewayChannel::Drop(const std::shared_ptr<grpc::Channel>& channel) {
  const absl::MutexLock lock(&mu_);
  if (channel_ == channel) channel_ = nullptr;
}

void GatewayChannel::Close() {
  const absl::MutexLock lock(&mu_);
  closed_ = true;
}

}  // namespace cairn::kv::api
