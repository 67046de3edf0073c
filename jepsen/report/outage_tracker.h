#pragma once

#include <optional>
#include <span>
#include <vector>

#include "jepsen/history/operation.h"
#include "jepsen/report/run_folder.h"
#include "jepsen/report/time_slices.h"

namespace cairn::jepsen::report {

// How long writes were unavailable after a fault; nullopt if they never resumed.
struct Outage {
  // From the fault's start to the first acknowledgement of a write that began after it. Writes already in
  // flight do not prove availability.
  std::optional<Nanoseconds> next_write;
  // The longest time without an acknowledgement, from the fault's start until a second after its end, because
  // healing can also cause an outage.
  std::optional<Nanoseconds> longest_gap;
};

// Computes each fault's outage from acknowledged writes, given in any order.
class OutageTracker {
 public:
  // The faults are sorted by start and outlive this.
  explicit OutageTracker(std::span<const Fault> faults);

  void AddAcknowledged(Nanoseconds start, Nanoseconds end);

  // One for each fault.
  std::vector<Outage> Outages() const;

 private:
  // The first and last acknowledgement of a slice. Gaps between slices are exact, those within one are not
  // seen: they are shorter than a slice, which is a millisecond wide in the first 17 minutes of a run.
  struct AckSpan {
    Nanoseconds first = 0;
    Nanoseconds last = -1;  // Less than `first` if the slice is empty.
    void Merge(const AckSpan& other);
  };

  std::optional<Nanoseconds> LongestGap(Nanoseconds from, Nanoseconds to) const;

  std::span<const Fault> faults_;
  // By fault: the earliest acknowledgement of a write that began after this fault did, and before the next.
  std::vector<std::optional<Nanoseconds>> first_after_;
  TimeSlices<AckSpan> ack_spans_;
};

}  // namespace cairn::jepsen::report
