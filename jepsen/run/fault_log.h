#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <fstream>
#include <map>
#include <memory>
#include <string>

#include "jepsen/history/operation.h"
#include "jepsen/nemesis/nemesis.h"

namespace cairn::jepsen {

// Writes faults.jsonl (docs/formats/history.md). Main thread only.
class FaultLog {
 public:
  static absl::StatusOr<std::unique_ptr<FaultLog>> Create(const std::string& path);

  // Records a fault that has ended.
  void Write(std::string_view fault, const FaultRecord& record, Nanoseconds start, Nanoseconds end);

  std::size_t count() const { return count_; }
  // "flush hit: 2, vote missed: 1".
  std::string Outcomes() const;

 private:
  explicit FaultLog(std::ofstream file) : file_(std::move(file)) {}

  std::ofstream file_;
  std::size_t count_ = 0;
  std::map<std::string, int> outcomes_;
};

}  // namespace cairn::jepsen
