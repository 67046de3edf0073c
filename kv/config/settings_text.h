#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

namespace cairn::kv {

// Reads a settings file or pipe of up to 4 MiB.
absl::StatusOr<std::string> ReadSettingsFile(const std::string& path);

// The lines of DecodeText(), without the invisible characters that pasting leaves within them.
absl::StatusOr<std::vector<std::string>> TextLines(std::string_view bytes);

std::string_view TrimSpace(std::string_view text);
// Also removes one pair of quotes.
std::string_view TrimQuotes(std::string_view text);

// Whether `text` has only ASCII letters, digits and characters of `others`.
bool IsAlphanumericOr(std::string_view text, std::string_view others);
bool HasControlCharacter(std::string_view text);

}  // namespace cairn::kv
