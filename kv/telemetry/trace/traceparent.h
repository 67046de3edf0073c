#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::kv::trace {

// Names a span.
struct Context {
  std::uint64_t trace_high = 0;
  std::uint64_t trace_low = 0;
  std::uint64_t span = 0;
  bool sampled = false;

  [[nodiscard]] bool valid() const { return (trace_high != 0 || trace_low != 0) && span != 0; }
  [[nodiscard]] std::string TraceId() const;  // In hexadecimal.
};

// Of a W3C `traceparent` header. Nothing if it is invalid: the request then counts as having none.
std::optional<Context> ParseTraceparent(std::string_view header);

}  // namespace cairn::kv::trace
