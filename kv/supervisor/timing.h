#pragma once

#include <algorithm>
#include <chrono>

namespace cairn::kv::supervisor {

using Time = std::chrono::steady_clock::time_point;

// Every duration of the supervisor and its drivers. Those that cover a round trip or a disk write follow the
// election timeout, which operators raise for slow links and disks. The others cover restarts and people,
// and are fixed.
struct Timing {
  using Duration = std::chrono::milliseconds;

  // --- Calls and steps ---

  static constexpr Duration kPoll{50};        // Between two looks at what holds an election or a change.
  static constexpr Duration kTick{250};       // Between two samples, and so at most between two steps.
  static constexpr Duration kProbe{500};      // Between the calls that look for a waiting process.
  static constexpr Duration kRound{1000};     // Between rounds of calls to all peers, and the wait for one.
  static constexpr Duration kCall{3000};      // A call's timeout.
  static constexpr Duration kCurrent{3000};   // How long a response or a call says what is now.
  static constexpr Duration kRefresh{5000};   // Between calls that nothing waits for.
  static constexpr Duration kGrace{5000};     // What ends sooner was a routine start, and is not reported.
  static constexpr Duration kRecord{60'000};  // Between records of what peers have acknowledged.
  static constexpr Duration kRepeatWarning{60'000};  // Between two warnings of the same wait.
  static constexpr Duration kDiskFacts{2000};        // Between readings of the join secret and of sizes.
  static constexpr Duration kRetry{500};             // Before a leader tries a change again.

  // --- Copies and lost data ---

  static constexpr Duration kLossReportGap{500};      // Closer reports of this member's loss count as one.
  static constexpr Duration kLossAnnouncement{3000};  // How long it calls back a leader that reports one.
  static constexpr Duration kStuck{3000};             // Until a member that lacks entries warns.
  static constexpr Duration kOverlap{500};         // Two processes that are seen for longer run side by side.
  static constexpr Duration kEntryForClaim{1000};  // Between the entries that make a waiting copy older.
  // Until a rejected process sends its clients away. It must do so before it would serve local reads.
  static constexpr Duration kRejectedServing{2750};
  static constexpr Duration kSplitMemory{30'000};

  // --- Founding and joining ---

  static constexpr Duration kFoundingWait{3000};  // For a member with data.
  static constexpr Duration kMountWait{120'000};  // systemd waits 90 s for a device.
  static constexpr Duration kChange{7000};        // The timeout of a change of the membership.
  // How long a member must be silent before another takes its place: at its own address, where it can no
  // longer listen, and at another one.
  static constexpr Duration kSilenceAtSameUrl{1000};
  static constexpr Duration kSilenceAtOtherUrl{10'000};
  static constexpr Duration kLearnerSilence{60'000};  // Until a learner loses its place.
  static constexpr Duration kGrowthPause{60'000};  // After a shrink, for those that have left to be stopped.
  static constexpr Duration kLeaderPause{1000};    // After a longer one, a leader forgets who was silent.
  static constexpr Duration kFirstJoinDelay{2000};
  static constexpr Duration kMaxJoinDelay{600'000};
  static constexpr Duration kBackoffMemory{3'600'000};  // A delay doubles if its cause recurs sooner.

  // --- Health ---

  static constexpr Duration kCpuWindow{1000};
  static constexpr Duration kHealthReports{1500};  // The wait for the peers' reports.
  static constexpr Duration kStall{2500};
  static constexpr Duration kFlushStall{60'000};  // While the flush blocks no write.
  static constexpr Duration kStarvedDelay{5};     // By which a starved member's threads run late.
  static constexpr Duration kRecovery{5000};      // Without a symptom, until a member is no longer degraded.
  static constexpr Duration kStable{
      10'000};  // Until a member may lead by its priority, and its stalls are forgotten.
  // Starvation that follows another leader's within the first time has moved with the leadership. It then
  // counts as any leader's load until it has been absent for the second.
  static constexpr Duration kStarvationMoves{7000};
  static constexpr Duration kOverloadMemory{60'000};

  static_assert(kCurrent >= kCall, "the slowest response must still count");
  static_assert(kFoundingWait >= 4 * kProbe, "a founder must be reached even if some probes fail");

  // The pause before a process that has waited for so long asks again.
  static constexpr Duration RetryPause(Time::duration waited) { return waited < kGrace ? kTick : kRound; }

  // How long a new process waits while this member looks for another one with its identity.
  [[nodiscard]] Duration twin_search() const { return std::min(election, kRound); }
  // How long a process that runs takes at most to show that, by a response to a ping or by a call.
  [[nodiscard]] Duration presence() const { return 2 * std::max(election, kRound); }
  [[nodiscard]] Duration log_stall() const { return std::max(kStall, 8 * election); }
  // A leadership transfer that fails holds writes for an election timeout.
  [[nodiscard]] Duration transfer_pause() const { return std::max(kRound, 3 * election); }

  Duration election{300};
};

}  // namespace cairn::kv::supervisor
