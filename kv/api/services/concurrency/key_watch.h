#pragma once

#include <absl/functional/any_invocable.h>

#include <memory>
#include <optional>
#include <span>

#include "etcd/rpc.pb.h"
#include "kv/api/async/mailbox.h"
#include "kv/api/async/waker.h"
#include "kv/api/rpc/generic_call.h"
#include "kv/watch/watch_stream.h"

namespace cairn::kv::api {

// What a driver watches for itself. All methods on the thread of the call's poller, where `on_wake` is called
// too: when Take() may have something, sometimes when it has not.
//
// Part of the driver, which may not be destroyed before MaybeDetach() is true. After `on_wake` the call may
// be over, and is ended.
class KeyWatch final : private Mail {
 public:
  KeyWatch(GenericCall& call, absl::AnyInvocable<void()> on_wake);

  // What was watched before, and has not been taken, is forgotten.
  void Open(std::span<const etcdserverpb::WatchCreateRequest> watches);
  void Close() { stream_.reset(); }

  // The next response with events, or that cancels a watch; nothing now, or none is open.
  std::optional<etcdserverpb::WatchResponse> Take();

  // True is final: `on_wake` will not be called any more.
  [[nodiscard]] bool MaybeDetach() { return waker_->DetachUnlessPending(); }

 private:
  void OnMail() override;

  GenericCall& call_;
  absl::AnyInvocable<void()> on_wake_;
  const std::shared_ptr<Waker> waker_;
  std::unique_ptr<WatchStream> stream_;  // Null when closed.
};

// Whether a watch was cancelled because the history has gone from where it stood: it can begin anew later.
bool IsCompacted(const etcdserverpb::WatchResponse& canceled);

}  // namespace cairn::kv::api
