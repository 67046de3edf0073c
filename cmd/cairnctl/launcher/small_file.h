#pragma once

#include <absl/status/status.h>

#include <filesystem>
#include <string>

namespace cairn::ctl {

// Up to 64 KiB, without the final line end. Empty if the file cannot be read.
std::string ReadSmallFile(const std::filesystem::path& path);

// Replaces the file atomically, and appends a line end.
absl::Status WriteSmallFile(const std::filesystem::path& path, const std::string& text);

absl::Status EnsureDirectory(const std::filesystem::path& path);

}  // namespace cairn::ctl
