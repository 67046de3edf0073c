#pragma once

#include <memory>

#include "kv/feature/recovery/parts/archive.h"

namespace cairn::kv::recovery {

// The scheduled backups of --backup-dir. Without that flag it only reports its metrics.
std::unique_ptr<node::Part> MakeBackups(const node::PartContext& member, const NodeArchive& archive);

}  // namespace cairn::kv::recovery
