#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <cstdio>
#include <string>

#include "tests/sim/sim_clock.h"

namespace cairn::sim {

// Trace event types and their arguments. The values are hashed: append new ones at the end.
enum class TraceEvent : std::uint8_t {
  kStart,        // a member
  kStop,         // a member
  kFailure,      // a member with a fatal error
  kMessage,      // from, to, kind
  kLead,         // a member, term
  kApply,        // a member, index, entry
  kInstall,      // a member, index
  kRequest,      // a client, kind, a member
  kResponse,     // a client, revision, status code
  kWatchEvents,  // a watcher, revision, events
  kFault,        // its number, kind, begin or end
  kMembership,   // requested change, member
  kHealed,       // round
  kPlan,         // a self-managed leader, kind of step, member
  kJoin,         // a host, member
};

// Hashes all events, to check determinism, and keeps the latest for failure reports.
class Trace {
 public:
  void Add(SimClock::Micros time, TraceEvent what, std::uint64_t a, std::uint64_t b = 0, std::uint64_t c = 0);

  [[nodiscard]] std::uint64_t hash() const { return hash_; }
  [[nodiscard]] std::uint64_t count() const { return count_; }
  // Formats the latest events, except peer messages, one per line.
  [[nodiscard]] std::string Last(std::size_t lines) const;
  // Logs all later events to `file`, which outlives this.
  void WriteTo(std::FILE* file) { file_ = file; }

 private:
  struct Record {
    SimClock::Micros time;
    TraceEvent what;
    std::uint64_t a, b, c;
  };

  static std::string Line(const Record& record);

  std::FILE* file_ = nullptr;
  std::uint64_t hash_ = 0;
  std::uint64_t count_ = 0;
  std::uint64_t kept_ = 0;
  std::array<Record, 1024> last_{};  // A ring: number n is at n % size.
};

}  // namespace cairn::sim
