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
struct Anomaly {
  std::string rule;         // For example "lost element".
  std::string reason = {};  // A human-readable explanation, with the keys, values and times involved.
  std::vector<std::size_t> operations = {};  // History indexes of the witness.
};

// The anomalies that a checker found. A history without any is valid.
class Analysis {
 public:
  // Keeps the first few anomalies per rule and only counts the rest, which usually share a cause.
  void Add(Anomaly anomaly);
  // Records a gap in the check's coverage.
  void Note(std::string note) { notes_.push_back(std::move(note)); }
  // Counts a violation that is a known bug of the server (known_bugs.h).
  void Tolerate(std::string_view words) { ++tolerated_[std::string(words)]; }
  void Append(Analysis other);

  bool valid() const { return anomalies_.empty(); }
  const std::vector<Anomaly>& anomalies() const { return anomalies_; }
  const std::vector<std::string>& notes() const { return notes_; }
  // Occurrences per known bug.
  const std::map<std::string, std::int64_t, std::less<>>& tolerated() const { return tolerated_; }
  // Anomalies per rule.
  const std::map<std::string, std::int64_t, std::less<>>& counts() const { return counts_; }

 private:
  static constexpr std::int64_t kMaxPerRule = 5;

  std::vector<Anomaly> anomalies_;
  std::vector<std::string> notes_;
  std::map<std::string, std::int64_t, std::less<>> counts_;
  std::map<std::string, std::int64_t, std::less<>> tolerated_;
};

}  // namespace cairn::jepsen
