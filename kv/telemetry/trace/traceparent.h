#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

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

}  // namespace cairn::kv::trace
