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
       "bits change in the files of a stopped node",
       kAlone,
       {kThreeNodes, kCairn},
       MakeBitFlips},
      {"lost-disk", "a disk is wiped, and the member replaced", kAlone, {kThreeNodes}, MakeLostDisk},
      {"churn", "a member is removed, and added anew", kAlone, {kThreeNodes}, MakeChurn},
  };
  return kinds;
}

}  // namespace cairn::jepsen
