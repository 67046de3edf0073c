#include "kv/membership/peer_caller.h"

#include <absl/strings/cord.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/grpcpp.h>
#include <grpcpp/impl/codegen/proto_utils.h>

#include <algorithm>
#include <chrono>
#include <optional>

#include "cairn/members.pb.h"
#include "kv/client/checked_channel.h"
#include "raft/base/status.h"
#include "raft/transport/channel.h"
#include "raft/transport/peer_url.h"

namespace cairn::kv {
namespace {

using google::protobuf::MessageLite;

// Short, because most peers are nearby, and a shutdown waits for it.
constexpr std::chrono::milliseconds kNearbyConnectTimeout{500};

gpr_timespec MonotonicDeadlineIn(PeerCaller::Clock::duration time) {
  return gpr_time_add(
      gpr_now(GPR_CLOCK_MONOTONIC),
      gpr_time_from_micros(std::chrono::ceil<std::chrono::microseconds>(time).count(), GPR_TIMESPAN));
}

}  // namespace

absl::StatusOr<std::shared_ptr<grpc::Channel>> DialMember(const std::string& peer_url,
                                                          const raft::TlsCredentialsFor& tls) {
  CAIRN_ASSIGN_OR_RETURN(const raft::PeerUrl url, raft::ParsePeerUrl(peer_url));
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);  // Peer traffic bypasses HTTP proxies.
  // gRPC would share another caller's connection, so that a probe could not tell whether a new one succeeds.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  return client::MakeCheckedChannel(url.host_and_port(), raft::CredentialsOf(url, tls), arguments);
}

struct PeerCaller::Rpc {
  std::shared_ptr<grpc::Channel> channel;
  bool was_connected = false;  // At its beginning.
  Done done;
  grpc::ClientContext context;
  std::unique_ptr<grpc::ClientAsyncResponseReader<MessageLite>> reader;
  grpc::Status status;
};

PeerCaller::PeerCaller(raft::TlsCredentialsFor tls, std::stop_token stop)
    : tls_(std::move(tls)), stop_(std::move(stop)) {}

PeerCaller::~PeerCaller() {
  for (Rpc& rpc : rpcs_) rpc.context.TryCancel();
  queue_.Shutdown();
  void* tag = nullptr;
  bool ok = false;
  while (queue_.Next(&tag, &ok)) {
  }
}

absl::StatusOr<std::shared_ptr<grpc::Channel>> PeerCaller::ChannelTo(const std::string& url,
                                                                     Clock::duration timeout) {
  Connection& connection = connections_[url];
  if (connection.channel == nullptr) {
    CAIRN_ASSIGN_OR_RETURN(connection.channel, DialMember(url, tls_));
  }
  connection.needed_until = Clock::now() + 2 * timeout;
  return connection.channel;
}

std::optional<std::string> PeerCaller::Connect(const std::vector<std::string>& urls,
                                               Clock::duration timeout) {
  const gpr_timespec deadline = MonotonicDeadlineIn(timeout);
  for (const std::string& url : urls) {
    const auto channel = ChannelTo(url, timeout);
    if (channel.ok() && (*channel)->WaitForConnected(MonotonicDeadlineIn(kNearbyConnectTimeout))) return url;
  }
  // A distant peer takes several round trips with TLS, and new attempts would never get that far.
  for (const std::string& url : urls) {
    const auto channel = ChannelTo(url, timeout);
    if (!channel.ok()) continue;
    (*channel)->WaitForStateChange(GRPC_CHANNEL_CONNECTING, deadline);
    if ((*channel)->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY) return url;
  }
  return std::nullopt;
}

void PeerCaller::Begin(const std::string& url, const Request& request, MessageLite& response, Done done) {
  absl::StatusOr<std::shared_ptr<grpc::Channel>> channel = ChannelTo(url, request.timeout);
  if (!channel.ok()) return done(channel.status());
  Rpc& rpc = rpcs_.emplace_back();
  rpc.channel = *std::move(channel);
  rpc.was_connected = rpc.channel->GetState(/*try_to_connect=*/false) == GRPC_CHANNEL_READY;
  rpc.done = std::move(done);
  rpc.context.set_deadline(MonotonicDeadlineIn(request.timeout));
  rpc.reader = grpc::TemplatedGenericStub<MessageLite, MessageLite>(rpc.channel)
                   .PrepareUnaryCall(&rpc.context, request.path, request.message, &queue_);
  rpc.reader->StartCall();
  rpc.reader->Finish(&response, &rpc.status, &rpc);
}

// After a failure the next call gets a new channel, which has no reconnect backoff, looks the name up again
// and reads the current certificate. But a channel stays that has used the call's time to connect, or a
// distant peer would never be reached. So does one that another call uses.
void PeerCaller::End(Rpc& rpc) {
  const absl::Status status(static_cast<absl::StatusCode>(rpc.status.error_code()),
                            rpc.status.error_message());
  rpc.done(status);
  const grpc_connectivity_state state = rpc.channel->GetState(/*try_to_connect=*/false);
  const bool is_new = state == GRPC_CHANNEL_CONNECTING || (state == GRPC_CHANNEL_READY && !rpc.was_connected);
  if (!status.ok() && !absl::IsUnimplemented(status) && !is_new &&
      std::ranges::count(rpcs_, rpc.channel, &Rpc::channel) == 1)
    std::erase_if(connections_, [&](const auto& each) { return each.second.channel == rpc.channel; });
  rpcs_.remove_if([&](const Rpc& each) { return &each == &rpc; });
}

void PeerCaller::Poll(Clock::time_point deadline) {
  void* tag = nullptr;
  bool ok = false;
  while (queue_.AsyncNext(&tag, &ok, MonotonicDeadlineIn(deadline - Clock::now())) ==
         grpc::CompletionQueue::GOT_EVENT) {
    if (tag == this) {
      const std::lock_guard lock(mu_);
      alarm_.reset();
    } else {
      End(*static_cast<Rpc*>(tag));
    }
    deadline = Clock::now();  // Takes what else is ready, without waiting.
  }
}

void PeerCaller::Wait(Clock::time_point deadline) {
  const Clock::time_point now = Clock::now();
  std::erase_if(connections_, [&](const auto& each) { return each.second.needed_until < now; });
  std::unique_lock lock(mu_);
  if (woken_) deadline = now;
  if (rpcs_.empty()) {
    wake_.wait_until(lock, deadline, [this] { return woken_; });
  } else {
    polls_ = true;
    lock.unlock();
    Poll(deadline);
    lock.lock();
    polls_ = false;
  }
  woken_ = false;
}

void PeerCaller::WaitForAll() {
  const std::stop_callback wake(stop_, [this] { Wake(); });
  while (!rpcs_.empty()) {
    for (Rpc& rpc : rpcs_) {
      if (stop_.stop_requested()) rpc.context.TryCancel();
    }
    Wait(Clock::time_point::max());  // Each call has a deadline.
  }
}

void PeerCaller::Wake() {
  const std::lock_guard lock(mu_);
  woken_ = true;
  if (polls_ && !alarm_) alarm_.emplace().Set(&queue_, gpr_inf_past(GPR_CLOCK_MONOTONIC), this);
  wake_.notify_one();
}

}  // namespace cairn::kv
