#pragma once

#include <fmt/format.h>

#include <chrono>
#include <cstdint>
#include <stop_token>
#include <string_view>
#include <utility>

#include "cmd/cairnctl/cli/command_context.h"
#include "kv/model/progress.h"

namespace cairn::ctl {

// Prints a line to standard error every second, and cancels the operation once `stop` is requested.
inline kv::Progress ProgressLines(CommandContext& context, std::stop_token stop = {}) {
  using Clock = std::chrono::steady_clock;
  return [&context, stop = std::move(stop), last = Clock::now()](std::string_view step, std::uint64_t done,
                                                                 std::uint64_t total) mutable {
    if (stop.stop_requested()) return absl::CancelledError("interrupted");
    if (const Clock::time_point now = Clock::now(); now - last >= std::chrono::seconds(1)) {
      last = now;
      context.Err(fmt::format("{}: {}%\n", step, done < total ? 100 * done / total : 99));
    }
    return absl::OkStatus();
  };
}

}  // namespace cairn::ctl
