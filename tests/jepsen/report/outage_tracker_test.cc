#include "jepsen/report/outage_tracker.h"

#include <gtest/gtest.h>

namespace cairn::jepsen::report {
namespace {

constexpr Nanoseconds kMs = 1'000'000;

Fault From(Nanoseconds start, std::optional<Nanoseconds> end) {
  return {.name = "kill",
          .node = 1,
          .start = start * kMs,
          .end = end.has_value() ? std::optional(*end * kMs) : end,
          .detail = ""};
}

// Writes that take a millisecond each, acknowledged at these milliseconds.
void Acknowledge(OutageTracker& tracker, std::initializer_list<Nanoseconds> times) {
  for (const Nanoseconds time : times) tracker.AddAcknowledged((time - 1) * kMs, time * kMs);
}

TEST(OutageTracker, TheNextWriteBeganAfterTheFault) {
  const std::vector<Fault> faults = {From(100, 200)};
  OutageTracker tracker(faults);
  tracker.AddAcknowledged(99 * kMs, 101 * kMs);  // Its response was already in flight.
  tracker.AddAcknowledged(110 * kMs, 350 * kMs);
  tracker.AddAcknowledged(120 * kMs, 340 * kMs);
  EXPECT_EQ(tracker.Outages()[0].next_write, 240 * kMs);
}

TEST(OutageTracker, AWriteAfterALaterFaultIsAfterAnEarlierOneToo) {
  const std::vector<Fault> faults = {From(100, 110), From(200, 210), From(300, 310)};
  OutageTracker tracker(faults);
  Acknowledge(tracker, {50, 250});
  const std::vector<Outage> outages = tracker.Outages();
  EXPECT_EQ(outages[0].next_write, 150 * kMs);
  EXPECT_EQ(outages[1].next_write, 50 * kMs);
  EXPECT_EQ(outages[2].next_write, std::nullopt) << "no write came again";
  EXPECT_EQ(outages[2].longest_gap, std::nullopt);
}

TEST(OutageTracker, TheLongestGapMayComeLaterThanTheFirstWrite) {
  const std::vector<Fault> faults = {From(100, 1000)};
  OutageTracker tracker(faults);
  Acknowledge(tracker, {90, 105, 110, 700, 705, 1100, 1500, 2001, 9000});
  EXPECT_EQ(tracker.Outages()[0].longest_gap, 590 * kMs);
}

TEST(OutageTracker, AGapThatBeganBeforeTheFaultCountsFromTheFault) {
  const std::vector<Fault> faults = {From(100, 200)};
  OutageTracker tracker(faults);
  Acknowledge(tracker, {10, 150, 160, 2000, 2001});
  // 160 to 2000 began within a second of the end; what comes later has nothing to do with the fault.
  EXPECT_EQ(tracker.Outages()[0].longest_gap, 1840 * kMs);

  OutageTracker brief(faults);
  Acknowledge(brief, {10, 150, 160, 170, 1201, 9000});
  EXPECT_EQ(brief.Outages()[0].longest_gap, 1031 * kMs);
}

TEST(OutageTracker, DoesNotDependOnTheOrderOfTheWrites) {
  const std::vector<Fault> faults = {From(100, 200), From(400, std::nullopt)};
  OutageTracker sorted(faults);
  OutageTracker mixed(faults);
  Acknowledge(sorted, {50, 101, 180, 390, 470, 480, 900});
  Acknowledge(mixed, {900, 390, 101, 480, 50, 470, 180});
  for (std::size_t i = 0; i < faults.size(); ++i) {
    EXPECT_EQ(sorted.Outages()[i].next_write, mixed.Outages()[i].next_write);
    EXPECT_EQ(sorted.Outages()[i].longest_gap, mixed.Outages()[i].longest_gap);
  }
  EXPECT_EQ(sorted.Outages()[1].longest_gap, 420 * kMs) << "this one lasted to the end of the run";
}

}  // namespace
}  // namespace cairn::jepsen::report
