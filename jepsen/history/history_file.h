#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>

#include "jepsen/history/line_reader.h"
#include "jepsen/history/operation.h"
#include "raft/base/unique_fd.h"

namespace cairn::jepsen {

// The file formats of a history.
enum class HistoryFormat : std::uint8_t {
  kLines,      // cairn's history.jsonl.
  kJepsenLog,  // "INFO  jepsen.util - 3<tab>:ok<tab>:write<tab>4"
  kJepsenEdn,  // {:process 3, :type :ok, :f :write, :value 4}
};

// Detects the format from the first lines of the file.
absl::StatusOr<HistoryFormat> DetectFormat(const std::string& path);

// Reads a history.jsonl, or only one `workload` of a mixed one. Errors name the line and the cause.
absl::StatusOr<History> ReadHistory(const std::string& path, std::optional<std::string_view> workload = {});

// The workloads of a mixed history, or the only one of any other.
absl::StatusOr<std::set<std::string>> ListWorkloads(const std::string& path);

// Parses the first nonblank line.
absl::StatusOr<Header> ReadHeader(FileLineReader& reader);

// Writes history.jsonl during a run.
//
// Write() is thread-safe. Lines are written in chunks, so those of different threads may be reordered;
// readers use the timestamps. The first I/O error is kept, and Close() returns it.
class HistoryWriter {
 public:
  // Creates or truncates the file, and writes the header.
  static absl::StatusOr<std::unique_ptr<HistoryWriter>> Create(const std::string& path, const Header& header);
  HistoryWriter(const HistoryWriter&) = delete;
  HistoryWriter& operator=(const HistoryWriter&) = delete;
  // Closes the file and ignores errors. Call Close() first to see them.
  ~HistoryWriter();

  void Write(const Operation& operation);

  // Flushes and closes the file. REQUIRES: no concurrent or later Write().
  absl::Status Close();

 private:
  HistoryWriter(int file, std::string path) : file_(file), path_(std::move(path)) {}

  void WriteChunk(const std::string& chunk);

  UniqueFd file_;
  const std::string path_;
  absl::Mutex mu_;
  std::string waiting_ ABSL_GUARDED_BY(mu_);  // Whole lines.
  absl::Status status_ ABSL_GUARDED_BY(mu_);  // The first error.
};

}  // namespace cairn::jepsen
