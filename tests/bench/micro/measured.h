#pragma once

#include <absl/functional/function_ref.h>
#include <benchmark/benchmark.h>

// Instruction counting for tests/bench/micro.py. After setup, a benchmark runs each iteration through
// Measured(), which callgrind selects by name.
namespace cairn::bench {

void Measured(absl::FunctionRef<void()> operation);

// For Apply(): fixes the iteration count at CAIRN_RUNS, if set, so that counts can be divided by it.
void Runs(benchmark::internal::Benchmark* bench);

}  // namespace cairn::bench
