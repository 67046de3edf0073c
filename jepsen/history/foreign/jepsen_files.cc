#include "jepsen/history/foreign/jepsen_files.h"

#include <fmt/format.h>

#include <utility>

#include "jepsen/history/foreign/jepsen_calls.h"
#include "jepsen/history/foreign/jepsen_events.h"
#include "jepsen/history/foreign/jepsen_keys.h"
#include "jepsen/history/foreign/jepsen_records.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

// Passes each call to `take`, incomplete ones last.
template <typename Take>
absl::Status ForEachCall(const std::string& path, HistoryFormat format, const JepsenShape& shape, Take take) {
  JepsenCalls calls(shape);
  CAIRN_RETURN_IF_ERROR(ReadJepsenEvents(path, format, [&](JepsenEvent event) -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const std::optional<JepsenCall> call, calls.Add(std::move(event)));
    return call.has_value() ? take(*call) : absl::OkStatus();
  }));
  for (const JepsenCall& call : std::move(calls).TakePending()) CAIRN_RETURN_IF_ERROR(take(call));
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<JepsenHistory> ReadJepsen(const std::string& path, HistoryFormat format,
                                         std::optional<JepsenModel> model) {
  // Two passes: inferring the model needs the whole history, which may be too large to keep as text.
  JepsenShape shape;
  CAIRN_RETURN_IF_ERROR(ReadJepsenEvents(path, format, [&shape](const JepsenEvent& event) {
    shape.Observe(event);
    return absl::OkStatus();
  }));
  if (format == HistoryFormat::kJepsenLog && shape.is_empty()) {
    return absl::InvalidArgumentError(fmt::format("{} has no operation in it", path));
  }
  if (!model.has_value()) {
    const absl::StatusOr<JepsenModel> shown = shape.model();
    if (!shown.ok())
      return absl::InvalidArgumentError(fmt::format("{}: {}", path, MessageOf(shown.status())));
    const bool of_etcd = format == HistoryFormat::kJepsenLog && *shown == JepsenModel::kCasRegister;
    model = of_etcd ? JepsenModel::kEtcdRegister : *shown;
  }
  if (IsSingleKeyModel(*model)) {
    KeyHistory history = KeyHistoryOf(*model);
    CAIRN_RETURN_IF_ERROR(
        ForEachCall(path, format, shape, [&](const JepsenCall& call) { return Add(call, *model, history); }));
    return history;
  }
  JepsenRecords records(*model);
  CAIRN_RETURN_IF_ERROR(
      ForEachCall(path, format, shape, [&records](const JepsenCall& call) { return records.Add(call); }));
  return std::move(records).Finish();
}

}  // namespace cairn::jepsen
