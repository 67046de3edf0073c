#pragma once

#include "cairn/diagnosis.pb.h"

namespace cairn::kv::diagnosis {

// For members started by `cairnctl cluster up`, replaces the findings' systemd commands, which would act on
// an unrelated service.
void UseLocalClusterCommands(cairn::v1::DiagnoseResponse& cluster);

}  // namespace cairn::kv::diagnosis
