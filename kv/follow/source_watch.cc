#include "kv/follow/source_watch.h"

#include <pthread.h>

#include "raft/base/byte_order.h"

namespace cairn::kv::follow {

absl::StatusOr<std::unique_ptr<SourceWatch>> SourceWatch::Open(Source& source, Revision from) {
  CAIRN_ASSIGN_OR_RETURN(const std::size_t endpoint, source.CurrentEndpoint());
  return std::unique_ptr<SourceWatch>(new SourceWatch(source, endpoint, from));
}

SourceWatch::SourceWatch(Source& source, std::size_t endpoint, Revision from)
    : source_(source),
      client_(source.NewClient(endpoint)),
      watcher_(client_->Watch(
          {.key = std::string(1, '\0'), .range_end = std::string(1, '\0'), .start_revision = from.value()})) {
}

absl::StatusOr<pb::WatchResponse> SourceWatch::Receive() {
  absl::StatusOr<pb::WatchResponse> response = watcher_->Next(std::chrono::milliseconds(20));
  if (watcher_->resumptions() > 0) return absl::UnavailableError("the watch on etcd was interrupted");
  if (absl::IsDeadlineExceeded(response.status())) return pb::WatchResponse();
  if (response.ok()) CAIRN_RETURN_IF_ERROR(source_.CheckHeader(response->header()));
  return response;
}

absl::StatusOr<pb::WatchResponse> SourceWatch::Next() {
  if (read_ == SpooledBytes()) StopSpooling();
  if (read_ < SpooledBytes()) return ReadSpooled();
  {
    const absl::MutexLock lock(&mu_);
    file_.reset();
    read_ = 0;
  }
  CAIRN_RETURN_IF_ERROR(spool_status_);
  return Receive();
}

absl::Status SourceWatch::StartSpooling(const Scratch& scratch) {
  const absl::MutexLock lock(&mu_);
  CAIRN_ASSIGN_OR_RETURN(file_, ScratchFile::Open(scratch.path, scratch.reserve_bytes));
  spooler_ = std::thread([this] { spool_status_ = Spool(); });
  pthread_setname_np(spooler_.native_handle(), "cairn-spool");
  return absl::OkStatus();
}

absl::Status SourceWatch::Spool() {
  while (!stop_spooling_) {
    CAIRN_ASSIGN_OR_RETURN(const pb::WatchResponse response, Receive());
    if (response.events().empty()) continue;
    std::string record = BigEndian64(response.ByteSizeLong());
    response.AppendToString(&record);
    const absl::MutexLock lock(&mu_);
    CAIRN_RETURN_IF_ERROR(file_->Append(record));
  }
  return absl::OkStatus();
}

void SourceWatch::StopSpooling() {
  stop_spooling_ = true;
  if (spooler_.joinable()) spooler_.join();
}

std::uint64_t SourceWatch::SpooledBytes() const {
  const absl::MutexLock lock(&mu_);
  return file_ == nullptr ? 0 : file_->size();
}

absl::StatusOr<pb::WatchResponse> SourceWatch::ReadSpooled() {
  constexpr std::size_t kLengthBytes = 8;
  const absl::MutexLock lock(&mu_);
  std::string bytes;
  CAIRN_RETURN_IF_ERROR(file_->ReadAt(read_, kLengthBytes, bytes));
  const std::uint64_t length = FromBigEndian(bytes);
  CAIRN_RETURN_IF_ERROR(file_->ReadAt(read_ + kLengthBytes, std::min(length, file_->size()), bytes));
  read_ += kLengthBytes + length;
  pb::WatchResponse response;
  if (bytes.size() == length && response.ParseFromString(bytes)) return response;
  return absl::DataLossError("the temporary file of etcd's changes is damaged");
}

}  // namespace cairn::kv::follow
