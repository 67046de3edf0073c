#include "kv/telemetry/trace/span.h"

#include <fmt/format.h>

#include <algorithm>
#include <charconv>
#include <random>

#include "raft/base/rng.h"

namespace cairn::kv::trace {

std::string Context::TraceId() const { return fmt::format("{:016x}{:016x}", trace_high, trace_low); }

std::optional<Context> ParseTraceparent(std::string_view header) {
  constexpr std::string_view kLayout = "vv-hhhhhhhhhhhhhhhhllllllllllllllll-ssssssssssssssss-ff";
  if (header.size() < kLayout.size() || header.starts_with("ff")) return std::nullopt;
  // Later versions may append fields.
  if (header.size() > kLayout.size() && (header.starts_with("00") || header[kLayout.size()] != '-'))
    return std::nullopt;
  for (std::size_t i = 0; i < kLayout.size(); ++i) {
    const char c = header[i];
    const bool digit = (c >= '0' && c <= '9') || (c >= 'a' && c <= 'f');
    if (kLayout[i] == '-' ? c != '-' : !digit) return std::nullopt;
  }
  const auto field = [&](char name) {
    std::uint64_t value = 0;
    std::from_chars(header.data() + kLayout.find(name), header.data() + kLayout.rfind(name) + 1, value, 16);
    return value;
  };
  const Context context{.trace_high = field('h'),
                        .trace_low = field('l'),
                        .span = field('s'),
                        .sampled = (field('f') & 1) != 0};
  if (!context.valid()) return std::nullopt;
  return context;
}

namespace {

Span ChildOf(const Context& parent, std::string_view name, Time start, Time end) {
  Span span{.context = parent, .parent = parent.span, .name = name, .start = start, .end = end};
  span.context.span = RandomId();
  return span;
}

// Adds a child of the first span, if both times are known.
void AddStage(std::vector<Span>& spans, std::string_view name, std::optional<Time> start,
              std::optional<Time> end) {
  if (start && end && *start <= *end) spans.push_back(ChildOf(spans.front().context, name, *start, *end));
}

}  // namespace

std::string Span::FullName() const {
  return service.empty() ? std::string(name) : fmt::format("{}/{}", service, name);
}

std::uint64_t RandomId() {
  thread_local Rng rng(std::uint64_t{std::random_device()()} << 32 | std::random_device()());
  return std::max<std::uint64_t>(rng.Next(), 1);
}

std::vector<Span> RequestSpans(const TracedRequest& request, const Context& parent,
                               const raft::EntryTimeline& timeline, bool is_leader) {
  const RequestMilestones& progress = request.progress;
  std::vector<Span> spans = {ChildOf(parent, request.method, request.began, request.ended)};
  spans.front().service = request.service;
  spans.front().code = request.code;
  spans.front().index = progress.index;
  AddStage(spans, "read_index", request.began, progress.confirmed);
  AddStage(spans, "queue", progress.confirmed.value_or(request.began), progress.resumed);
  const Time resumed = progress.resumed.value_or(request.began);
  if (progress.index) {
    AddStage(spans, is_leader ? "queue" : "forward", progress.submitted.value_or(resumed),
             timeline.Find(raft::EntryTimeline::kAppended, *progress.index));
  } else if (request.reads_keys && !progress.proposed && request.code == absl::StatusCode::kOk) {
    AddStage(spans, "read", resumed, request.ended);
  }
  return spans;
}

std::vector<Span> EntrySpans(const TracedEntry& entry, const raft::EntryTimeline& timeline, bool is_leader) {
  using raft::EntryTimeline;
  const auto at = [&](EntryTimeline::Stage stage) { return timeline.Find(stage, entry.index); };
  const std::optional<Time> appended = at(EntryTimeline::kAppended);
  if (!appended) return {};
  std::vector<Span> spans = {ChildOf(entry.request, "replicate", *appended, *appended)};
  AddStage(spans, "append", appended, at(EntryTimeline::kSyncing));
  AddStage(spans, "fsync", at(EntryTimeline::kSyncing), at(EntryTimeline::kSynced));
  AddStage(spans, "commit", appended, at(EntryTimeline::kCommitted));
  AddStage(spans, "apply", at(EntryTimeline::kApplying), at(EntryTimeline::kApplied));
  spans.front().end = std::ranges::max(spans, {}, &Span::end).end;
  spans.front().index = entry.index;
  spans.front().role = is_leader ? "leader" : "follower";
  return spans;
}

std::string TraceEventJson(std::span<const Span> spans) {
  std::string json = R"({"traceEvents":[)";
  const auto add = [&json](const Span& span, char phase, Time time) {
    json += fmt::format(
        R"({{"name":"{}","cat":"cairn","ph":"{}","id":"0x{:x}","pid":1,"tid":1,"ts":{:.3f},"args":{{"trace_id":"{}"}}}},)",
        span.FullName(), phase, span.context.span,
        std::chrono::duration<double, std::micro>(time.time_since_epoch()).count(), span.context.TraceId());
  };
  // Asynchronous events, since spans overlap without nesting.
  for (const Span& span : spans) {
    add(span, 'b', span.start);
    add(span, 'e', span.end);
  }
  if (!spans.empty()) json.pop_back();
  return json + "]}\n";
}

}  // namespace cairn::kv::trace
