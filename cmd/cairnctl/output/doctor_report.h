#pragma once

#include <string>

#include "cairn/diagnosis.pb.h"

namespace cairn::ctl {

// Format the report of `cairnctl doctor`.
std::string DoctorText(const v1::DiagnoseResponse& cluster);
std::string DoctorJson(const v1::DiagnoseResponse& cluster);

}  // namespace cairn::ctl
