#pragma once

#include <string>

#include "jepsen/report/run_report.h"

namespace cairn::jepsen::report {

// Formats summary.txt: the verdict and its checks. Control characters in keys and errors are escaped.
std::string Summary(const RunReport& report);

}  // namespace cairn::jepsen::report
