#pragma once

#include "jepsen/nemesis/faults.h"

namespace cairn::jepsen {

// main.cc has their names and descriptions.
std::unique_ptr<Nemesis> MakeManagedWipe();
std::unique_ptr<Nemesis> MakeManagedIdentity();
std::unique_ptr<Nemesis> MakeManagedOldCopy();
std::unique_ptr<Nemesis> MakeManagedResize();
std::unique_ptr<Nemesis> MakeManagedShrink();
std::unique_ptr<Nemesis> MakeManagedReturn();
std::unique_ptr<Nemesis> MakeManagedQuorum();
absl::StatusOr<FaultRecord> InjectManagedDuplicate(TortureCluster& cluster, Rng& rng);
absl::StatusOr<FaultRecord> InjectManagedSecret(TortureCluster& cluster, Rng& rng);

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

}  // namespace cairn::jepsen
