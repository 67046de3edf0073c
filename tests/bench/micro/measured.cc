#include "tests/bench/micro/measured.h"

#include <absl/strings/numbers.h>

#include <cstdlib>

namespace cairn::bench {

[[gnu::noinline]] void Measured(absl::FunctionRef<void()> operation) {
  operation();
  benchmark::ClobberMemory();  // Prevents a tail call, whose return callgrind would not see.
}

void Runs(benchmark::internal::Benchmark* bench) {
  int runs = 0;
  const char* wanted = std::getenv("CAIRN_RUNS");  // NOLINT(concurrency-mt-unsafe): one thread.
  if (wanted != nullptr && absl::SimpleAtoi(wanted, &runs)) bench->Iterations(runs);
}

}  // namespace cairn::bench
