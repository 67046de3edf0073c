#pragma once

#include "jepsen/cluster/damage.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// All nemeses, each as a FaultFunction or a NemesisFactory. registry.cc has their names and descriptions.
absl::StatusOr<FaultRecord> InjectKill(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectPause(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectLeaderKill(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectLeaderPause(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectRestart(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectUpgrade(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectPartitionHalves(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectPartitionLeader(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectPartitionOneWay(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectPartitionBridge(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectPartitionRing(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectSlowLinks(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectLossyLinks(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectNarrowLinks(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectThinLinks(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectResetLinks(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectSlowSync(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectStalledSync(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectFailingSync(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectFullDisk(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectPowerLoss(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectClockJump(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectClockDrift(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectTransfer(TortureCluster& cluster, Rng& rng);
std::unique_ptr<Nemesis> MakeDiskDamage(DamageKind kind);
absl::StatusOr<FaultRecord> InjectLostDisk(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectChurn(TortureCluster& cluster, Rng& rng);

std::unique_ptr<Nemesis> MakeAimedVote();
std::unique_ptr<Nemesis> MakeAimedLeader();
std::unique_ptr<Nemesis> MakeAimedSnapshot();
std::unique_ptr<Nemesis> MakeAimedFlush();

absl::StatusOr<FaultRecord> InjectStalledMajority(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectDeposedLeader(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectStaleLeader(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectAlarm(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectTakeSnapshot(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectTotalCrash(TortureCluster& cluster, Rng& rng);
std::unique_ptr<Nemesis> MakeLostQuorum();
std::unique_ptr<Nemesis> MakeLostDisks();
std::unique_ptr<Nemesis> MakeSplitHistory();
std::unique_ptr<Nemesis> MakeOldVolume();
absl::StatusOr<FaultRecord> InjectOldMajority(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectArchiveOutage(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectArchiveFlapping(TortureCluster& cluster, Rng& rng);

absl::StatusOr<FaultRecord> InjectStarvedMember(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectStarvedCluster(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectHungDisk(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectHungStore(TortureCluster& cluster, Rng& rng);

std::unique_ptr<Nemesis> MakeLastingSyncs();
std::unique_ptr<Nemesis> MakeLastingBacklog();
std::unique_ptr<Nemesis> MakeLastingMix();
absl::StatusOr<FaultRecord> InjectUnloggedRenewal(TortureCluster& cluster, Rng& rng);

}  // namespace cairn::jepsen
