#include "cmd/cairn-bench/load/rate_search.h"

#include <fmt/format.h>

#include <optional>
#include <utility>

#include "raft/base/status.h"

namespace cairn::bench {

bool HoldsRate(const Measurement& run, std::chrono::milliseconds max_p99) {
  const Histogram& latencies = run.total.latencies;
  return latencies.count() > 0 && run.total.errors == 0 && run.ReachedRate() &&
         std::chrono::nanoseconds(latencies.Percentile(0.99)) < max_p99 &&
         std::chrono::duration<double>(run.watch_lag_seconds) <= 10 * max_p99;
}

std::string RateSummary(const Measurement& run, std::chrono::milliseconds max_p99) {
  return fmt::format("{:.0f}/s for {:.0f} s {}: {:.0f}/s, p99 {:.1f} ms, {} errors, watch lag {:.2f} s",
                     run.options.rate.value_or(0), run.seconds, HoldsRate(run, max_p99) ? "held" : "not held",
                     run.PerSecond(), static_cast<double>(run.total.latencies.Percentile(0.99)) / 1e6,
                     run.total.errors, run.watch_lag_seconds);
}

absl::StatusOr<Measurement> FindHighestRate(
    double ceiling, std::chrono::milliseconds max_p99,
    absl::FunctionRef<absl::StatusOr<Measurement>(double rate)> measure) {
  constexpr int kRunsMax = 8;
  constexpr double kPrecision = 0.1;
  std::optional<Measurement> best;
  double low = 0;
  double high = ceiling;
  for (int i = 0; i < kRunsMax && high - low > kPrecision * high; ++i) {
    const double rate = i == 0 ? ceiling : (low + high) / 2;
    CAIRN_ASSIGN_OR_RETURN(Measurement run, measure(rate));
    if (HoldsRate(run, max_p99)) {
      low = rate;
      best = std::move(run);
    } else {
      high = rate;
    }
  }
  if (best) return *std::move(best);
  return absl::UnavailableError(
      fmt::format("no rate down to {:.0f}/s was held with a p99 below {} ms", high, max_p99.count()));
}

}  // namespace cairn::bench
