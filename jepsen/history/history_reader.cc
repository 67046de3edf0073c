#include "jepsen/history/history_reader.h"

#include <fmt/format.h>

#include <utility>

#include "raft/base/status.h"

namespace cairn::jepsen {

absl::StatusOr<Header> ReadHeader(LineReader& reader) {
  if (!reader.Next()) {
    CAIRN_RETURN_IF_ERROR(reader.status());
    return absl::InvalidArgumentError(fmt::format("{} is empty", reader.path()));
  }
  absl::StatusOr<Header> header = ParseHeader(reader.line());
  if (!header.ok()) return reader.ErrorHere(MessageOf(header.status()));
  return header;
}

absl::StatusOr<History> ReadHistory(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(LineReader reader, LineReader::Open(path));
  History history;
  CAIRN_ASSIGN_OR_RETURN(history.header, ReadHeader(reader));
  if (history.header.workload.empty()) return reader.ErrorHere("the header names no workload");
  while (reader.Next()) {
    absl::StatusOr<Operation> operation = ParseOperation(reader.line());
    if (!operation.ok()) return reader.ErrorHere(MessageOf(operation.status()));
    if (history.header.workload == "mixed" && !operation->fields["workload"].is_string()) {
      return reader.ErrorHere("an operation of a mixed history needs a \"workload\" name");
    }
    history.operations.push_back(*std::move(operation));
  }
  CAIRN_RETURN_IF_ERROR(reader.status());
  return history;
}

}  // namespace cairn::jepsen
