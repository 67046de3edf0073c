#pragma once

#include <atomic>
#include <string>
#include <string_view>

#include "cmd/cairn-bench/load/key_chooser.h"
#include "cmd/cairn-bench/load/load_options.h"
#include "raft/base/rng.h"

namespace cairn::bench {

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
