#pragma once

#include <chrono>
#include <deque>

#include "kv/config/settings.h"
#include "kv/telemetry/trace/batch_sender.h"
#include "kv/telemetry/trace/member.h"
#include "kv/telemetry/trace/span.h"

namespace cairn::kv::trace {

// Sends spans to the collector by OTLP/gRPC. Failed and rejected spans are dropped. Not thread-safe.
class OtlpExporter {
 public:
  static constexpr std::size_t kMaxQueued = 16384;
  static constexpr std::size_t kMaxBatch = 8192;  // Well below the 4 MiB that a collector accepts.

  // The arguments must outlive it.
  OtlpExporter(const TraceOptions& options, const TracedMember& member, SpanCounts& counts);

  void Add(const Span& span);
  [[nodiscard]] std::size_t queued() const { return queued_.size(); }
  // Sends the next batch, if the last one ends within `wait`.
  void Step(std::chrono::milliseconds wait = {});

 private:
  void CollectResult(std::chrono::milliseconds wait);
  void SendBatch();

  const TraceOptions& options_;
  const TracedMember& member_;
  SpanCounts& counts_;
  BatchSender sender_;
  std::deque<Span> queued_;
  std::size_t in_flight_ = 0;
  std::chrono::nanoseconds to_unix_time_{};
};

}  // namespace cairn::kv::trace
