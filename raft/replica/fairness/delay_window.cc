#include "raft/replica/fairness/delay_window.h"

#include <algorithm>

namespace cairn::raft {
namespace {

// A window that is not used up grows only to what this rate needs, which limits the burst that starts a
// flood.
constexpr double kAssumedCostPerMs = 64 << 10;
// A window always allows this rate at the latest commit latency. The estimate takes many round trips to
// follow a disk that has become slow, and a moderate load would time out meanwhile.
constexpr std::size_t kMinCostPerMs = 4 << 10;

}  // namespace

void DelayWindow::Completed(const Sample& sample, MonotonicTime now, std::uint64_t allowed_delay_ms) {
  const auto latency = static_cast<double>(now.value() - sample.began.value());
  const std::uint64_t commit_ms = sample.committed.value_or(now).value() - sample.began.value();
  const auto floor = std::clamp<std::size_t>(commit_ms * kMinCostPerMs, min_size_, kInitialSize);
  const double target = 2 * UpdateBase(sample, latency, floor, now) + static_cast<double>(allowed_delay_ms);
  const auto in_flight = static_cast<double>(sample.ahead + sample.cost);
  // Over a window's worth of samples, the size changes by target / latency, and at most by a factor of 2.
  const double step =
      static_cast<double>(sample.cost) * std::clamp(target / std::max(latency, 1.0) - 1, -0.5, 1.0);
  auto size = static_cast<double>(size_);
  const double useful = std::max(2 * in_flight, target * kAssumedCostPerMs);
  size = step < 0 ? std::min(size, useful) + step : std::clamp(useful, size, size + step);
  size_ = static_cast<std::size_t>(std::max(size, static_cast<double>(floor)));
}

// Only work without a backlog ahead can raise the estimate. If the disk or the network becomes slower, the
// window shrinks until all work is of that kind.
double DelayWindow::UpdateBase(const Sample& sample, double latency, std::size_t floor, MonotonicTime now) {
  const bool no_backlog = sample.ahead < floor;
  if (!base_ms_ && !no_backlog) return 0;
  double base = base_ms_.value_or(latency);
  // One bounded step per round trip, so that a single stall changes little.
  if (sample.began >= base_updated_ && (no_backlog || latency < base)) {
    // Busy threads delay such work too, so the estimate rises slowly until the window is nearly closed.
    const double weight = latency < base || size_ <= 2 * floor ? 0.25 : 0.02;
    base += std::min(latency - base, base + 1) * weight;
    base_updated_ = now;
  }
  base_ms_ = base;
  return base;
}

}  // namespace cairn::raft
