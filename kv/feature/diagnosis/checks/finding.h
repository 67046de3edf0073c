#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "cairn/diagnosis.pb.h"
#include "kv/feature/diagnosis/checks/catalog.h"

namespace cairn::kv::diagnosis {

enum class Severity : std::uint8_t { kCritical, kWarning, kNote };

// One diagnosed problem, with its evidence and a suggested remedy.
struct Finding {
  CheckName check;
  Severity severity = Severity::kWarning;
  std::vector<std::string> members = {};
  std::string cause = {};
  std::string summary = {};  // The cause without names. Findings that share it are merged; empty: never.
  std::string evidence = {};
  std::string advice = {};
  std::string member_advice = {};  // Follows `advice`, and may differ among merged findings.
  std::string command = {};
};
using Findings = std::vector<Finding>;

// Replaces both lists of findings in `cluster`. The most severe come first, and all text is printable.
void SetFindings(const Findings& findings, cairn::v1::DiagnoseResponse& cluster);

}  // namespace cairn::kv::diagnosis
