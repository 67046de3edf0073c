#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <memory>
#include <optional>

#include "cmd/cairnctl/cli/command_context.h"
#include "cmd/cairnctl/commands/kv/requests.h"

namespace cairn::ctl {

// When a watch ends by itself. Unset: no limit.
struct WatchLimits {
  std::optional<std::int64_t> count = {};                 // Events; positive.
  std::optional<std::chrono::milliseconds> timeout = {};  // With zero, only the present keys count.
};

// Prints the events of one watch and runs its command for each. Only Stop() and RequestProgress() are
// thread-safe.
class WatchRunner {
 public:
  // Every change after its return is delivered. Run() reports a failure.
  WatchRunner(CommandContext& context, WatchPlan plan, const WatchLimits& limits = {});

  // Returns OK when the count is reached, and an ExitWith() status after the timeout or a failure of the
  // first read, the command or the output. Any other status is the watcher's, and has been printed unless it
  // is Cancelled.
  absl::Status Run();

  void Stop();
  void RequestProgress();

  // REQUIRES: Run() has returned the watcher's status.
  [[nodiscard]] bool cancelled_by_server() const { return watcher_->cancellation().has_value(); }
  [[nodiscard]] bool has_begun() const { return initial_.ok(); }

 private:
  [[nodiscard]] std::chrono::milliseconds TimeLeft() const;
  absl::Status Deliver(pb::WatchResponse response);
  // Says when the cluster stops serving the watch, and when it does so again.
  void ReportOutage();
  // Delivers what was committed before the timeout, which may have passed while the output or the command was
  // slow. OK if no event is missing, or the count is reached.
  absl::Status CatchUp();
  absl::Status ReportTimeout();
  absl::Status ReportEnd(const absl::Status& status);

  CommandContext& context_;
  WatchPlan plan_;
  const WatchLimits limits_;
  const std::chrono::steady_clock::time_point began_ = std::chrono::steady_clock::now();
  std::optional<std::int64_t> events_left_;
  std::optional<std::chrono::steady_clock::time_point> warn_at_;  // Unset after the warning of an outage.
  absl::StatusOr<pb::WatchResponse> initial_ = pb::WatchResponse();
  std::unique_ptr<kv::client::Watcher> watcher_;  // Null if the present keys could not be read.
};

}  // namespace cairn::ctl
