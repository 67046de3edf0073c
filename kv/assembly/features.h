#pragma once

#include <memory>
#include <optional>

#include "kv/datadir/repair_files.h"
#include "kv/integrity/damage.h"
#include "kv/node/parts/part.h"

namespace cairn::kv::assembly {

// All features of cairnd, for one Node. The arguments are those of repair::MakePart(), and must outlive it.
std::unique_ptr<node::Features> MakeFeatures(const RepairHistory& repairs, std::optional<Damage>& repairable);

}  // namespace cairn::kv::assembly
