#include "tests/sim/trace.h"

#include <fmt/format.h>

#include <algorithm>

#include "tests/sim/fault_schedule.h"

namespace cairn::sim {
namespace {

// SplitMix64's: cheap, and every bit counts.
std::uint64_t Mix(std::uint64_t hash, std::uint64_t value) {
  hash = (hash ^ value) * 0xbf58476d1ce4e5b9;
  return hash ^ (hash >> 29);
}

std::string ToText(TraceEvent what, std::uint64_t a, std::uint64_t b, std::uint64_t c) {
  switch (what) {
    case TraceEvent::kStart:
      return fmt::format("member {} starts", a);
    case TraceEvent::kStop:
      return fmt::format("member {} stops", a);
    case TraceEvent::kFailure:
      return fmt::format("member {} cannot go on (code {})", a, b);
    case TraceEvent::kMessage:
      return fmt::format("{} -> {}: message of kind {}", a, b, c);
    case TraceEvent::kLead:
      return fmt::format("member {} leads in term {}", a, b);
    case TraceEvent::kApply:
      return fmt::format("member {} applies {} (content {:016x})", a, b, c);
    case TraceEvent::kInstall:
      return fmt::format("member {} installs a snapshot at {}", a, b);
    case TraceEvent::kRequest:
      return fmt::format("client {} asks member {}: {}", a, c, b);
    case TraceEvent::kResponse:
      return fmt::format("client {} is answered: revision {}, status {}", a, b, c);
    case TraceEvent::kWatchEvents:
      return fmt::format("watcher {} hears {} events up to revision {}", a, c, b);
    case TraceEvent::kFault:
      return fmt::format("fault {} {}: {}", a, c == 0 ? "begins" : "ends",
                         NameOf(static_cast<Fault::Kind>(b)));
    case TraceEvent::kMembership:
      return fmt::format("operator: {} member {}", b == 0 ? "adds" : b == 1 ? "removes" : "wipes", a);
    case TraceEvent::kHealed:
      return fmt::format("calm {} is over, all is well", a);
    case TraceEvent::kPlan:
      return fmt::format("member {} plans to {} member {}", a,
                         b == 0   ? "promote"
                         : b == 1 ? "admit"
                                  : "remove",
                         c);
    case TraceEvent::kJoin:
      return fmt::format("host {} becomes member {}", a, b);
  }
  return {};
}

}  // namespace

void Trace::Add(SimClock::Micros time, TraceEvent what, std::uint64_t a, std::uint64_t b, std::uint64_t c) {
  hash_ = Mix(Mix(Mix(Mix(hash_, time), static_cast<std::uint64_t>(what)), a), b ^ (c << 32 | c >> 32));
  ++count_;
  const Record record{.time = time, .what = what, .a = a, .b = b, .c = c};
  if (file_ != nullptr) std::fputs(Line(record).c_str(), file_);
  if (what == TraceEvent::kMessage) return;  // There are too many to say anything.
  last_[kept_++ % last_.size()] = record;
}

std::string Trace::Line(const Record& record) {
  return fmt::format("  {:>12.6f}  {}\n", static_cast<double>(record.time) / 1e6,
                     ToText(record.what, record.a, record.b, record.c));
}

std::string Trace::Last(std::size_t lines) const {
  std::string text;
  const std::uint64_t count = std::min<std::uint64_t>({lines, kept_, last_.size()});
  for (std::uint64_t i = kept_ - count; i < kept_; ++i) text += Line(last_[i % last_.size()]);
  return text;
}

}  // namespace cairn::sim
