#pragma once

#include <cstddef>
#include <cstdint>
#include <limits>
#include <map>
#include <string>
#include <string_view>
#include <vector>

namespace cairn::jepsen {

// One violation of a rule.
struct Finding {
  std::string rule;         // For example "lost element".
  std::string reason = {};  // A human-readable explanation, with the keys, values and times involved.
  std::vector<std::size_t> operations = {};  // History indexes of the witness.
};

// The anomalies that a checker found. A history without any is valid.
class Judgement {
 public:
  // Keeps the first few anomalies per rule and only counts the rest, which usually share a cause.
  void Add(Finding finding);
  // Records a gap in the check's coverage.
  void Note(std::string note) { notes_.push_back(std::move(note)); }
  // Counts a violation that is a known bug of the server (known_mistakes.h).
  void Excuse(std::string_view words) { ++excused_[std::string(words)]; }
  void Append(Judgement other);

  bool legal() const { return findings_.empty(); }
  const std::vector<Finding>& findings() const { return findings_; }
  const std::vector<std::string>& notes() const { return notes_; }
  // Occurrences per known bug.
  const std::map<std::string, std::int64_t, std::less<>>& excused() const { return excused_; }
  // Anomalies per rule.
  const std::map<std::string, std::int64_t, std::less<>>& counts() const { return counts_; }

 private:
  static constexpr std::int64_t kOfEachRule = 5;

  std::vector<Finding> findings_;
  std::vector<std::string> notes_;
  std::map<std::string, std::int64_t, std::less<>> counts_;
  std::map<std::string, std::int64_t, std::less<>> excused_;
};

}  // namespace cairn::jepsen
