#include "cmd/cairn-bench/load/workload.h"

#include <fmt/format.h>

#include <algorithm>

namespace cairn::bench {
namespace {

constexpr std::size_t kSlack = 64 << 10;  // Values begin anywhere in the first 64 KiB.

}  // namespace

WorkloadGenerator::WorkloadGenerator(const LoadOptions& options, int thread,
                                     std::atomic<std::int64_t>& sequence)
    : key_space_(options.key_space),
      value_size_(options.value_size),
      rng_(options.seed + static_cast<std::uint64_t>(thread)),
      chooser_(options, sequence),
      digits_(fmt::formatted_size("{}", options.key_space)),
      key_(options.key_size, '0'),
      bytes_(options.value_size + kSlack, '\0') {
  for (char& byte : bytes_) byte = static_cast<char>(rng_.Next());
}

std::string_view WorkloadGenerator::KeyOf(std::int64_t number) {
  for (std::size_t i = key_.size(); i > key_.size() - digits_; --i) {
    key_[i - 1] = static_cast<char>('0' + number % 10);
    number /= 10;
  }
  return key_;
}

std::string_view WorkloadGenerator::NextKey() { return KeyOf(chooser_.Next(rng_)); }

std::string_view WorkloadGenerator::NextValue() {
  return std::string_view(bytes_).substr(rng_.Below(kSlack), value_size_);
}

WorkloadRange WorkloadGenerator::NextRange(std::int64_t size) {
  // Clamp the start so that the range is always full.
  const std::int64_t first = std::min(chooser_.Next(rng_), key_space_ - size);
  std::string first_key(KeyOf(first));
  return {.first = std::move(first_key), .end = std::string(KeyOf(first + size))};
}

}  // namespace cairn::bench
