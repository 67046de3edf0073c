#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

namespace cairn::ctl {

enum class JsonLayout : std::uint8_t { kCompact, kIndented };

// Changes only the white space of a JSON object or array, so that numbers, escapes and repeated names stay
// as they are stored. Returns nullopt for any other text, and for JSON that is nested too deeply to indent.
std::optional<std::string> LayOutJson(std::string_view text, JsonLayout layout);

// A value for --pretty: indented JSON, a decoded Kubernetes object, text, or quoted bytes. The result is safe
// for a terminal. Each line starts with `margin` and ends with a line break.
std::string PrettyValue(std::string_view value, std::string_view margin = "");

// The lines that differ between the pretty forms of two values, indented to stand below their key.
std::string PrettyChange(std::string_view before, std::string_view after);

}  // namespace cairn::ctl
