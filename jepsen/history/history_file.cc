#include "jepsen/history/history_file.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <cstddef>
#include <filesystem>
#include <string_view>
#include <system_error>
#include <utility>

#include "jepsen/history/json_fields.h"
#include "jepsen/history/line_reader.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr std::string_view kLogger = "jepsen.util";

// "3<tab>:invoke<tab>:read<tab>nil", as in history.txt.
bool IsEvent(std::string_view line) {
  return (line[0] == ':' || (line[0] >= '0' && line[0] <= '9')) && line.contains(":in");
}

}  // namespace

absl::StatusOr<HistoryFormat> DetectFormat(const std::string& path) {
  // A log may start with lines from other loggers.
  constexpr std::size_t kSearched = 1000;
  // Callers read the file again, and would check only the remainder of a pipe.
  if (std::error_code error; std::filesystem::is_other(path, error)) {
    return absl::InvalidArgumentError(
        fmt::format("{} is a pipe or device; save the history to a file", path));
  }
  CAIRN_ASSIGN_OR_RETURN(FileLineReader reader, FileLineReader::Open(path));
  absl::Status unrecognized;
  while (reader.Next() && reader.number() <= kSearched) {
    std::string_view line = reader.line();
    const std::size_t begin = line.find_first_not_of(" \t,");
    if (begin == std::string_view::npos) continue;
    line.remove_prefix(begin);
    if (line.contains(kLogger) && line[0] != '{' && line[0] != ';') return HistoryFormat::kJepsenLog;
    if (!unrecognized.ok()) continue;
    if (line[0] == '{') {
      const std::size_t inside = line.find_first_not_of(" \t", 1);
      return inside != std::string_view::npos && line[inside] == '"' ? HistoryFormat::kLines
                                                                     : HistoryFormat::kJepsenEdn;
    }
    if (line[0] == '[' || line[0] == '(' || line[0] == ';' || line[0] == '#')
      return HistoryFormat::kJepsenEdn;
    if (IsEvent(line)) return HistoryFormat::kJepsenLog;
    unrecognized = reader.ErrorHere("unknown history format: expected JSON lines, a Jepsen log or EDN");
  }
  CAIRN_RETURN_IF_ERROR(reader.status());
  CAIRN_RETURN_IF_ERROR(unrecognized);
  return absl::InvalidArgumentError(fmt::format("{} is empty", path));
}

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

namespace {

constexpr std::size_t kChunkBytes = 1 << 18;

absl::Status WriteAll(int file, std::string_view bytes) {
  while (!bytes.empty()) {
    const ssize_t written = ::write(file, bytes.data(), bytes.size());
    if (written < 0 && errno == EINTR) continue;
    if (written < 0) return absl::UnavailableError(ErrnoText(errno));
    bytes.remove_prefix(static_cast<std::size_t>(written));
  }
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::unique_ptr<HistoryWriter>> HistoryWriter::Create(const std::string& path,
                                                                     const Header& header) {
  // O_APPEND keeps the chunks of concurrent threads from overlapping.
  const int file = ::open(path.c_str(), O_WRONLY | O_CREAT | O_TRUNC | O_APPEND | O_CLOEXEC, 0644);
  if (file < 0) return absl::UnavailableError(fmt::format("cannot write {}: {}", path, ErrnoText(errno)));
  std::unique_ptr<HistoryWriter> writer(new HistoryWriter(file, path));
  writer->WriteChunk(ToJson(header) + "\n");
  return writer;
}

HistoryWriter::~HistoryWriter() { Close().IgnoreError(); }

void HistoryWriter::Write(const Operation& operation) {
  const std::string line = ToJson(operation);
  std::string chunk;
  {
    const absl::MutexLock lock(&mu_);
    waiting_ += line;
    waiting_ += '\n';
    if (waiting_.size() < kChunkBytes) return;
    chunk.swap(waiting_);
  }
  WriteChunk(chunk);
}

absl::Status HistoryWriter::Close() {
  std::string chunk;
  {
    const absl::MutexLock lock(&mu_);
    chunk.swap(waiting_);
  }
  if (file_.valid()) {
    WriteChunk(chunk);
    file_.reset();
  }
  const absl::MutexLock lock(&mu_);
  return status_;
}

void HistoryWriter::WriteChunk(const std::string& chunk) {
  const absl::Status written = WriteAll(file_.get(), chunk);
  if (written.ok()) return;
  const absl::MutexLock lock(&mu_);
  if (status_.ok()) status_ = Annotate(written, fmt::format("cannot write {}", path_));
}

}  // namespace cairn::jepsen
