#include "jepsen/history/key_history.h"

namespace cairn::jepsen {
namespace {

const char* NameOf(KeyCall call) {
  switch (call) {
    case KeyCall::kGet:
      return "get";
    case KeyCall::kPut:
      return "put";
    case KeyCall::kCas:
      return "cas";
    case KeyCall::kDelete:
      return "delete";
    case KeyCall::kAppend:
      break;
  }
  return "append";
}

}  // namespace

Operation ToOperation(const KeyOperation& operation, const TextPool& texts) {
  const auto text = [&texts](TextId id) {
    return id == kNoText ? nlohmann::json(nullptr) : nlohmann::json(texts.TextOf(id));
  };
  Operation record{.process = operation.process,
                   .f = NameOf(operation.call),
                   .start = operation.start,
                   .outcome = operation.known ? CallOutcome::kOk : CallOutcome::kUnknown};
  if (operation.end != KeyOperation::kNever) record.end = operation.end;
  if (operation.revision != 0) record.revision = operation.revision;
  if (operation.key != kNoText) record.fields["key"] = text(operation.key);
  if (operation.call != KeyCall::kDelete) record.fields["value"] = text(operation.value);
  if (operation.call == KeyCall::kCas) record.fields["from"] = text(operation.from);
  if (operation.known && operation.call == KeyCall::kCas) record.fields["swapped"] = operation.applied;
  if (operation.known && operation.call == KeyCall::kDelete) {
    record.fields["deleted"] = operation.applied ? 1 : 0;
  }
  if (operation.version != KeyOperation::kNotReported) record.fields["version"] = operation.version;
  if (operation.mod_revision != 0) record.fields["mod_revision"] = operation.mod_revision;
  return record;
}

}  // namespace cairn::jepsen
