#include "kv/integrity/quarantine.h"

#include <absl/status/status.h>

#include <string_view>

#include "kv/datadir/repair_files.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv {

bool Quarantine::CheckIntact() {
  if (!corruption_state_.is_corrupt()) return true;
  PersistFinding();
  return false;
}

void Quarantine::PersistFinding() {
  if (!corruption_state_.is_corrupt() || persisted_) return;
  const DamageFinding finding{.kind = corruption_state_.kind(), .text = corruption_state_.finding()};
  // Until the finding is recorded, a restart would end the quarantine. So each call tries again.
  const absl::Status recorded = RecordFinding(options_.directory, finding);
  persisted_ = recorded.ok();
  if (std::exchange(logged_, true)) return;
  const std::string_view consequence =
      options_.is_only_voter() && finding.kind == kv::CorruptionKind::kDamage
          ? "the data of this member is damaged, and no other member has a copy: "
            "from now on it serves reads of intact data "
            "and rejects writes; save what can be read, then restore "
            "a backup ('cairnctl snapshot restore')"
      : options_.can_self_repair()
          ? "the data of this member is corrupt: it rejects requests until it has repaired itself"
          : "the data of this member is corrupt: it rejects requests from now "
            "on, while the other members keep serving; put a new "
            "member in its place ('cairnctl member replace')";
  LogError(consequence, {{"finding", finding.text}});
  if (!recorded.ok())
    LogWarning("cannot record the corruption yet", {{"reason", std::string(MessageOf(recorded))}});
}

}  // namespace cairn::kv
