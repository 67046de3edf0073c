#include "cmd/cairn-bench/load/workload.h"

#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <numeric>

#include "raft/base/assert.h"

namespace cairn::bench {
namespace {

// Uniform in [0, 1).
double UniformFraction(Rng& rng) { return std::ldexp(static_cast<double>(rng.Next() >> 11), -53); }

// Returns a stride coprime to `count`, so its multiples visit every key. The golden ratio spreads them.
std::int64_t StrideFor(std::int64_t count) {
  auto stride = std::max<std::int64_t>(1, static_cast<std::int64_t>(static_cast<double>(count) * 0.618));
  while (std::gcd(stride, count) != 1) ++stride;
  return stride;
}

}  // namespace

Zipf::Zipf(std::int64_t count, double exponent)
    : count_(static_cast<double>(count)),
      exponent_(exponent),
      min_area_(Integral(1.5) - 1),
      max_area_(Integral(count_ + 0.5)) {
  CAIRN_ASSERT(count > 0 && exponent > 0, "count={} exponent={}", count, exponent);
}

double Zipf::Density(double x) const { return std::pow(x, -exponent_); }

double Zipf::Integral(double x) const {
  const double power = 1 - exponent_;
  return std::abs(power) < 1e-9 ? std::log(x) : std::expm1(power * std::log(x)) / power;
}

double Zipf::InverseIntegral(double area) const {
  const double power = 1 - exponent_;
  return std::abs(power) < 1e-9 ? std::exp(area) : std::exp(std::log1p(power * area) / power);
}

std::int64_t Zipf::Next(Rng& rng) const {
  while (true) {
    const double area = min_area_ + UniformFraction(rng) * (max_area_ - min_area_);
    const double k = std::clamp(std::round(InverseIntegral(area)), 1.0, count_);
    // Accept only the last Density(k) of the area up to k + 1/2.
    if (area >= Integral(k + 0.5) - Density(k)) return static_cast<std::int64_t>(k);
  }
}

KeyChooser::KeyChooser(const LoadOptions& options, std::atomic<std::int64_t>& sequence)
    : order_(options.keys),
      count_(options.key_space),
      zipf_(options.key_space, options.zipf_exponent),
      stride_(StrideFor(options.key_space)),
      sequence_(sequence) {}

std::int64_t KeyChooser::Next(Rng& rng) {
  switch (order_) {
    case KeyOrder::kUniform:
      return static_cast<std::int64_t>(rng.Below(static_cast<std::uint64_t>(count_)));
    case KeyOrder::kZipf: {
      __extension__ using Wide = __int128;
      return static_cast<std::int64_t>(Wide{zipf_.Next(rng) - 1} * stride_ % count_);
    }
    case KeyOrder::kSequential:
      break;
  }
  return sequence_.fetch_add(1, std::memory_order_relaxed) % count_;
}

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
