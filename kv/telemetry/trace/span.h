#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/telemetry/trace/request.h"

namespace cairn::kv::trace {

// A W3C trace context, which identifies a span.
struct Context {
  std::uint64_t trace_high = 0;
  std::uint64_t trace_low = 0;
  std::uint64_t span = 0;
  bool sampled = false;

  [[nodiscard]] bool valid() const { return (trace_high != 0 || trace_low != 0) && span != 0; }
  [[nodiscard]] std::string TraceId() const;  // In hexadecimal.
};

// Parses a W3C `traceparent` header. Returns nullopt if it is invalid, which counts as absent.
std::optional<Context> ParseTraceparent(std::string_view header);

// A trace span. All its strings are static, so it holds no client data.
struct Span {
  Context context = {};
  std::uint64_t parent = 0;  // 0 for a root, as in OTLP.
  std::string_view name = {};
  Time start = {};
  Time end = {};
  std::string_view service = {};  // Only the span of an RPC has this and `code`.
  absl::StatusCode code = absl::StatusCode::kOk;
  std::optional<raft::Index> index = {};
  std::string_view role = {};

  [[nodiscard]] std::string FullName() const;
};

// The log entry of a traced request.
struct TracedEntry {
  Context request;
  raft::Index index;
};

std::uint64_t RandomId();  // Never 0. Thread-safe.

// The span of the RPC first, then those of its stages outside the log.
std::vector<Span> RequestSpans(const TracedRequest& request, const Context& parent,
                               const raft::EntryTimeline& timeline, bool is_leader);

// This member's work on an entry, as far as the timeline has it.
std::vector<Span> EntrySpans(const TracedEntry& entry, const raft::EntryTimeline& timeline, bool is_leader);

// Encodes spans in Chrome's trace event format.
std::string TraceEventJson(std::span<const Span> spans);

}  // namespace cairn::kv::trace
