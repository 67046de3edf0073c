#include "kv/api/rpc/grpc_internals.h"

#include <absl/functional/function_ref.h>
#include <grpcpp/grpcpp.h>

#include "raft/base/assert.h"

// Neither has a public header. Each is null where the library does not export it.
extern "C" {
// NOLINTBEGIN(readability-identifier-naming)
[[gnu::weak]] void GrpcSendGoaways(grpc_server* server) asm("_ZN9grpc_core6Server11SendGoawaysEv");
// grpc_call_start_batch() without an execution context of its own.
[[gnu::weak]] grpc_call_error GrpcStartBatch(
    grpc_call* call, const grpc_op* operations, std::size_t count, void* tag,
    bool tag_is_closure) asm("_ZN9grpc_core15FilterStackCall10StartBatchEPK7grpc_opmPvb");
// NOLINTEND(readability-identifier-naming)
}

namespace cairn::kv::api {
namespace {

// gRPC's internals need an execution context on the thread, and write to sockets when it ends. Its public
// functions have one while they run, and this one calls a slice's destructor inside it.
void InExecutionContext(absl::FunctionRef<void()> work) {
  const grpc_slice slice = grpc_slice_new(
      &work, 0, [](void* function) { (*static_cast<absl::FunctionRef<void()>*>(function))(); });
  grpc_byte_buffer* const buffer = grpc_raw_byte_buffer_create(nullptr, 0);
  grpc_slice_buffer_add(&buffer->data.raw.slice_buffer, slice);
  grpc_byte_buffer_destroy(buffer);
}

void AssertStarted(grpc_call_error error) {
  CAIRN_ASSERT(error == GRPC_CALL_OK, "{}", grpc_call_error_to_string(error));
}

}  // namespace

bool CanCoalesceWrites() {
  // In later versions a server's call is not always a FilterStackCall.
  static const bool can = GrpcStartBatch != nullptr && grpc::Version().starts_with("1.51.");
  return can;
}

void StartTogether(std::span<const CallOperations> calls) {
  if (calls.size() == 1 || !CanCoalesceWrites()) {
    for (const auto& [call, operations, tag] : calls)
      AssertStarted(grpc_call_start_batch(call, operations.data(), operations.size(), tag, nullptr));
    return;
  }
  InExecutionContext([calls] {
    for (const auto& [call, operations, tag] : calls)
      AssertStarted(GrpcStartBatch(call, operations.data(), operations.size(), tag, false));
  });
}

bool TrySendGoaways(grpc_server* server) {
  if (GrpcSendGoaways == nullptr) return false;
  InExecutionContext([server] { GrpcSendGoaways(server); });
  return true;
}

}  // namespace cairn::kv::api
