#include "jepsen/checker/call.h"

#include <fmt/format.h>

namespace cairn::jepsen {

std::string Seconds(std::int64_t nanoseconds) {
  if (nanoseconds == kNever) return "never";
  // Rounded for readability; the witness has the exact times.
  return fmt::format("{:.3f} s", static_cast<double>(nanoseconds) / 1e9);
}

std::string Describe(const Call& call) {
  if (!call.ok())
    return fmt::format("process {} from {}, outcome unknown", call.process, Seconds(call.start));
  return fmt::format("process {} from {} to {}", call.process, Seconds(call.start), Seconds(call.end));
}

}  // namespace cairn::jepsen
