#include <mutex>

#include "jepsen/nemesis/faults.h"

namespace cairn::jepsen {

namespace {

// A deque, because runs keep pointers to the entries.
std::deque<NemesisKind>& RegisteredKinds() {
  static auto& kinds = *new std::deque<NemesisKind>;
  return kinds;
}

void Register(std::string_view group, std::initializer_list<NemesisKind> kinds) {
  for (const NemesisKind& kind : kinds) RegisteredKinds().emplace_back(kind).group = group;
}

void RegisterBuiltInKinds() {
  using enum Layer;
  using enum Prerequisite;
  Register("Processes",
           {
               {"kill",
                "SIGKILL to one, several or all",
                kProcess,
                {},
                InjectKill,
                /*in_all=*/true,
                InjectLeaderKill},
               {"pause",
                "SIGSTOP, and SIGCONT later",
                kProcess,
                {},
                InjectPause,
                /*in_all=*/true,
                InjectLeaderPause},
               {"restart", "SIGTERM: graceful shutdown", kProcess, {}, InjectRestart},
               {"power-loss", "SIGKILL, and loss of random unsynced sectors", kProcess, {}, InjectPowerLoss},
               {"transfer", "leadership transfer", kProcess, {kThreeNodes}, InjectTransfer},
           });
  Register(
      "The network",
      {
          {"partition-halves", "a partition into two sides", kNetwork, {kThreeNodes}, InjectPartitionHalves},
          {"partition-leader",
           "the leader is isolated",
           kNetwork,
           {kThreeNodes},
           InjectPartitionLeader,
           /*in_all=*/true,
           InjectPartitionLeader},
          {"partition-one-way",
           "one node cannot receive, or cannot send",
           kNetwork,
           {kThreeNodes},
           InjectPartitionOneWay},
          {"partition-bridge",
           "two sides, and one node that sees both",
           kNetwork,
           {kThreeNodes},
           InjectPartitionBridge},
          {"partition-ring",
           "each node reaches a different majority",
           kNetwork,
           {kFiveNodes},
           InjectPartitionRing},
          {"slow-links", "5 to 300 ms of latency each way", kNetwork, {kThreeNodes}, InjectSlowLinks},
          {"lossy-links", "up to a tenth of the packets lost", kNetwork, {kThreeNodes}, InjectLossyLinks},
          {"narrow-links", "20 to 500 kB/s", kNetwork, {kThreeNodes}, InjectNarrowLinks},
          {"thin-links",
           "5 to 20 Mbit/s at 20 to 80 ms, and a burst of large puts",
           kNetwork,
           {kThreeNodes},
           InjectThinLinks},
          {"reset-links",
           "connections are reset with messages in flight",
           kNetwork,
           {kThreeNodes},
           InjectResetLinks},
      });
  Register(
      "Disks",
      {
          {"slow-sync", "fsync takes up to 200 ms more", kDisk, {}, InjectSlowSync},
          {"stalled-sync", "fsync does not return", kDisk, {}, InjectStalledSync},
          {"failing-sync", "fsync fails", kDisk, {}, InjectFailingSync},
          {"full-disk", "no free space on one disk, several or all", kDisk, {kSmallDisk}, InjectFullDisk},
      });
  Register(
      "Clocks",
      {
          {"clock-jump", "one node's clock jumps ahead by up to an hour", kClock, {kCairn}, InjectClockJump},
          {"clock-drift",
           "one node's clock runs up to three times too fast or slow",
           kClock,
           {kCairn},
           InjectClockDrift},
      });
  Register("Damaged and lost data, and replaced members",
           {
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
               {"lost-disk",
                "a disk is wiped, and the member replaced",
                kMembers,
                {kThreeNodes, kMemberCommands},
                InjectLostDisk},
               {"churn",
                "a member is removed, and added anew",
                kMembers,
                {kThreeNodes, kMemberCommands},
                InjectChurn},
           });
  Register(
      "Crashes at a critical moment",
      {
          {"aimed-vote", "kill, power loss or pause as a node votes", kProcess, {kThreeNodes}, MakeAimedVote},
          {"aimed-leader", "the same as a node becomes leader", kProcess, {kThreeNodes}, MakeAimedLeader},
          {"aimed-snapshot",
           "the same during a snapshot install",
           kProcess,
           {kThreeNodes, kCairn},
           MakeAimedSnapshot},
          {"aimed-flush", "the same during a flush of the store", kProcess, {kCairn}, MakeAimedFlush},
      });
  Register("Situations that require a certain reaction",
           {
               {"stalled-majority",
                "fsync hangs on a majority: no commit or election may succeed",
                kExclusive,
                {kThreeNodes, kCairn},
                InjectStalledMajority},
               {"deposed-leader",
                "an isolated leader must step down; it returns with a conflicting log",
                kExclusive,
                {kThreeNodes},
                InjectDeposedLeader},
               {"stale-leader",
                "an isolated leader has a slow clock; no read may be stale",
                kExclusive,
                {kThreeNodes, kCairn},
                InjectStaleLeader},
               {"alarm", "NOSPACE is raised, and must survive a restart", kExclusive, {kCairn}, InjectAlarm},
               {"upgrade",
                "a rolling upgrade to --upgrade-to, and back",
                kExclusive,
                {kThreeNodes, kSecondServer},
                InjectUpgrade},
           });
  Register("Disasters, each with its recovery",
           {
               {"disaster-crash",
                "all crash, and for a while only a minority returns",
                kExclusive,
                {kThreeNodes, kCairn, kCairnctl},
                InjectTotalCrash},
               {"disaster-quorum",
                "the same, but the majority never returns",
                kNewCluster,
                {kThreeNodes, kCairn, kCairnctl, kNoArchive, kMemberCommands},
                MakeLostQuorum},
               {"disaster-disks",
                "a majority restarts on empty disks, and must refuse to serve",
                kNewCluster,
                {kThreeNodes, kCairn, kCairnctl, kNoArchive, kMemberCommands},
                MakeLostDisks},
               {"disaster-split",
                "the same while the rest is unreachable; the two histories must not mix",
                kNewCluster,
                {kThreeNodes, kCairn, kCairnctl, kNoArchive, kMemberCommands},
                MakeSplitHistory},
               {"disaster-old-copy",
                "a volume returns as an older copy of itself",
                kOldData,
                {kThreeNodes, kCairn, kMemberCommands},
                MakeOldVolume},
               {"disaster-old-copies",
                "the same for a majority, which must follow the rest",
                kOldData,
                {kThreeNodes, kCairn, kNoArchive},
                InjectOldMajority},
           });
  Register("Backups", {
                          {"snapshot",
                           "a snapshot is saved amid the other faults, and restored later",
                           kSnapshot,
                           {kCairn, kCairnctl},
                           InjectTakeSnapshot},
                          {"archive-outage",
                           "the archive's destination fails or is absent",
                           kDestination,
                           {kArchive},
                           InjectArchiveOutage},
                          {"archive-flapping",
                           "it fails in the middle of operations",
                           kDestination,
                           {kArchive},
                           InjectArchiveFlapping},
                      });
  Register("Slow members (in `all` only with --self-managed)",
           {
               {"degraded-cpu",
                "one member is starved of CPU, and must not lead",
                kExclusive,
                {kThreeNodes, kCairn},
                InjectStarvedMember,
                /*in_all=*/false},
               {"degraded-evenly",
                "all are starved alike, and none may report itself",
                kExclusive,
                {kThreeNodes, kCairn},
                InjectStarvedCluster,
                /*in_all=*/false},
               {"degraded-disk",
                "fsync hangs until the member rejects requests",
                kExclusive,
                {kThreeNodes, kCairn},
                InjectHungDisk,
                /*in_all=*/false},
               {"degraded-store",
                "fsync hangs for one member's store, but not for its log",
                kExclusive,
                {kThreeNodes, kCairn},
                InjectHungStore,
                /*in_all=*/false},

               {"lasting-syncs",
                "fsync takes up to 2 s and the leader is killed; progress without healing",
                kExclusive,
                {kThreeNodes},
                MakeLastingSyncs,
                /*in_all=*/false},
               {"lasting-backlog",
                "a follower lags by seconds on a thin line; progress without healing",
                kExclusive,
                {kThreeNodes},
                MakeLastingBacklog,
                /*in_all=*/false},
               {"lasting-mix",
                "random slow disks, lines and a backlog; progress without healing",
                kExclusive,
                {kThreeNodes},
                MakeLastingMix,
                /*in_all=*/false},
               {"unlogged-renewal",
                "a renewal reaches no disk before all nodes are killed; then leaders keep changing",
                kExclusive,
                {kThreeNodes},
                InjectUnloggedRenewal,
                /*in_all=*/false},
           });
}

}  // namespace

const std::deque<NemesisKind>& NemesisKinds() {
  static std::once_flag once;
  std::call_once(once, RegisterBuiltInKinds);
  return RegisteredKinds();
}

void AddNemesisGroup(std::string_view group, std::initializer_list<NemesisKind> kinds) {
  NemesisKinds();
  Register(group, kinds);
}

}  // namespace cairn::jepsen
