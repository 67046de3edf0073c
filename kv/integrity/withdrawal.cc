#include "kv/integrity/withdrawal.h"

#include <absl/status/status.h>

#include <optional>
#include <string_view>

#include "kv/datadir/finding_file.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::node {

bool Withdrawal::IsFit(std::chrono::steady_clock::time_point now) {
  if (!fitness_.lost()) return true;
  Remember();
  if (Sabotaged("unfit-member-leads-on")) return false;
  if (now >= next_hand_over_ && group_.status().is_leader() && !options_.is_alone()) {
    next_hand_over_ = now + options_.patience;
    LogInfo("transferring leadership because the data is corrupt");
    group_.TransferLeadership(std::nullopt, [](const absl::Status& /*result*/) {});
  }
  return false;
}

void Withdrawal::Remember() {
  if (!fitness_.lost() || std::exchange(told_, true)) return;
  const Finding finding{.fault = fitness_.fault(), .text = fitness_.finding()};
  const std::string_view consequence =
      options_.is_alone() && finding.fault == kv::Fault::kDamage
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
  if (Sabotaged("forget-damage-after-a-restart")) return;
  if (const absl::Status recorded = RecordFinding(options_.directory, finding); !recorded.ok()) {
    LogWarning(
        "could not record the corruption; after a restart this member serves until it detects it again",
        {{"reason", std::string(MessageOf(recorded))}});
  }
}

}  // namespace cairn::node
