#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "jepsen/history/operation.h"

namespace cairn::jepsen::report {

// Human-readable numbers and times. dom.js has the equivalents for the HTML report.

std::string FormatCount(std::int64_t count);                      // 1,204,331
std::string FormatDuration(std::optional<Nanoseconds> duration);  // 4.21 ms, 12 min 7 s, "never"
std::string FormatTimestamp(Nanoseconds time);                    // 31.0079 s, since the start of the run

// Truncates `text` at a UTF-8 character boundary to `limit` bytes, including a trailing "...".
std::string Truncate(std::string text, std::size_t limit);

// "1 fault", "1,200 faults".
std::string Plural(std::int64_t count, std::string_view noun);

}  // namespace cairn::jepsen::report
