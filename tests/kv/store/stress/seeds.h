#pragma once

#include <gtest/gtest.h>

#include <cstdint>
#include <cstdlib>
#include <string>

namespace cairn::kv::stress {

// For INSTANTIATE_TEST_SUITE_P: the seeds in [first, end). CAIRN_STRESS_SEEDS overrides `end`.
inline auto SeedRange(std::uint64_t first, std::uint64_t end) {
  const char* const text = std::getenv("CAIRN_STRESS_SEEDS");  // NOLINT(concurrency-mt-unsafe): one thread.
  return ::testing::Range<std::uint64_t>(first, text != nullptr ? std::stoull(text) : end);
}

}  // namespace cairn::kv::stress
