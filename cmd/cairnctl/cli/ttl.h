#pragma once

#include <chrono>
#include <optional>
#include <string_view>

namespace cairn::ctl {

// What ParseTtl() takes, for error messages.
inline constexpr std::string_view kTtlForms = "a number of seconds, or a time such as 30s, 10m or 2d";

// Parses every TTL of the command line, and rounds it up to whole seconds. A plain number may be 0 or
// negative, as in etcdctl; the caller decides what that means.
std::optional<std::chrono::seconds> ParseTtl(std::string_view text);

}  // namespace cairn::ctl
