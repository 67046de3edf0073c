#include "cmd/cairnd/test_clock.h"

#include <algorithm>
#include <cstdlib>
#include <fstream>
#include <utility>

#include "kv/telemetry/log/log.h"

namespace cairn::kv::node {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kReloadInterval{10};

}  // namespace

TestClock::TestClock(std::string path, std::shared_ptr<const raft::NodeClock> machine)
    : path_(std::move(path)), machine_(std::move(machine)) {
  mapping_.at = mapping_.reading = read_at_ = machine_->Now();
}

void TestClock::ReloadFile(Time machine) const {
  if (machine < read_at_) return;
  read_at_ = machine + kReloadInterval;
  std::int64_t ahead = 0;
  int per_mille = 0;
  std::ifstream file(path_);
  if (!(file >> ahead >> per_mille)) return;
  if (milliseconds(ahead) == mapping_.ahead && per_mille == mapping_.per_mille) return;
  const milliseconds jump = std::max(milliseconds(ahead) - mapping_.ahead, milliseconds(0));
  mapping_ = {.at = machine,
              .reading = mapping_.At(machine) + jump,
              .ahead = milliseconds(ahead),
              .per_mille = std::max(per_mille, 1)};
}

TestClock::Time TestClock::Now() const {
  const absl::MutexLock lock(&mu_);
  const Time machine = machine_->Now();
  ReloadFile(machine);
  return mapping_.At(machine);
}

TestClock::Time TestClock::ToMachineTime(Time time) const {
  const absl::MutexLock lock(&mu_);
  return mapping_.at + (time - mapping_.reading) * 1000 / mapping_.per_mille;
}

std::shared_ptr<const raft::NodeClock> ClockFromEnvironment() {
  auto machine = std::make_shared<raft::MachineClock>();
  // NOLINTNEXTLINE(concurrency-mt-unsafe): no other thread changes the environment.
  const char* const path = std::getenv("CAIRN_TEST_CLOCK");
  if (path == nullptr) return machine;
  LogWarning("CAIRN_TEST_CLOCK is set: a test controls the clock; never use this in production",
             {{"file", path}});
  return std::make_shared<TestClock>(path, std::move(machine));
}

}  // namespace cairn::kv::node
