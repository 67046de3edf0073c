#include "jepsen/cluster/clock_file.h"

#include <fmt/format.h>

#include <filesystem>
#include <fstream>
#include <system_error>

namespace cairn::jepsen {

absl::Status ClockFile::Jump(std::chrono::milliseconds by) {
  ahead_ += by;
  return Write();
}

absl::Status ClockFile::SetRate(int per_mille) {
  per_mille_ = per_mille;
  return Write();
}

absl::Status ClockFile::Write() const {
  const std::string next = path_ + ".next";
  std::ofstream(next) << fmt::format("{} {}\n", ahead_.count(), per_mille_);
  // The rename is atomic, so the server never reads a partial file.
  std::error_code error;
  std::filesystem::rename(next, path_, error);
  if (error) return absl::UnavailableError(fmt::format("cannot write {}: {}", path_, error.message()));
  return absl::OkStatus();
}

}  // namespace cairn::jepsen
