#pragma once

#include <optional>
#include <string>

#include "kv/api/rpc/call_waiter.h"

namespace cairn::kv::api {

// The gRPC call, registered or generic, that carries a unary call.
class UnaryTransport {
 public:
  virtual void SendAndEnd(const grpc::ByteBuffer& response, const grpc::Status& status) = 0;

 protected:
  ~UnaryTransport() = default;
};

// Holds the encoded response of a unary call, takes it through the shutdown gate and sends it.
class ResponseSender final : private HeldCall {
 public:
  ResponseSender(CallState& call, CallWaiter& waiter, UnaryTransport& transport)
      : call_(call), waiter_(waiter), transport_(transport) {}

  // `file_bytes` of the response are in spill files; the rest counts against the memory budget.
  void Set(grpc::ByteBuffer response, std::size_t file_bytes = 0) {
    response_.Swap(&response);
    file_bytes_ = file_bytes;
    call_.share.Set(bytes() - file_bytes);
  }
  [[nodiscard]] std::size_t bytes() const { return response_.Length(); }

  // If true, the call must wait before Send(); the gate wakes it.
  [[nodiscard]] bool HoldForShutdown() {
    return call_.backend.gate.closed() && call_.backend.gate.Hold(*this);
  }

  void Send(const absl::Status& status) {
    CAIRN_ASSERT(response_.Valid() || !status.ok(), "a handler returned OK without a response");
    std::optional<grpc::ByteBuffer> placeholder;
    if (bytes() >= kLargeResponse && (bytes() >= ResponseHandoff::kAlwaysBytes || file_bytes_ > 0 ||
                                      call_.backend.response_memory.full())) {
      placeholder =
          call_.backend.handoff.MaybeKeep(call_.context, response_, call_.share, /*placeholder_bytes=*/1);
    }
    transport_.SendAndEnd(placeholder ? *placeholder : response_, ToGrpcStatus(status));
    response_.Clear();
  }

 private:
  [[nodiscard]] std::string Peer() const override { return call_.context.peer(); }
  void Release() override { waiter_.Wake(absl::OkStatus()); }

  CallState& call_;
  CallWaiter& waiter_;
  UnaryTransport& transport_;
  grpc::ByteBuffer response_;
  std::size_t file_bytes_ = 0;
};

}  // namespace cairn::kv::api
