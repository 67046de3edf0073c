#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/any_invocable.h>
#include <absl/status/status.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <memory>
#include <optional>

#include "etcd/rpc.pb.h"
#include "kv/watch/catch_up.h"
#include "kv/watch/hub_state.h"
#include "kv/watch/progress_request.h"
#include "kv/watch/response.h"
#include "kv/watch/watch_stream.h"
#include "kv/watch/watcher.h"

namespace cairn::kv {

// The watches of one RPC. Sends, in order of priority: the rest of a fragmented response, create and cancel
// notices, progress, and then one response per ready watcher, round-robin.
//
// The hub calls the methods labelled "Hub" under its lock, from any thread. The others belong to the caller
// of Handle() and Take().
class Stream final : public WatchStream {
 public:
  Stream(HubState& hub, absl::AnyInvocable<void()> wake);
  ~Stream() override;

  void Handle(const etcdserverpb::WatchRequest& request) override;
  std::optional<EncodedMessage> Take() override;
  [[nodiscard]] std::size_t responses_waiting() const override { return notices_.size(); }
  [[nodiscard]] std::vector<Lag> Lags() const override;
  void SetHolder(const Holder& holder) override { holder_ = holder; }
  void SetAuthorizer(Authorizer authorizer) override { authorizer_ = std::move(authorizer); }
  void QueueResumePoints() override;
  void Reauthorize() override;
  void SetHiddenHistory(HiddenHistory hidden_through) override {
    hidden_through_ = std::move(hidden_through);
  }
  void SetCatchUpGate(CatchUpGate gate) override { may_catch_up_ = std::move(gate); }
  void AllowProgressBeforeStart() override { allows_progress_before_start_ = true; }

  // Hub: a waiting watcher of this stream has something to send at `revision`.
  void MakeReady(WatcherState& watcher, Revision revision);
  // Hub: queues the progress notifications that are due.
  void Tick(std::chrono::steady_clock::time_point now);
  // Hub: the gate to call once the lock is released, if Take() returned nothing and now would not.
  [[nodiscard]] std::shared_ptr<WakeGate> TakeWake();
  // Hub: whether a progress request waits for a revision that was not fed yet.
  [[nodiscard]] bool AwaitsRevision() const;
  // Hub.
  [[nodiscard]] std::size_t watchers() const;
  [[nodiscard]] std::size_t CountBehind() const;

 private:
  void Create(const etcdserverpb::WatchCreateRequest& request);
  void Cancel(std::int64_t watch_id);
  void RequestProgress();
  void QueueNotice(Revision revision, const WatchNotice& notice);
  void Register(std::unique_ptr<WatcherState> watcher, const KeyRange& range, Revision readable,
                Revision start);

  // One step of Take(), chosen under the lock and performed without it.
  struct Action;
  Action NextAction();
  std::optional<EncodedMessage> Deliver(const WatchScan& scan);
  std::optional<EncodedMessage> FinishResponse();
  EncodedMessage Encode(const WatchHeader& header, const WatcherState& watcher, FragmentPosition piece,
                        const SelectedEvents& selected);
  bool MaybeWaitForSpace();
  EncodedMessage CancelFailed(WatcherState& watcher, const absl::Status& status);
  [[nodiscard]] absl::Status Authorize(const KeyRange& range) const {
    return authorizer_ ? authorizer_(range) : absl::OkStatus();
  }

  void FillParts(WatchScan& scan) const ABSL_EXCLUSIVE_LOCKS_REQUIRED(hub_.mu);
  void Reschedule(WatcherState& watcher, RevisionId next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(hub_.mu);
  void Enqueue(WatcherState& watcher, Revision next) ABSL_EXCLUSIVE_LOCKS_REQUIRED(hub_.mu);
  void Detach(WatcherState& watcher) ABSL_EXCLUSIVE_LOCKS_REQUIRED(hub_.mu);
  [[nodiscard]] bool NextIsBehind() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(hub_.mu);
  [[nodiscard]] bool HasOutput() const ABSL_EXCLUSIVE_LOCKS_REQUIRED(hub_.mu);

  HubState& hub_;
  const std::shared_ptr<WakeGate> gate_;
  Holder holder_;
  Authorizer authorizer_;
  HiddenHistory hidden_through_;
  CatchUpGate may_catch_up_;
  bool allows_progress_before_start_ = false;

  std::deque<EncodedMessage> notices_;  // In request order.
  // The response being built. Its watcher is in no list until it is complete.
  std::optional<WatchResponseBuilder> builder_;

  // Modified only by Handle() and Take(), under hub_.mu, so they may read it without the lock.
  WatcherTable watchers_;

  WatcherList<&WatcherState::ready_hook> ready_ ABSL_GUARDED_BY(hub_.mu);
  // The transport waits for `wake`: Take() returned nothing, or was never called.
  bool parked_ ABSL_GUARDED_BY(hub_.mu) = true;
  ProgressRequest progress_ ABSL_GUARDED_BY(hub_.mu){hub_, *this, watchers_};
  std::optional<std::chrono::steady_clock::time_point> tick_due_ ABSL_GUARDED_BY(hub_.mu);
  // Exponential backoff after a response ran out of space; no new response starts meanwhile.
  int paused_ticks_ ABSL_GUARDED_BY(hub_.mu) = 0;
  int last_pause_ticks_ ABSL_GUARDED_BY(hub_.mu) = 0;
};

}  // namespace cairn::kv
