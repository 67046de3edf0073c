#pragma once

#include <absl/functional/any_invocable.h>

#include <memory>
#include <optional>
#include <span>

#include "etcd/rpc.pb.h"
#include "kv/api/async/completion_queue.h"
#include "kv/api/rpc/server_call.h"
#include "kv/watch/watch_stream.h"

namespace cairn::kv::api {

// A stream driver's internal watch. Poller thread only. `on_wake` is called when Take() may have a response,
// sometimes spuriously, and the call may be destroyed after it. The driver must live until MaybeDetach()
// returns true.
class KeyWatch final : private Completion {
 public:
  KeyWatch(ServerCall& call, absl::AnyInvocable<void()> on_wake);

  // Replaces the previous watches and drops their unread responses.
  void Open(std::span<const etcdserverpb::WatchCreateRequest> watches);
  void Close() { stream_.reset(); }

  // Returns the next response with events or a cancellation, if there is one.
  std::optional<etcdserverpb::WatchResponse> Take();

  // True is final: `on_wake` will not be called any more.
  [[nodiscard]] bool MaybeDetach() { return waker_->DetachUnlessPending(); }

 private:
  void OnCompletion() override;

  ServerCall& call_;
  absl::AnyInvocable<void()> on_wake_;
  const std::shared_ptr<Waker> waker_;
  std::unique_ptr<WatchStream> stream_;  // Null when closed.
};

// Whether compaction cancelled the watch, which can then restart at a later revision.
bool IsCompacted(const etcdserverpb::WatchResponse& canceled);

}  // namespace cairn::kv::api
