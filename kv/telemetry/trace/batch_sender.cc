#include "kv/telemetry/trace/batch_sender.h"

#include <grpc/support/time.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>

#include <utility>

namespace cairn::kv::trace {

struct BatchSender::Call {
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader;
  grpc::ByteBuffer response;
  grpc::Status status;
};

BatchSender::BatchSender(std::shared_ptr<grpc::Channel> channel, std::string path)
    : channel_(std::move(channel)), path_(std::move(path)) {}

BatchSender::~BatchSender() {
  if (busy()) call_->context.TryCancel();
  while (busy()) Poll(kTimeout);
}

void BatchSender::Send(const google::protobuf::MessageLite& request) {
  call_ = std::make_unique<Call>();
  call_->context.set_deadline(std::chrono::system_clock::now() + kTimeout);
  call_->context.set_wait_for_ready(true);
  const grpc::Slice bytes(request.SerializeAsString());
  call_->reader = grpc::GenericStub(channel_).PrepareUnaryCall(&call_->context, path_,
                                                               grpc::ByteBuffer(&bytes, 1), &queue_);
  call_->reader->StartCall();
  call_->reader->Finish(&call_->response, &call_->status, this);
}

std::optional<grpc::Status> BatchSender::Poll(std::chrono::milliseconds wait,
                                              google::protobuf::MessageLite* response) {
  if (!busy()) return std::nullopt;
  void* tag = nullptr;
  bool ok = false;
  const gpr_timespec deadline =
      wait.count() == 0
          ? gpr_time_0(GPR_CLOCK_MONOTONIC)
          : gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(wait.count(), GPR_TIMESPAN));
  if (queue_.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return std::nullopt;
  const std::unique_ptr<Call> call = std::move(call_);
  if (response == nullptr || !call->status.ok() || call->response.Length() == 0) return call->status;
  grpc::Slice bytes;
  if (call->response.DumpToSingleSlice(&bytes).ok() &&
      response->ParseFromArray(bytes.begin(), static_cast<int>(bytes.size()))) {
    return call->status;
  }
  return grpc::Status(grpc::StatusCode::INTERNAL, "the response is malformed");
}

}  // namespace cairn::kv::trace
