#pragma once

#include <string>

#include "jepsen/report/run_report.h"

namespace cairn::jepsen::report {

// Formats summary.txt for 100 columns. Control characters in keys and errors are escaped.
std::string Summary(const RunReport& report);

}  // namespace cairn::jepsen::report
