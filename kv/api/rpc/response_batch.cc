#include "kv/api/rpc/response_batch.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {

BatchedResponse::BatchedResponse(raft::CompletionTag& sent) : sent_(sent) {
  operations_[0].op = GRPC_OP_SEND_INITIAL_METADATA;
  operations_[1].op = GRPC_OP_SEND_MESSAGE;
  operations_[2].op = GRPC_OP_SEND_STATUS_FROM_SERVER;
  operations_[2].data.send_status_from_server.status = GRPC_STATUS_OK;
}

CallOperations BatchedResponse::Prepare(grpc::ServerContext& context, const grpc::ByteBuffer& message) {
  CAIRN_ASSERT(message_ == nullptr, "a response is in flight");
  const grpc::Status dumped = message.Dump(&slices_);
  CAIRN_ASSERT(dumped.ok(), "{}", dumped.error_message());
  message_ = grpc_raw_byte_buffer_create(nullptr, 0);
  for (const grpc::Slice& slice : slices_)
    grpc_slice_buffer_add(&message_->data.raw.slice_buffer, slice.c_slice());
  slices_.clear();
  operations_[1].data.send_message.send_message = message_;
  return {.call = context.c_call(), .operations = operations_, .tag = static_cast<CompletionQueueTag*>(this)};
}

bool BatchedResponse::FinalizeResult(void** tag, bool* /*ok*/) {
  grpc_byte_buffer_destroy(std::exchange(message_, nullptr));
  *tag = &sent_;
  return true;
}

void ResponseBatch::Add(const CallOperations& response) {
  responses_.push_back(response);
  if (responses_.size() == kMaxResponses) Flush();
}

void ResponseBatch::Flush() {
  if (responses_.empty()) return;
  StartTogether(responses_);
  responses_.clear();
}

}  // namespace cairn::kv::api
