#include "jepsen/report/history_scan.h"

#include <string_view>

#include "jepsen/history/history_reader.h"
#include "jepsen/history/json_fields.h"
#include "jepsen/history/line_reader.h"
#include "raft/base/status.h"

namespace cairn::jepsen::report {
namespace {

// Returns false for a malformed line. Reuses the string buffers of `summary`.
bool ReadGlance(std::string_view line, Glance& glance) {
  glance.f.clear();
  glance.error.clear();
  glance.end.reset();
  std::optional<Nanoseconds> start;
  bool has_outcome = false;
  JsonFields fields(line);
  while (fields.Next()) {
    const std::string_view name = fields.name();
    if (name == "start" && fields.kind() == JsonFields::Kind::kInteger) start = fields.integer();
    if (name == "end" && fields.kind() == JsonFields::Kind::kInteger) glance.end = fields.integer();
    if (fields.kind() != JsonFields::Kind::kString) continue;
    if (name == "f") glance.f = fields.text();
    if (name == "error") glance.error = fields.text();
    if (name != "outcome") continue;
    has_outcome = fields.text() == "ok" || fields.text() == "fail" || fields.text() == "unknown";
    glance.outcome = fields.text() == "ok"     ? Outcome::kOk
                     : fields.text() == "fail" ? Outcome::kFail
                                               : Outcome::kUnknown;
  }
  if (!fields.error().empty() || glance.f.empty() || !start.has_value() || !has_outcome) return false;
  glance.start = *start;
  return !glance.end.has_value() || *glance.end >= glance.start;
}

}  // namespace

absl::StatusOr<Scan> ScanHistory(const std::filesystem::path& folder,
                                 absl::FunctionRef<void(const Glance&)> see) {
  CAIRN_ASSIGN_OR_RETURN(LineReader lines, LineReader::Open((folder / "history.jsonl").string()));
  Scan scan;
  CAIRN_ASSIGN_OR_RETURN(scan.header, ReadHeader(lines));
  Glance glance;
  while (lines.Next()) {
    if (ReadGlance(lines.line(), glance)) {
      see(glance);
    } else {
      ++scan.unreadable;
    }
  }
  CAIRN_RETURN_IF_ERROR(lines.status());
  return scan;
}

}  // namespace cairn::jepsen::report
