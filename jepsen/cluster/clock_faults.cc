#include "jepsen/cluster/clock_faults.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <system_error>

#include "raft/base/assert.h"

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

namespace {

// A jump of any size advances cluster time by at most an election timeout beyond the applied entries
// (raft/replica/cluster_clock.h).
constexpr std::chrono::milliseconds kMaxJumpGain{1000};

}  // namespace

void ClockGain::Begin(int per_mille, Time now) {
  const absl::MutexLock lock(&mu_);
  CAIRN_ASSERT(!on_, "clock faults overlap");
  on_ = true;
  per_mille_ = per_mille;
  since_ = now;
}

void ClockGain::End(Time now) {
  const absl::MutexLock lock(&mu_);
  settled_ += ActiveFaultGain(now);
  on_ = false;
}

std::chrono::nanoseconds ClockGain::LowerBound() const {
  const absl::MutexLock lock(&mu_);
  return settled_;
}

std::chrono::nanoseconds ClockGain::UpperBound(Time now) const {
  const absl::MutexLock lock(&mu_);
  return settled_ + ActiveFaultGain(now);
}

std::chrono::nanoseconds ClockGain::ActiveFaultGain(Time now) const {
  if (!on_) return std::chrono::nanoseconds(0);
  // A slow clock does not undo earlier gains.
  return kMaxJumpGain + (now - since_) / 1000 * std::max(per_mille_ - 1000, 0);
}

}  // namespace cairn::jepsen
