#include "kv/config/trace_settings.h"

#include <fmt/format.h>

#include <algorithm>

namespace cairn::kv {
namespace {

// Zero keeps the default: etcd's generated configuration files have it for "not set".
void ApplyThreshold(const FlagValues& flags, std::string_view flag, std::chrono::milliseconds& threshold) {
  constexpr std::int64_t kYearMs = std::int64_t{365} * 24 * 3'600'000;
  if (const std::int64_t given = flags.Milliseconds(flag, 0); given > 0)
    threshold = std::chrono::milliseconds(std::min(given, kYearMs));
}

}  // namespace

void ApplyTracingFlags(const FlagValues& flags, Settings& settings) {
  TraceOptions& trace = settings.trace;
  settings.pprof = flags.Switch("enable-pprof");
  ApplyThreshold(flags, "warning-unary-request-duration", trace.slow_request);
  ApplyThreshold(flags, "warning-apply-duration", trace.slow_execution);
  if (!flags.Switch("enable-distributed-tracing")) return;
  // Warnings only: earlier releases ignored these flags, and started with any value.

  const std::int64_t rate = flags.Number("distributed-tracing-sampling-rate", 0);
  if (rate < 0 || rate > kSampleAll) {
    return settings.warnings.push_back(
        fmt::format("tracing is off: --distributed-tracing-sampling-rate is {}; it counts requests per "
                    "million, from 0 to 1000000",
                    rate));
  }
  trace.collector = flags.Text("distributed-tracing-address", "localhost:4317");
  if (trace.collector.starts_with("http://") || trace.collector.starts_with("https://")) {
    trace.collector.clear();
    return settings.warnings.push_back(
        "tracing is off: --distributed-tracing-address takes HOST:PORT, not a URL; spans are sent by "
        "OTLP/gRPC without TLS");
  }
  trace.samples_per_million = static_cast<std::uint32_t>(rate);
  trace.service_name = flags.Text("distributed-tracing-service-name", "etcd");
  trace.instance_id = flags.Text("distributed-tracing-instance-id", settings.name);
}

}  // namespace cairn::kv
