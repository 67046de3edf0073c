#include "kv/client/wait.h"

#include <algorithm>
#include <utility>

#include "kv/client/failure.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kMaxWait = std::chrono::hours(1);

std::optional<SteadyTime> DeadlineAfter(std::optional<milliseconds> time) {
  if (!time.has_value()) return std::nullopt;
  return std::chrono::steady_clock::now() + Bounded(*time);
}

}  // namespace

Wait::Wait(WaitOptions options, const Session* session)
    : options_(std::move(options)), session_(session), deadline_(DeadlineAfter(options_.timeout)) {}

absl::Status Wait::WhyToStop() const {
  if (options_.cancel.stop_requested()) return absl::CancelledError("the wait was cancelled");
  if (session_ != nullptr) {
    if (absl::Status status = session_->status(); !status.ok()) return status;
  }
  if (deadline_.has_value() && std::chrono::steady_clock::now() >= *deadline_) {
    return absl::DeadlineExceededError("timed out waiting for earlier holders");
  }
  return absl::OkStatus();
}

milliseconds Wait::Left() const {
  if (!deadline_.has_value()) return kMaxWait;
  // Rounded up, so that zero means that the deadline has passed.
  const auto left = std::chrono::ceil<milliseconds>(*deadline_ - std::chrono::steady_clock::now());
  return std::clamp(left, milliseconds(0), kMaxWait);
}

CallOptions Wait::call() const {
  CallOptions call = options_.call;
  call.timeout = std::clamp(Left(), milliseconds(1), call.timeout);
  return call;
}

absl::Status WatchUntilDone(Client& client, WatchOptions options, const Wait& wait, OnWatchEvent on_event) {
  options.first_open_timeout = wait.call().timeout;
  const std::unique_ptr<Watcher> watcher = client.Watch(std::move(options));
  // Declared after the watcher, so that they are destroyed before it.
  const std::stop_callback on_cancel(wait.cancelled(), [&] { watcher->Stop(); });
  const std::stop_callback on_lost(wait.lost(), [&] { watcher->Stop(); });
  while (true) {
    if (absl::Status why = wait.WhyToStop(); !why.ok()) return why;
    const absl::StatusOr<pb::WatchResponse> response = watcher->Next(wait.Left());
    if (absl::IsDeadlineExceeded(response.status())) continue;  // WhyToStop() checks the deadline.
    if (NeedsNewList(response.status())) return absl::OkStatus();
    if (!response.ok()) {
      // The wait has the better reason if it stopped the watch or left it no time to open.
      absl::Status why = wait.WhyToStop();
      return why.ok() ? response.status() : why;
    }
    for (const mvccpb::Event& event : response->events()) {
      const absl::StatusOr<WatchNext> next = on_event(response->header(), event);
      if (!next.ok()) return next.status();
      if (*next == WatchNext::kDone) return absl::OkStatus();
    }
  }
}

}  // namespace cairn::kv::client
