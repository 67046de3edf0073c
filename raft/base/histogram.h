#pragma once

#include <cstdint>
#include <vector>

namespace cairn {

// A latency histogram with 64 buckets per power of two, for an error below 1.6 %. Values are clamped to about
// 4 minutes. Not thread-safe; use one per thread and merge them.
class Histogram {
 public:
  Histogram();

  void Record(std::int64_t nanoseconds);
  void Merge(const Histogram& other);

  std::int64_t count() const { return count_; }
  std::int64_t max() const { return max_; }  // Exact.
  std::int64_t min() const { return min_; }  // Exact; 0 if empty.
  double mean() const { return count_ == 0 ? 0 : sum_ / static_cast<double>(count_); }

  // The `part` quantile (0 to 1), rounded up to the end of its bucket but at most max(). 0 if empty.
  std::int64_t Percentile(double part) const;

 private:
  static std::size_t BucketOf(std::int64_t nanoseconds);
  static std::int64_t LastOf(std::size_t bucket);

  std::vector<std::int64_t> buckets_;
  std::int64_t count_ = 0;
  std::int64_t max_ = 0;
  std::int64_t min_ = 0;
  double sum_ = 0;
};

}  // namespace cairn
