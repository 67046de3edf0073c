#pragma once

#include <memory>
#include <optional>

#include "kv/datadir/repair_files.h"
#include "kv/integrity/damage.h"
#include "kv/node/parts/part.h"

namespace cairn::kv::repair {

// Serves the peers that repair themselves, and reports this member's past repairs. Once this member is
// quarantined and the others can repair it, a Step() sets `repairable`; the owner then stops the member.
// `history` must not change while the part exists.
std::unique_ptr<node::Part> MakePart(const node::PartContext& member, const RepairHistory& history,
                                     std::optional<Damage>& repairable);

}  // namespace cairn::kv::repair
