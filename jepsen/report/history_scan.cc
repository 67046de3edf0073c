#include "jepsen/report/history_scan.h"

#include <string_view>

#include "jepsen/history/history_file.h"
#include "jepsen/history/json_fields.h"
#include "jepsen/history/line_reader.h"
#include "raft/base/status.h"

namespace cairn::jepsen::report {
namespace {

// Returns false for a malformed line. Reuses the string buffers of `summary`.
bool ParseSummary(std::string_view line, OperationSummary& summary) {
  summary.f.clear();
  summary.error.clear();
  summary.end.reset();
  std::optional<Nanoseconds> start;
  bool has_outcome = false;
  JsonFields fields(line);
  while (fields.Next()) {
    const std::string_view name = fields.name();
    if (name == "start" && fields.kind() == JsonFields::Kind::kInteger) start = fields.integer();
    if (name == "end" && fields.kind() == JsonFields::Kind::kInteger) summary.end = fields.integer();
    if (fields.kind() != JsonFields::Kind::kString) continue;
    if (name == "f") summary.f = fields.text();
    if (name == "error") summary.error = fields.text();
    if (name != "outcome") continue;
    has_outcome = fields.text() == "ok" || fields.text() == "fail" || fields.text() == "unknown";
    summary.outcome = fields.text() == "ok"     ? CallOutcome::kOk
                      : fields.text() == "fail" ? CallOutcome::kFail
                                                : CallOutcome::kUnknown;
  }
  if (!fields.error().empty() || summary.f.empty() || !start.has_value() || !has_outcome) return false;
  summary.start = *start;
  return !summary.end.has_value() || *summary.end >= summary.start;
}

}  // namespace

absl::StatusOr<ScanResult> ScanHistory(const std::filesystem::path& folder,
                                       absl::FunctionRef<void(const OperationSummary&)> visit) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader lines, FileLineReader::Open((folder / "history.jsonl").string()));
  ScanResult scan;
  CAIRN_ASSIGN_OR_RETURN(scan.header, ReadHeader(lines));
  OperationSummary summary;
  while (lines.Next()) {
    if (ParseSummary(lines.line(), summary)) {
      visit(summary);
    } else {
      ++scan.unreadable;
    }
  }
  CAIRN_RETURN_IF_ERROR(lines.status());
  return scan;
}

}  // namespace cairn::jepsen::report
