#include "jepsen/history/key_lines.h"

#include <fmt/format.h>

#include <limits>
#include <utility>

#include "jepsen/history/history_file.h"
#include "jepsen/history/json_fields.h"
#include "jepsen/history/line_reader.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using FieldKind = JsonFields::Kind;

// The fields of a line, before validation.
struct Line {
  std::optional<std::int64_t> process;
  bool nemesis = false;  // A string as process marks a nemesis line.
  std::optional<KeyCall> call;
  std::optional<CallOutcome> outcome;
  std::optional<Nanoseconds> start;
  std::optional<Nanoseconds> end;
  std::optional<TextId> key;
  std::optional<TextId> value;  // kNoText: null.
  std::optional<TextId> from;
  std::optional<bool> applied;
  std::int64_t revision = 0;
  std::int64_t mod_revision = 0;
  std::int64_t version = KeyOperation::kNotReported;
};

std::optional<KeyCall> CallNamed(std::string_view name) {
  if (name == "get") return KeyCall::kGet;
  if (name == "put") return KeyCall::kPut;
  if (name == "cas") return KeyCall::kCas;
  if (name == "delete") return KeyCall::kDelete;
  return std::nullopt;
}

// Interns a string or an integer; null becomes kNoText.
bool TakeText(const JsonFields& field, TextPool& texts, std::optional<TextId>& id) {
  if (field.kind() == FieldKind::kString) {
    id = texts.IdOf(field.text());
  } else if (field.kind() == FieldKind::kInteger) {
    id = texts.IdOf(fmt::to_string(field.integer()));
  } else if (field.kind() == FieldKind::kNull) {
    id = kNoText;
  }
  return id.has_value();
}

bool TakeInteger(const JsonFields& field, std::optional<std::int64_t>& integer) {
  if (field.kind() == FieldKind::kInteger) integer = field.integer();
  return field.kind() == FieldKind::kInteger || field.kind() == FieldKind::kNull;
}

// Reads a non-negative integer; null leaves `integer` unchanged.
bool TakeCount(const JsonFields& field, std::int64_t& integer) {
  if (field.kind() == FieldKind::kInteger) integer = field.integer();
  return (field.kind() == FieldKind::kInteger && integer >= 0) || field.kind() == FieldKind::kNull;
}

// Returns false for an invalid value. Ignores unknown fields.
bool Take(const JsonFields& field, TextPool& texts, Line& line) {
  const std::string_view name = field.name();
  if (name == "process") {
    line.nemesis = field.kind() == FieldKind::kString;
    return line.nemesis ||
           (TakeInteger(field, line.process) && std::in_range<std::uint32_t>(line.process.value_or(-1)));
  }
  if (name == "f") {
    if (field.kind() == FieldKind::kString) line.call = CallNamed(field.text());
    return field.kind() == FieldKind::kString;
  }
  if (name == "outcome") {
    if (field.kind() == FieldKind::kString) line.outcome = OutcomeNamed(field.text());
    return line.outcome.has_value();
  }
  if (name == "swapped" || name == "deleted") {
    if (field.kind() == FieldKind::kBool || field.kind() == FieldKind::kInteger)
      line.applied = field.integer() != 0;
    return line.applied.has_value() || field.kind() == FieldKind::kNull;
  }
  if (name == "start") return TakeInteger(field, line.start);
  if (name == "end") return TakeInteger(field, line.end);
  if (name == "key") return TakeText(field, texts, line.key);
  if (name == "value") return TakeText(field, texts, line.value);
  if (name == "from") return TakeText(field, texts, line.from);
  if (name == "revision") return TakeCount(field, line.revision);
  if (name == "mod_revision") return TakeCount(field, line.mod_revision);
  if (name == "version") return TakeCount(field, line.version);
  return true;
}

// Describes a missing or inconsistent field; empty if the line is valid.
std::string_view FindError(const Line& line) {
  if (!line.call.has_value()) return "\"f\" is none of get, put, cas and delete";
  if (!line.process.has_value()) return "\"process\" is missing";
  if (!line.start.has_value()) return "\"start\" is missing";
  if (!line.outcome.has_value()) return "\"outcome\" is missing";
  if (line.key.value_or(kNoText) == kNoText) return "\"key\" is missing";
  if (line.end.has_value() && *line.end < *line.start) return "it ends before it starts";
  if (line.version > std::numeric_limits<std::int32_t>::max()) return "\"version\" is too large";
  const bool writes = line.call == KeyCall::kPut || line.call == KeyCall::kCas;
  if (writes && line.value.value_or(kNoText) == kNoText) return "it writes no \"value\"";
  if (line.call == KeyCall::kCas && !line.from.has_value()) return "a cas has no \"from\"";
  if (*line.outcome != CallOutcome::kOk) return "";
  if (!line.end.has_value()) return "a completed operation has no \"end\"";
  if (line.end == KeyOperation::kNever) return "\"end\" is too large";
  if (line.call == KeyCall::kGet && !line.value.has_value()) return "a completed get has no \"value\"";
  if (line.call == KeyCall::kCas && !line.applied.has_value()) return "a completed cas has no \"swapped\"";
  if (line.call == KeyCall::kDelete && !line.applied.has_value()) {
    return "a completed delete has no \"deleted\"";
  }
  return "";
}

}  // namespace

absl::StatusOr<std::optional<KeyOperation>> ParseKeyOperation(std::string_view text, TextPool& texts) {
  Line line;
  JsonFields fields(text);
  while (fields.Next()) {
    if (!Take(fields, texts, line)) {
      return absl::InvalidArgumentError(fmt::format("\"{}\" has an invalid value", fields.name()));
    }
  }
  if (!fields.error().empty()) return absl::InvalidArgumentError(std::string(fields.error()));
  if (line.nemesis && line.call.has_value()) {
    return absl::InvalidArgumentError("\"process\" is a string; a client's process must be an integer");
  }
  if (line.nemesis) return std::nullopt;
  if (const std::string_view wrong = FindError(line); !wrong.empty()) {
    return absl::InvalidArgumentError(std::string(wrong));
  }
  const bool known = *line.outcome == CallOutcome::kOk;
  const bool swaps = line.call == KeyCall::kCas;
  const bool deletes = line.call == KeyCall::kDelete;
  if (*line.outcome == CallOutcome::kFail || (!known && line.call == KeyCall::kGet)) return std::nullopt;
  return KeyOperation{.start = *line.start,
                      .end = known ? *line.end : KeyOperation::kNever,
                      .revision = known ? line.revision : 0,
                      .mod_revision = known ? line.mod_revision : 0,
                      .process = static_cast<std::uint32_t>(*line.process),
                      .key = *line.key,
                      .value = deletes ? kNoText : line.value.value_or(kNoText),
                      .from = swaps ? line.from.value_or(kNoText) : kNoText,
                      .version = known ? static_cast<std::int32_t>(line.version) : KeyOperation::kNotReported,
                      .call = *line.call,
                      .known = known,
                      .applied = known && (swaps || deletes) && line.applied.value_or(false)};
}

absl::StatusOr<KeyHistory> ReadKeyLines(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  CAIRN_RETURN_IF_ERROR(ReadHeader(reader).status());
  KeyHistory history;
  while (reader.Next()) {
    const absl::StatusOr<std::optional<KeyOperation>> operation =
        ParseKeyOperation(reader.line(), history.texts);
    if (!operation.ok()) return reader.ErrorHere(MessageOf(operation.status()));
    if (operation->has_value()) history.operations.push_back(**operation);
  }
  CAIRN_RETURN_IF_ERROR(reader.status());
  return history;
}

absl::StatusOr<KeyHistory> ToKeyHistory(const History& history) {
  KeyHistory result;
  for (const Operation& operation : history.operations) {
    // Goes through JSON, so that only the parser defines the fields.
    CAIRN_ASSIGN_OR_RETURN(const std::optional<KeyOperation> parsed,
                           ParseKeyOperation(ToJson(operation), result.texts));
    if (parsed.has_value()) result.operations.push_back(*parsed);
  }
  return result;
}

}  // namespace cairn::jepsen
