#pragma once

#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <atomic>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/config/settings.h"
#include "kv/telemetry/trace/member.h"
#include "kv/telemetry/trace/slow_log.h"
#include "kv/telemetry/trace/span.h"

namespace cairn::kv::trace {

class SpanPipeline;

// Turns finished requests into spans and slow request records. Thread-safe, and never waits for I/O.
class Tracer {
 public:
  static constexpr std::size_t kMaxCapturedSpans = 30'000;

  Tracer(TraceOptions options, TracedMember member);
  ~Tracer();

  // False if Record() would do nothing with a request of this duration.
  [[nodiscard]] bool Wants(Clock::duration duration) const {
    return duration >= lower_threshold_ || pipeline_ != nullptr || capturing_.load(std::memory_order_relaxed);
  }
  void Record(const TracedRequest& request, absl::FunctionRef<std::string()> client_address);

  absl::Status OnTraceEntries(std::string_view message);  // From a peer.

  // Collects this member's spans of all requests, sampled or not, until kMaxCapturedSpans is reached or
  // `wait` returns false. `wait` should sleep briefly. REQUIRES: no concurrent call.
  std::vector<Span> Capture(absl::FunctionRef<bool()> wait);

  [[nodiscard]] SlowLog& slow_log() { return slow_log_; }
  [[nodiscard]] const SpanCounts& counts() const { return counts_; }

 private:
  void AddToCapture(const TracedRequest& request, const Context& parent);

  const TraceOptions options_;
  const TracedMember member_;
  const Clock::duration lower_threshold_ = std::min(options_.slow_request, options_.slow_execution);
  SlowLog slow_log_;
  SpanCounts counts_;
  std::unique_ptr<SpanPipeline> pipeline_;  // Null without a collector.

  std::atomic<bool> capturing_{false};  // Cleared only under `mu_`.
  absl::Mutex mu_;
  std::vector<Span> captured_ ABSL_GUARDED_BY(mu_);
};

}  // namespace cairn::kv::trace
