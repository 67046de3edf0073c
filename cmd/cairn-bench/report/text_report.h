#pragma once

#include <string>

#include "cmd/cairn-bench/load/measure.h"

namespace cairn::bench {

// Describes a load in one line.
std::string Describe(const LoadOptions& options);

// Formats a measurement for a terminal.
std::string TextReport(const Measurement& measurement);

}  // namespace cairn::bench
