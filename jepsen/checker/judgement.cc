#include "jepsen/checker/judgement.h"

#include <utility>

namespace cairn::jepsen {

void Judgement::Add(Finding finding) {
  if (++counts_[finding.rule] <= kOfEachRule) findings_.push_back(std::move(finding));
}

void Judgement::Append(Judgement other) {
  // The counts include anomalies that `other` did not keep.
  for (const auto& [rule, count] : other.counts_) counts_[rule] += count;
  for (const auto& [words, count] : other.excused_) excused_[words] += count;
  for (Finding& finding : other.findings_) findings_.push_back(std::move(finding));
  for (std::string& note : other.notes_) notes_.push_back(std::move(note));
}

}  // namespace cairn::jepsen
