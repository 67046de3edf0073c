#include "jepsen/history/history_reader.h"

#include <fmt/format.h>

#include <utility>

#include "jepsen/history/json_fields.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

absl::StatusOr<std::string> WorkloadOfLine(const FileLineReader& reader) {
  for (JsonFields fields(reader.line()); fields.Next();) {
    if (fields.name() == "workload" && fields.kind() == JsonFields::Kind::kString)
      return std::string(fields.text());
  }
  const absl::Status parsed = ParseOperation(reader.line()).status();
  if (!parsed.ok()) return reader.ErrorHere(MessageOf(parsed));
  return reader.ErrorHere("an operation of a mixed history needs a \"workload\" name");
}

}  // namespace

absl::StatusOr<Header> ReadHeader(FileLineReader& reader) {
  if (!reader.Next()) {
    CAIRN_RETURN_IF_ERROR(reader.status());
    return absl::InvalidArgumentError(fmt::format("{} is empty", reader.path()));
  }
  absl::StatusOr<Header> header = ParseHeader(reader.line());
  if (!header.ok()) return reader.ErrorHere(MessageOf(header.status()));
  return header;
}

absl::StatusOr<std::set<std::string>> ListWorkloads(const std::string& path) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  CAIRN_ASSIGN_OR_RETURN(const Header header, ReadHeader(reader));
  if (header.workload != "mixed") return std::set<std::string>{header.workload};
  std::set<std::string> workloads;
  while (reader.Next()) {
    CAIRN_ASSIGN_OR_RETURN(std::string workload, WorkloadOfLine(reader));
    workloads.insert(std::move(workload));
  }
  CAIRN_RETURN_IF_ERROR(reader.status());
  return workloads;
}

absl::StatusOr<History> ReadHistory(const std::string& path, std::optional<std::string_view> workload) {
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  History history;
  CAIRN_ASSIGN_OR_RETURN(history.header, ReadHeader(reader));
  if (history.header.workload.empty()) return reader.ErrorHere("the header names no workload");
  const bool selects = workload && history.header.workload == "mixed";
  if (selects) history.header.workload = *workload;
  while (reader.Next()) {
    if (selects) {
      CAIRN_ASSIGN_OR_RETURN(const std::string of_line, WorkloadOfLine(reader));
      if (of_line != *workload) continue;
    }
    absl::StatusOr<Operation> operation = ParseOperation(reader.line());
    if (!operation.ok()) return reader.ErrorHere(MessageOf(operation.status()));
    if (selects) operation->fields.erase("workload");
    history.operations.push_back(*std::move(operation));
  }
  CAIRN_RETURN_IF_ERROR(reader.status());
  return history;
}

}  // namespace cairn::jepsen
