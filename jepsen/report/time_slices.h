#pragma once

#include <algorithm>
#include <cstddef>
#include <vector>

#include "jepsen/history/operation.h"
#include "raft/base/assert.h"

namespace cairn::jepsen::report {

// A time series of at most `limit` equal slices. When a time falls beyond them, adjacent slices merge and the
// width doubles, so insertion order does not matter. Value must be empty by default and have Merge(const
// Value&).
template <typename Value>
class TimeSlices {
 public:
  // REQUIRES: width > 0, limit > 1.
  TimeSlices(Nanoseconds width, std::size_t limit) : width_(width), limit_(limit) {
    CAIRN_ASSERT(width > 0 && limit > 1, "width={} most={}", width, limit);
  }

  Value& At(Nanoseconds time) {
    time = std::max<Nanoseconds>(time, 0);
    while (time / width_ >= static_cast<Nanoseconds>(limit_)) *this = Coarser(2);
    const auto index = static_cast<std::size_t>(time / width_);
    if (index >= values_.size()) values_.resize(index + 1);
    return values_[index];
  }

  // The same run in slices `factor` times as wide.
  TimeSlices Coarser(std::size_t factor) const {
    TimeSlices coarser(width_ * static_cast<Nanoseconds>(factor), limit_);
    coarser.values_.resize((values_.size() + factor - 1) / factor);
    for (std::size_t i = 0; i < values_.size(); ++i) coarser.values_[i / factor].Merge(values_[i]);
    return coarser;
  }

  Nanoseconds width() const { return width_; }
  const std::vector<Value>& values() const { return values_; }  // Slice i begins at i * width().

 private:
  Nanoseconds width_;
  std::size_t limit_;
  std::vector<Value> values_;
};

}  // namespace cairn::jepsen::report
