#include "kv/telemetry/trace/traceparent.h"

#include <fmt/format.h>

#include <charconv>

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

}  // namespace cairn::kv::trace
