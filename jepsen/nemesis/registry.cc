#include "jepsen/nemesis/faults.h"

namespace cairn::jepsen {

const std::vector<NemesisKind>& NemesisKinds() {
  using enum Layer;
  using enum Need;
  static const auto& kinds = *new std::vector<NemesisKind>{
      {"kill", "SIGKILL to one, several or all", kProcess, {}, MakeKill},
      {"pause", "SIGSTOP, and SIGCONT later", kProcess, {}, MakePause},
      {"restart", "SIGTERM: graceful shutdown", kProcess, {}, MakeRestart},
      {"power-loss", "SIGKILL, and loss of random unsynced sectors", kProcess, {}, MakePowerLoss},

      {"partition-halves", "a partition into two sides", kNetwork, {kThreeNodes}, MakePartitionHalves},
      {"partition-leader", "the leader is isolated", kNetwork, {kThreeNodes}, MakePartitionLeader},
      {"partition-one-way",
       "one node cannot receive, or cannot send",
       kNetwork,
       {kThreeNodes},
       MakePartitionOneWay},
      {"partition-bridge",
       "two sides, and one node that sees both",
       kNetwork,
       {kThreeNodes},
       MakePartitionBridge},
      {"partition-ring", "each node reaches a different majority", kNetwork, {kFiveNodes}, MakePartitionRing},
      {"slow-links", "5 to 300 ms of latency each way", kNetwork, {kThreeNodes, kProxies}, MakeSlowLinks},
      {"lossy-links", "up to a tenth of the packets lost", kNetwork, {kThreeNodes, kProxies}, MakeLossyLinks},
      {"narrow-links", "20 to 500 kB/s", kNetwork, {kThreeNodes, kProxies}, MakeNarrowLinks},
      {"reset-links",
       "connections are reset with messages in flight",
       kNetwork,
       {kThreeNodes, kProxies},
       MakeResetLinks},

      {"slow-sync", "fsync takes up to 200 ms more", kDisk, {}, MakeSlowSync},
      {"stalled-sync", "fsync does not return", kDisk, {}, MakeStalledSync},
      {"failing-sync", "fsync fails", kDisk, {}, MakeFailingSync},
      {"full-disk", "no free space on one disk, several or all", kDisk, {kSmallDisk}, MakeFullDisk},

      {"clock-jump", "one node's clock jumps ahead by up to an hour", kClock, {kCairn}, MakeClockJump},
      {"clock-drift",
       "one node's clock runs up to three times too fast or slow",
       kClock,
       {kCairn},
       MakeClockDrift},

      {"transfer", "leadership transfer", kProcess, {kThreeNodes}, MakeTransfer},
      {"bit-flips",
       "bits change in a log segment or table",
       kDamage,
       {kThreeNodes, kCairn},
       [] { return MakeDiskDamage(DamageKind::kBitFlips); }},
      {"zeroed-block",
       "4 KiB of a log segment or table are zeroed",
       kDamage,
       {kThreeNodes, kCairn},
       [] { return MakeDiskDamage(DamageKind::kZeroedBlock); }},
      {"truncated-file",
       "a log segment or table is truncated",
       kDamage,
       {kThreeNodes, kCairn},
       [] { return MakeDiskDamage(DamageKind::kTruncatedFile); }},
      {"missing-file",
       "a log segment or table is deleted",
       kDamage,
       {kThreeNodes, kCairn},
       [] { return MakeDiskDamage(DamageKind::kMissingFile); }},
      {"lost-disk", "a disk is wiped, and the member replaced", kMembers, {kThreeNodes}, MakeLostDisk},
      {"churn", "a member is removed, and added anew", kMembers, {kThreeNodes}, MakeChurn},

      {"aimed-vote", "kill, power loss or pause as a node votes", kProcess, {kThreeNodes}, MakeAimedVote},
      {"aimed-leader", "the same as a node becomes leader", kProcess, {kThreeNodes}, MakeAimedLeader},
      {"aimed-snapshot",
       "the same during a snapshot install",
       kProcess,
       {kThreeNodes, kCairn},
       MakeAimedSnapshot},
      {"aimed-flush", "the same during a flush of the store", kProcess, {kCairn}, MakeAimedFlush},

      {"stalled-majority",
       "fsync hangs on a majority: no commit or election may succeed",
       kAlone,
       {kThreeNodes, kCairn},
       MakeStalledMajority},
      {"deposed-leader",
       "an isolated leader must step down; it returns with a conflicting log",
       kAlone,
       {kThreeNodes, kProxies},
       MakeDeposedLeader},
      {"alarm", "NOSPACE is raised, and must survive a restart", kAlone, {kCairn}, MakeAlarm},
  };
  return kinds;
}

}  // namespace cairn::jepsen
