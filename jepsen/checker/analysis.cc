#include "jepsen/checker/analysis.h"

#include <utility>

namespace cairn::jepsen {

void Analysis::Add(Anomaly anomaly) {
  if (++counts_[anomaly.rule] <= kMaxPerRule) anomalies_.push_back(std::move(anomaly));
}

void Analysis::Append(Analysis other) {
  // The counts include anomalies that `other` did not keep.
  for (const auto& [rule, count] : other.counts_) counts_[rule] += count;
  for (const auto& [words, count] : other.tolerated_) tolerated_[words] += count;
  for (Anomaly& anomaly : other.anomalies_) anomalies_.push_back(std::move(anomaly));
  for (std::string& note : other.notes_) notes_.push_back(std::move(note));
}

}  // namespace cairn::jepsen
