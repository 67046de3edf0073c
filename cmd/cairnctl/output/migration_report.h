#pragma once

#include <string>

#include "cairn/follow.pb.h"

namespace cairn::ctl {

// The phase and its meaning, on one line without a line break.
std::string MigrationPhaseText(v1::MigrationStatus::Phase phase);

// The output of `migrate status`.
std::string MigrationText(const v1::MigrationStatus& status);
std::string MigrationJson(const v1::MigrationStatus& status);

}  // namespace cairn::ctl
