#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv {

// Reads a settings file or pipe of up to 4 MiB.
absl::StatusOr<std::string> ReadSettingsFile(const std::string& path);

// Splits text into lines as editors save it: with any line ending, and as UTF-8 or UTF-16 with a byte order
// mark.
std::vector<std::string> TextLines(std::string_view bytes);

std::string_view TrimSpace(std::string_view text);
// Also removes one pair of quotes.
std::string_view TrimQuotes(std::string_view text);

// Whether `text` has only ASCII letters, digits and characters of `others`.
bool IsAlphanumericOr(std::string_view text, std::string_view others);
bool HasControlCharacter(std::string_view text);

}  // namespace cairn::kv
