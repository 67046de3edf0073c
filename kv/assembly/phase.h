#pragma once

#include <absl/status/status.h>

#include <optional>
#include <variant>

#include "kv/datadir/identity.h"
#include "kv/feature/repair/offline/offline_repair.h"
#include "kv/integrity/damage.h"
#include "kv/node/ports.h"

// The phases of a server process, and their order. cmd/cairnd/run_member.cc carries them out.
//
// An ordinary start is Converting, Inspecting, Starting and Serving; the first has nothing to do unless the
// directory is etcd's. A member that has been repaired or removed begins again at Inspecting.
namespace cairn::kv::assembly {

// Why a member's files cannot be used; OK if that is not known.
struct RejoinCause {
  absl::Status status = {};
  bool was_running = false;  // If the member ran, the cause may be a peer's report.
};

struct Converting {
  absl::Status change = {};  // If not OK, the directories were replaced before a member had served from them.
};
struct Inspecting {  // Whether the data is still there, and no copy.
  RejoinCause cause = {};
};
struct Joining {  // Only with --self-managed. It ends at once if the member can start on its own files.
  RejoinCause cause = {};
};
struct Restoring {};  // The first founder with --restore-from.
struct Starting {
  std::optional<AdmittedMember> admission = {};
};
struct Serving {};
struct Repairing {
  Damage damage;
  repair::IfRepairFails if_fails;
};
struct AwaitingData {};
struct Exiting {
  absl::Status reason;  // OK after a signal.
};

using Phase = std::variant<Converting, Inspecting, Joining, Restoring, Starting, Serving, Repairing,
                           AwaitingData, Exiting>;

inline constexpr char kWaitsForData[] =
    "the member's data is gone, and a restart could found an empty cluster";

// How a phase has ended.
struct Outcome {
  absl::Status status = {};
  bool lost_data = false;                        // Inspecting: this process has had data that is gone.
  std::optional<AdmittedMember> admission = {};  // Joining: a leader has added the member.
  bool founds = false;                           // Joining: there is no cluster yet.
  std::optional<Damage> repairable = {};         // Serving: it is quarantined, and the others can repair it.
};

// The settings and the past of the process, as far as they decide.
struct Facts {
  bool self_managed = false;
  bool self_repair = false;
  bool restores = false;
  bool forces_new_cluster = false;   // Until the first start or admission.
  bool awaits_first_run = false;     // It has joined, and not started since.
  bool failed_since_repair = false;  // Damage has stopped the member before, and no repair has ended since.
};

// Reads no file and no clock. REQUIRES: `phase` is not one of the last two, which end the process.
[[nodiscard]] Phase NextPhase(const Phase& phase, const Outcome& outcome, const Facts& facts);

// Whether a self-managed member that stopped with `status` can continue under a new ID.
[[nodiscard]] bool CanRejoinAfter(const absl::Status& status, const Facts& facts);

// What the ports respond in a phase. Nullopt for Serving and Exiting.
[[nodiscard]] std::optional<node::Absence> AbsenceIn(const Phase& phase);

}  // namespace cairn::kv::assembly
