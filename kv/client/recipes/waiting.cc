#include "kv/client/recipes/waiting.h"

#include <algorithm>
#include <condition_variable>
#include <mutex>

namespace cairn::kv::client::recipes {

bool SleepFor(std::chrono::nanoseconds time, const std::stop_token& stop) {
  std::mutex mutex;
  std::unique_lock lock(mutex);
  std::condition_variable_any().wait_for(lock, stop, time, [] { return false; });
  return !stop.stop_requested();
}

absl::StatusOr<bool> WaitForChange(Client& client, WatchOptions watch, const Wait& wait,
                                   std::chrono::milliseconds limit,
                                   absl::FunctionRef<bool(const std::string& key)> relevant) {
  if (absl::IsDeadlineExceeded(wait.WhyToStop())) return false;
  std::stop_source stop;
  const std::stop_callback on_cancel(wait.cancelled(), [&] { stop.request_stop(); });
  const std::stop_callback on_lost(wait.lost(), [&] { stop.request_stop(); });
  const Wait bounded(
      {.cancel = stop.get_token(), .timeout = std::min(limit, wait.Left()), .call = wait.call()});
  absl::Status status = WatchUntilDone(
      client, std::move(watch), bounded, [&](const pb::ResponseHeader&, const mvccpb::Event& event) {
        return relevant(event.kv().key()) ? WatchNext::kDone : WatchNext::kGoOn;
      });
  if (stop.stop_requested()) return wait.WhyToStop();
  if (status.ok() || absl::IsDeadlineExceeded(status)) return true;
  return status;
}

}  // namespace cairn::kv::client::recipes
