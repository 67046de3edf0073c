#pragma once

#include <absl/status/status.h>

#include <filesystem>
#include <string>

namespace cairn::ctl {

// Reads up to 64 KiB of a state or /proc file, without the final line end. Empty on any error.
std::string ReadSmallFile(const std::filesystem::path& path);

// Replaces the file atomically, and appends a line end.
absl::Status WriteSmallFile(const std::filesystem::path& path, const std::string& text);

absl::Status EnsureDirectory(const std::filesystem::path& path);

}  // namespace cairn::ctl
