#pragma once

#include <absl/functional/function_ref.h>

namespace cairn::raft {

// gRPC 1.51 sends a WINDOW_UPDATE each time a stream's next read starts, which doubles the packets between
// members. Inside `start_read`, small updates are left for the stream's next write instead. See ADR 25.
void DeferSmallWindowUpdates(absl::FunctionRef<void()> start_read);

// False where the function above only calls its argument: with another version, or a shared library.
[[nodiscard]] bool CanDeferWindowUpdates();

}  // namespace cairn::raft
