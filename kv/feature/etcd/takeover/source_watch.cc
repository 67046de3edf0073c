#include "kv/feature/etcd/takeover/source_watch.h"

#include "kv/client/failure.h"
#include "kv/model/errors.h"
#include "raft/base/byte_order.h"

namespace cairn::kv::etcd::takeover {
namespace {

constexpr std::chrono::milliseconds kWatchPoll{20};
constexpr std::chrono::seconds kWatchOpenTimeout{5};
constexpr std::chrono::seconds kDueResponseTimeout{30};

pb::WatchRequest WatchOfAllKeys(Revision from) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(std::string(1, '\0'));
  create.set_range_end(create.key());
  create.set_start_revision(from.value());
  create.set_fragment(true);  // A response has up to 1,000 revisions.
  return request;
}

}  // namespace

absl::StatusOr<std::unique_ptr<SourceWatch>> SourceWatch::Open(Source& source, Revision from) {
  CAIRN_ASSIGN_OR_RETURN(const std::size_t endpoint, source.CurrentEndpoint());
  std::unique_ptr<SourceWatch> watch(new SourceWatch(source, endpoint, from));
  CAIRN_RETURN_IF_ERROR(watch->Start());
  return watch;
}

SourceWatch::SourceWatch(Source& source, std::size_t endpoint, Revision from)
    : source_(source), endpoint_(endpoint), from_(from) {}

SourceWatch::~SourceWatch() {
  spooler_.Stop();
  if (started_) stream_.Close(queue_);
  grpc::Alarm none;
  client::CloseQueue(none, queue_);
}

absl::Status SourceWatch::Start() {
  client::Endpoints& endpoints = client_->endpoints();
  grpc::Status status = endpoints.Connect(endpoint_, std::chrono::system_clock::now() + kWatchOpenTimeout);
  if (status.ok())
    status = client::CallToken(endpoints.login()).Attach(endpoint_, kWatchOpenTimeout, stream_.context());
  CAIRN_RETURN_IF_ERROR(client::ToStatus(status, endpoints.name(endpoint_)));
  client::RequireLeader(stream_.context());
  stream_.Start(
      pb::Watch::NewStub(endpoints.channel(endpoint_))->PrepareAsyncWatch(&stream_.context(), &queue_));
  started_ = true;
  return absl::OkStatus();
}

absl::StatusOr<pb::WatchResponse> SourceWatch::Receive() {
  while (!stream_.ended()) {
    void* pointer = nullptr;
    bool ok = false;
    if (queue_.AsyncNext(&pointer, &ok, std::chrono::system_clock::now() + kWatchPoll) !=
        grpc::CompletionQueue::GOT_EVENT) {
      if (!response_due_ || ++empty_polls_ * kWatchPoll < kDueResponseTimeout) return pb::WatchResponse();
      return Failure(absl::StatusCode::kUnavailable, "the watch does not respond");
    }
    const client::StreamTag tag = client::ToTag(pointer);
    stream_.OnTag(tag, ok);
    if (ok && tag == client::StreamTag::kRead) return TakeResponse();
    if (ok && tag == client::StreamTag::kStarted) {
      stream_.Write(WatchOfAllKeys(from_));
      stream_.Read();
    }
  }
  return Failure(absl::StatusCode::kUnavailable,
                 "the watch was interrupted: " + stream_.status().error_message());
}

absl::StatusOr<pb::WatchResponse> SourceWatch::TakeResponse() {
  pb::WatchResponse response;
  response.Swap(&stream_.incoming());
  stream_.Read();
  response_due_ = response.fragment();
  empty_polls_ = 0;
  CAIRN_RETURN_IF_ERROR(source_.CheckHeader(response.header()));
  const std::string compacted(MessageOf(errors::Compacted()));
  if (response.compact_revision() > 0 ||
      client::ErrorOf(response.cancel_reason()) == client::ServerError::kCompacted)
    return Failure(absl::StatusCode::kOutOfRange, compacted);
  if (response.canceled())
    return Failure(absl::StatusCode::kFailedPrecondition,
                   "the watch was cancelled: " + response.cancel_reason());
  return response;
}

absl::Status SourceWatch::Failure(absl::StatusCode code, std::string message) const {
  return client::ToStatus(
      {.code = code, .message = std::move(message), .endpoint = client_->endpoints().name(endpoint_)});
}

absl::StatusOr<pb::WatchResponse> SourceWatch::Next() {
  if (read_ == SpooledBytes()) spooler_.Stop();
  if (read_ < SpooledBytes()) return ReadSpooled();
  {
    const absl::MutexLock lock(&mu_);
    file_.reset();
    read_ = 0;
  }
  CAIRN_RETURN_IF_ERROR(spool_status_);
  // The server may no longer be trusted. The caller opens another watch.
  if (source_.connection().version() != credentials_version_) return errors::FollowConflict();
  return Receive();
}

absl::Status SourceWatch::StartSpooling(const Scratch& scratch) {
  const absl::MutexLock lock(&mu_);
  CAIRN_ASSIGN_OR_RETURN(file_, ScratchFile::Open(scratch.path, scratch.reserve_bytes));
  spooler_ =
      Thread(Thread::kInheritedName, [this](const std::stop_token& stop) { spool_status_ = Spool(stop); });
  return absl::OkStatus();
}

absl::Status SourceWatch::Spool(const std::stop_token& stop) {
  while (!stop.stop_requested()) {
    CAIRN_ASSIGN_OR_RETURN(const pb::WatchResponse response, Receive());
    if (response.events().empty()) continue;
    std::string record = BigEndian64(response.ByteSizeLong());
    response.AppendToString(&record);
    const absl::MutexLock lock(&mu_);
    CAIRN_RETURN_IF_ERROR(file_->Append(record));
  }
  return absl::OkStatus();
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

}  // namespace cairn::kv::etcd::takeover
