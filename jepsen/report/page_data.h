#pragma once

#include <nlohmann/json.hpp>

#include "jepsen/report/run_report.h"

namespace cairn::jepsen::report {

// The data of the HTML report; time_chart.js and timeline.js document their parts. Times are whole
// microseconds.
nlohmann::ordered_json PageData(const RunReport& report);

}  // namespace cairn::jepsen::report
