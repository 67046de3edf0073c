#include "raft/transport/grpc/window_updates.h"

#include <cstdint>

namespace cairn::raft {
namespace {

thread_local bool t_defers_window_updates = false;

}  // namespace

void DeferSmallWindowUpdates(absl::FunctionRef<void()> start_read) {
  t_defers_window_updates = true;
  start_read();
  t_defers_window_updates = false;
}

#ifdef CAIRN_GRPC_TAKE_UPDATE

// Methods of gRPC's StreamFlowControl. The linker sends gRPC's calls of the second to the third.
extern "C" {
std::int64_t GrpcPendingUpdate(const void* stream) asm(
    "_ZNK9grpc_core6chttp217StreamFlowControl19DesiredAnnounceSizeEv");
std::uint32_t GrpcTakeUpdate(void* stream) asm("__real_" CAIRN_GRPC_TAKE_UPDATE);
[[gnu::used]] std::uint32_t TakeOrDeferUpdate(void* stream) asm("__wrap_" CAIRN_GRPC_TAKE_UPDATE);
}

std::uint32_t TakeOrDeferUpdate(void* stream) {
  // Far below a peer stream's window, so no sender is waiting for a deferred update.
  constexpr std::int64_t kMaxDeferredBytes = 32 << 10;
  if (t_defers_window_updates && GrpcPendingUpdate(stream) < kMaxDeferredBytes) return 0;
  return GrpcTakeUpdate(stream);
}

bool CanDeferWindowUpdates() { return true; }

#else

bool CanDeferWindowUpdates() { return false; }

#endif

}  // namespace cairn::raft
