#include "jepsen/checker/linearizability/register_events.h"

#include <absl/container/flat_hash_map.h>

#include <algorithm>
#include <tuple>

namespace cairn::jepsen {
namespace {

using Kind = RegisterEvent::Kind;

constexpr Nanoseconds kNeverCompletes = KeyOperation::kNever;
constexpr Nanoseconds kNotNeeded = -1;

// The latest time at which a call may need each value.
class Demand {
 public:
  explicit Demand(const std::vector<RegisterCall>& calls) {
    for (const RegisterCall& call : calls) {
      if (call.end != kNeverCompletes || call.required) Need(call.step, call.end);
    }
    // An optional CAS needs its expected value only as long as its result is needed.
    for (bool changed = true; changed;) {
      changed = false;
      for (const RegisterCall& call : calls) {
        if (call.end == kNeverCompletes && !call.required && !call.step.observes() && !call.step.blind()) {
          changed = Need(call.step, Until(call.step.value)) || changed;
        }
      }
    }
  }

  Nanoseconds Until(TextId value) const {
    const auto needed = until_.find(value);
    return needed == until_.end() ? others_ : std::max(others_, needed->second);
  }

 private:
  // Returns true if the demand was extended.
  bool Need(const RegisterStep& step, Nanoseconds end) {
    if (step.guard == RegisterStep::Guard::kNone) return false;
    // Any write may satisfy a kDiffers guard.
    Nanoseconds& until = step.guard == RegisterStep::Guard::kDiffers
                             ? others_
                             : until_.try_emplace(step.expected, kNotNeeded).first->second;
    if (end <= until) return false;
    until = end;
    return true;
  }

  absl::flat_hash_map<TextId, Nanoseconds> until_;
  Nanoseconds others_ = kNotNeeded;
};

struct Moment {
  Nanoseconds time = 0;
  Kind kind = Kind::kInvoke;
  std::uint32_t call = 0;

  auto operator<=>(const Moment&) const = default;
};

}  // namespace

std::vector<RegisterEvent> EventsOf(const std::vector<RegisterCall>& calls) {
  const Demand demand(calls);
  std::vector<Moment> moments;
  moments.reserve(calls.size() * 2);
  for (std::uint32_t i = 0; i < calls.size(); ++i) {
    const RegisterCall& call = calls[i];
    Moment end{.time = call.end, .kind = Kind::kComplete, .call = i};
    if (call.end == kNeverCompletes && !call.required) {
      end = {.time = call.step.observes() ? kNotNeeded : demand.Until(call.step.value),
             .kind = Kind::kExpire,
             .call = i};
      if (end.time < call.start) continue;
    }
    moments.push_back({.time = call.start, .kind = Kind::kInvoke, .call = i});
    if (end.time != kNeverCompletes) moments.push_back(end);
  }
  std::sort(moments.begin(), moments.end());

  std::vector<RegisterEvent> events(moments.size());
  std::vector<std::uint32_t> begun(calls.size());
  for (std::uint32_t now = 0; now < moments.size(); ++now) {
    const Moment& moment = moments[now];
    events[now] = {.kind = moment.kind, .call = moment.call, .ends = ~std::uint32_t{0}};
    if (moment.kind == Kind::kInvoke) {
      begun[moment.call] = now;
    } else {
      events[now].begun = begun[moment.call];
      // An expiring call keeps the maximum, so that it is used last.
      if (moment.kind == Kind::kComplete) events[begun[moment.call]].ends = now;
    }
  }
  return events;
}

std::size_t MaxPending(const std::vector<RegisterEvent>& events) {
  std::size_t pending = 0;
  std::size_t most = 0;
  for (const RegisterEvent& event : events) {
    if (event.kind == Kind::kInvoke) {
      most = std::max(most, ++pending);
    } else {
      --pending;
    }
  }
  return most;
}

}  // namespace cairn::jepsen
