#include "kv/diagnosis/reports.h"

#include <fmt/format.h>

namespace cairn::kv::diagnosis {

const cairn::v1::MemberReport* FindReport(const Reports& reports, std::uint64_t member) {
  for (const auto& report : reports) {
    if (report.member().id() == member) return &report;
  }
  return nullptr;
}

std::string DisplayName(const cairn::v1::MemberReport& report) {
  return report.member().name().empty() ? fmt::format("{:x}", report.member().id()) : report.member().name();
}

void FillGaps(const Reports& other, Reports& reports) {
  for (auto& report : reports) {
    const auto* const found = FindReport(other, report.member().id());
    if (found == nullptr) continue;
    if (!report.has_version() && found->has_version()) *report.mutable_version() = found->version();
    if (!report.has_status() && found->has_status()) {
      *report.mutable_status() = found->status();
      report.clear_error();
    }
    if (!report.has_details() && found->has_details()) *report.mutable_details() = found->details();
  }
}

}  // namespace cairn::kv::diagnosis
