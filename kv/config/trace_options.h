#pragma once

#include <chrono>
#include <cstdint>
#include <string>

namespace cairn::kv {

inline constexpr std::uint32_t kSampleAll = 1'000'000;

// Settings for span export and the slow request log.
struct TraceOptions {
  std::string collector = {};  // A gRPC target. Empty: no spans are exported.
  std::string service_name = {};
  std::string instance_id = {};
  std::uint32_t samples_per_million = 0;  // Applies to requests without a traceparent.

  // A request is slow if it takes this long in all, or this long to apply or read.
  std::chrono::milliseconds slow_request{300};
  std::chrono::milliseconds slow_execution{100};
};

}  // namespace cairn::kv
