#pragma once

#include <absl/status/status.h>

#include "kv/migrate/bolt_writer.h"
#include "kv/migrate/progress.h"
#include "kv/store/view.h"

namespace cairn::kv {

// Writes the state that `view` shows as a complete etcd database, without members.
absl::Status ExportStore(const View& view, bolt::Writer& out, const Progress& progress);

}  // namespace cairn::kv
