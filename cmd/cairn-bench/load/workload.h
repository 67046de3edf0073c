#pragma once

#include <atomic>
#include <cstdint>
#include <string>
#include <string_view>

#include "cmd/cairn-bench/load/load_options.h"
#include "raft/base/rng.h"

namespace cairn::bench {

// Samples k from 1 to `count` in proportion to 1 / k^exponent, in constant time and without a table.
//
// Uses rejection-inversion (W. Hörmann, G. Derflinger, 1996): samples the density 1 / x^exponent by inverting
// its integral, and rejects the small part that exceeds the discrete probability of k.
class Zipf {
 public:
  // REQUIRES: count > 0, exponent > 0.
  Zipf(std::int64_t count, double exponent);

  std::int64_t Next(Rng& rng) const;

 private:
  double Density(double x) const;
  double Integral(double x) const;  // Integral of the density from 1 to x; negative for x < 1.
  double InverseIntegral(double area) const;

  const double count_;
  const double exponent_;
  const double min_area_;  // Lower bound of sampled areas, chosen so that k = 1 is never rejected.
  const double max_area_;
};

// Chooses key numbers from 0 to key_space - 1.
class KeyChooser {
 public:
  // `sequence` counts sequential keys and outlives this. All threads share it, so that a slow thread leaves
  // no gaps.
  KeyChooser(const LoadOptions& options, std::atomic<std::int64_t>& sequence);

  std::int64_t Next(Rng& rng);

 private:
  const KeyOrder order_;
  const std::int64_t count_;
  const Zipf zipf_;
  const std::int64_t stride_;  // Scatters popular keys: neighbours would share pages and blocks.
  std::atomic<std::int64_t>& sequence_;
};

struct WorkloadRange {
  std::string first;
  std::string end;  // Exclusive.
};

// Generates keys and values for one thread. Values are slices of a random block, so that the server gains
// nothing from compression or a shared buffer.
class WorkloadGenerator {
 public:
  // `sequence`: see KeyChooser.
  WorkloadGenerator(const LoadOptions& options, int thread, std::atomic<std::int64_t>& sequence);

  std::int64_t NextKeyNumber() { return chooser_.Next(rng_); }

  // Valid until the next call.
  std::string_view KeyOf(std::int64_t number);
  std::string_view NextKey();
  std::string_view NextValue();

  // Returns a range of `size` consecutive keys. REQUIRES: size <= key_space.
  WorkloadRange NextRange(std::int64_t size);

 private:
  const std::int64_t key_space_;
  const std::size_t value_size_;
  Rng rng_;
  KeyChooser chooser_;
  const std::size_t digits_;  // Digits of the largest key number; the rest is zero padding.
  std::string key_;           // Reused; only the last digits change.
  std::string bytes_;         // Values are substrings of it.
};

}  // namespace cairn::bench
