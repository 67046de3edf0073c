#include "cmd/cairn-bench/compare/scoped_directory.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <csignal>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

namespace cairn::bench {
namespace {

namespace fs = std::filesystem;

constexpr std::string_view kPrefix = "cairn-bench-";  // Followed by the PID.

bool IsLeftOver(const std::string& name) {
  pid_t process = 0;
  if (!name.starts_with(kPrefix) || !absl::SimpleAtoi(name.substr(kPrefix.size()), &process)) return false;
  return process == getpid() || (kill(process, 0) != 0 && errno == ESRCH);
}

}  // namespace

ScopedDirectory::ScopedDirectory(std::string path) : path_(std::move(path)) {}

ScopedDirectory::ScopedDirectory(ScopedDirectory&& other) noexcept : path_(std::exchange(other.path_, {})) {}

ScopedDirectory::~ScopedDirectory() {
  std::error_code error;
  if (!path_.empty()) fs::remove_all(path_, error);
}

absl::StatusOr<ScopedDirectory> ScopedDirectory::Make(const std::string& path) {
  std::error_code error;
  fs::create_directories(path, error);
  if (error) return absl::UnavailableError(fmt::format("cannot make {}: {}", path, error.message()));
  return ScopedDirectory(path);
}

absl::StatusOr<ScopedDirectory> ScopedDirectory::MakeForProcess(const std::string& directory) {
  std::error_code error;
  for (fs::directory_iterator entry(directory, error), end; !error && entry != end; entry.increment(error)) {
    std::error_code ignored;
    if (IsLeftOver(entry->path().filename().string())) fs::remove_all(entry->path(), ignored);
  }
  return Make(fmt::format("{}/{}{}", directory, kPrefix, getpid()));
}

}  // namespace cairn::bench
