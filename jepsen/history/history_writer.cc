#include "jepsen/history/history_writer.h"

#include <fcntl.h>
#include <fmt/format.h>
#include <unistd.h>

#include <cerrno>
#include <string_view>
#include <utility>

#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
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
