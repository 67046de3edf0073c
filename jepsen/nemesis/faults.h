#pragma once

#include "jepsen/cluster/damage.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// Factories of all nemeses. registry.cc has their names and descriptions.
std::unique_ptr<Nemesis> MakeKill();
std::unique_ptr<Nemesis> MakePause();
std::unique_ptr<Nemesis> MakeRestart();
std::unique_ptr<Nemesis> MakeUpgrade();

std::unique_ptr<Nemesis> MakePartitionHalves();
std::unique_ptr<Nemesis> MakePartitionLeader();
std::unique_ptr<Nemesis> MakePartitionOneWay();
std::unique_ptr<Nemesis> MakePartitionBridge();
std::unique_ptr<Nemesis> MakePartitionRing();
std::unique_ptr<Nemesis> MakeSlowLinks();
std::unique_ptr<Nemesis> MakeLossyLinks();
std::unique_ptr<Nemesis> MakeNarrowLinks();
std::unique_ptr<Nemesis> MakeThinLinks();
std::unique_ptr<Nemesis> MakeResetLinks();

std::unique_ptr<Nemesis> MakeSlowSync();
std::unique_ptr<Nemesis> MakeStalledSync();
std::unique_ptr<Nemesis> MakeFailingSync();
std::unique_ptr<Nemesis> MakeFullDisk();
std::unique_ptr<Nemesis> MakePowerLoss();

std::unique_ptr<Nemesis> MakeClockJump();
std::unique_ptr<Nemesis> MakeClockDrift();

std::unique_ptr<Nemesis> MakeTransfer();
std::unique_ptr<Nemesis> MakeDiskDamage(DamageKind kind);
std::unique_ptr<Nemesis> MakeLostDisk();
std::unique_ptr<Nemesis> MakeChurn();

std::unique_ptr<Nemesis> MakeAimedVote();
std::unique_ptr<Nemesis> MakeAimedLeader();
std::unique_ptr<Nemesis> MakeAimedSnapshot();
std::unique_ptr<Nemesis> MakeAimedFlush();

std::unique_ptr<Nemesis> MakeStalledMajority();
std::unique_ptr<Nemesis> MakeDeposedLeader();
std::unique_ptr<Nemesis> MakeStaleLeader();
std::unique_ptr<Nemesis> MakeAlarm();

std::unique_ptr<Nemesis> MakeTakeSnapshot();

std::unique_ptr<Nemesis> MakeTotalCrash();
std::unique_ptr<Nemesis> MakeLostQuorum();
std::unique_ptr<Nemesis> MakeLostDisks();
std::unique_ptr<Nemesis> MakeSplitHistory();
std::unique_ptr<Nemesis> MakeOldVolume();
std::unique_ptr<Nemesis> MakeOldMajority();

std::unique_ptr<Nemesis> MakeArchiveOutage();
std::unique_ptr<Nemesis> MakeArchiveFlapping();

std::unique_ptr<Nemesis> MakeManagedWipe();
std::unique_ptr<Nemesis> MakeManagedIdentity();
std::unique_ptr<Nemesis> MakeManagedOldCopy();
std::unique_ptr<Nemesis> MakeManagedResize();
std::unique_ptr<Nemesis> MakeManagedShrink();
std::unique_ptr<Nemesis> MakeManagedReturn();
std::unique_ptr<Nemesis> MakeManagedQuorum();
std::unique_ptr<Nemesis> MakeManagedDuplicate();
std::unique_ptr<Nemesis> MakeManagedSecret();

std::unique_ptr<Nemesis> MakeOperatorLateMount();
std::unique_ptr<Nemesis> MakeOperatorMountRace();
std::unique_ptr<Nemesis> MakeOperatorOvermount();
std::unique_ptr<Nemesis> MakeOperatorCopy();
std::unique_ptr<Nemesis> MakeOperatorUnreachable();
std::unique_ptr<Nemesis> MakeOperatorMove();
std::unique_ptr<Nemesis> MakeOperatorRetire();
std::unique_ptr<Nemesis> MakeOperatorRestore();
std::unique_ptr<Nemesis> MakeOperatorSetting();
std::unique_ptr<Nemesis> MakeOperatorCrashLoop();
std::unique_ptr<Nemesis> MakeOperatorRemove();
std::unique_ptr<Nemesis> MakeOperatorReplace();
std::unique_ptr<Nemesis> MakeOperatorForce();

std::unique_ptr<Nemesis> MakeStarvedMember();
std::unique_ptr<Nemesis> MakeStarvedCluster();
std::unique_ptr<Nemesis> MakeHungDisk();
std::unique_ptr<Nemesis> MakeHungStore();

std::unique_ptr<Nemesis> MakeLastingSyncs();
std::unique_ptr<Nemesis> MakeLastingBacklog();
std::unique_ptr<Nemesis> MakeLastingMix();
std::unique_ptr<Nemesis> MakeUnloggedRenewal();

}  // namespace cairn::jepsen
