#include "kv/telemetry/trace/tracer.h"

#include <absl/time/clock.h>
#include <fmt/format.h>

#include <utility>

#include "kv/model/text.h"
#include "kv/telemetry/trace/span_pipeline.h"
#include "raft/base/status.h"

namespace cairn::kv::trace {
namespace {

Context NewTrace() { return {.trace_high = RandomId(), .trace_low = RandomId(), .sampled = true}; }

SlowLog::Record DescribeSlow(const TracedRequest& request, const Breakdown& parts) {
  const auto micros = [](Clock::duration duration) { return duration / std::chrono::microseconds(1); };
  SlowLog::Record record;
  record.set_method(fmt::format("{}/{}", request.service, request.method));
  record.set_start_unix_micros(absl::ToUnixMicros(absl::Now()) - micros(Clock::now() - request.began));
  record.set_total_micros(micros(request.ended - request.began));
  record.set_queue_micros(micros(parts.queue));
  record.set_fsync_micros(micros(parts.fsync));
  record.set_quorum_micros(micros(parts.quorum));
  record.set_apply_micros(micros(parts.apply));
  record.set_read_micros(micros(parts.read));
  record.set_other_micros(micros(parts.other));
  record.set_code(absl::StatusCodeToString(request.code));
  record.set_request_bytes(request.request_bytes);
  record.set_response_bytes(request.response_bytes);
  record.set_key(std::string(request.key));
  record.set_user(std::string(request.user));
  return record;
}

}  // namespace

Tracer::Tracer(TraceOptions options, TracedMember member)
    : options_(std::move(options)), member_(std::move(member)) {
  if (!options_.collector.empty()) pipeline_ = std::make_unique<SpanPipeline>(options_, member_, counts_);
}

Tracer::~Tracer() = default;

void Tracer::Record(const TracedRequest& request, absl::FunctionRef<std::string()> client_address) {
  const raft::EntryTimeline& timeline = member_.replica.timeline;
  std::optional<Context> parent = ParseTraceparent(request.traceparent);
  if (pipeline_ != nullptr) {
    // As in etcd, the client's decision wins over the sampling rate.
    if (!parent && RandomId() % kSampleAll < options_.samples_per_million) parent = NewTrace();
    if (parent && parent->sampled)
      pipeline_->AddRequest(RequestSpans(request, *parent, timeline, member_.is_leader()));
  }
  if (capturing_.load(std::memory_order_relaxed)) AddToCapture(request, parent.value_or(NewTrace()));

  const Clock::duration duration = request.ended - request.began;
  if (duration < lower_threshold_ || !request.may_be_slow) return;
  const Breakdown parts = BreakdownOf(request, timeline);
  if (duration < options_.slow_request && parts.execution < options_.slow_execution) return;
  slow_log_.Add(request.ended, duration, [&] {
    SlowLog::Record record = DescribeSlow(request, parts);
    record.set_client(EscapeUnprintable(client_address()));
    if (parent) record.set_trace_id(parent->TraceId());
    return record;
  });
}

absl::Status Tracer::OnTraceEntries(std::string_view message) {
  if (pipeline_ == nullptr) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const auto entries, PeerNotifier::Decode(message, member_.cluster));
  pipeline_->AddFromPeer(entries);
  return absl::OkStatus();
}

void Tracer::AddToCapture(const TracedRequest& request, const Context& parent) {
  const std::vector<Span> spans =
      RequestSpans(request, parent, member_.replica.timeline, member_.is_leader());
  const absl::MutexLock lock(&mu_);
  if (!capturing_) return;
  captured_.insert(captured_.end(), spans.begin(), spans.end());
  if (captured_.size() >= kMaxCapturedSpans) capturing_ = false;
}

std::vector<Span> Tracer::Capture(absl::FunctionRef<bool()> wait) {
  std::vector<Span> all;
  capturing_ = true;
  for (bool more = true; more;) {
    more = wait() && all.size() < kMaxCapturedSpans;
    std::vector<Span> spans;
    {
      const absl::MutexLock lock(&mu_);
      if (!more) capturing_ = false;
      spans.swap(captured_);
    }
    for (const Span& span : spans) {
      if (all.size() >= kMaxCapturedSpans) break;
      all.push_back(span);
      if (!span.index) continue;
      const std::vector<Span> stages = EntrySpans({.request = span.context, .index = *span.index},
                                                  member_.replica.timeline, member_.is_leader());
      all.insert(all.end(), stages.begin(), stages.end());
    }
  }
  return all;
}

}  // namespace cairn::kv::trace
