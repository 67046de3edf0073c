#include "kv/api/port/peer/peer_call.h"

#include <utility>
#include <vector>

#include "raft/base/assert.h"

namespace cairn::kv::api {
namespace {

EncodedMessage PiecesOf(const grpc::ByteBuffer& message) {
  const auto slices = std::make_shared<std::vector<grpc::Slice>>();
  if (!message.Dump(slices.get()).ok()) return {};  // A buffer that was never filled.
  EncodedMessage pieces;
  pieces.reserve(slices->size());
  for (const grpc::Slice& slice : *slices)
    pieces.push_back({.owner = slices, .view = {reinterpret_cast<const char*>(slice.begin()), slice.size()}});
  return pieces;
}

grpc::ByteBuffer BufferOf(const Bytes& message) {
  const grpc::Slice slice(
      const_cast<char*>(message.view.data()), message.view.size(),
      [](void* owner) { delete static_cast<Bytes*>(owner); }, new Bytes(message));
  return {&slice, 1};
}

}  // namespace

std::shared_ptr<PeerCall> PeerCall::Begin(PeerLoop& loop, CallStream& stream, CallContext context) {
  std::shared_ptr<PeerCall> call(new PeerCall(loop, stream, std::move(context)));
  call->keep_ = call;
  return call;
}

std::chrono::system_clock::time_point PeerCall::deadline() const {
  if (deadline_ == std::chrono::steady_clock::time_point::max())
    return std::chrono::system_clock::time_point::max();
  return std::chrono::system_clock::now() + (deadline_ - std::chrono::steady_clock::now());
}

void PeerCall::Read(grpc::ByteBuffer& message, raft::CompletionTag& tag) {
  loop_.Run([self = shared_from_this(), &message, &tag] {
    self->destination_ = &message;
    if (self->Start(self->read_, tag)) self->stream_->Read();
  });
}

void PeerCall::Write(const grpc::ByteBuffer& message, raft::CompletionTag& tag) {
  loop_.Run([self = shared_from_this(), pieces = PiecesOf(message), &tag]() mutable {
    if (self->Start(self->write_, tag)) self->stream_->Write(std::move(pieces));
  });
}

bool PeerCall::WriteInline(const grpc::ByteBuffer& message, raft::CompletionTag& tag) {
  bool written = false;
  const auto write = [&] {
    written_inline_ = &written;
    if (Start(write_, tag)) stream_->Write(PiecesOf(message));
  };
  if (!loop_.TrySend(write, [this] { written_inline_ = nullptr; })) Write(message, tag);
  return written;
}

void PeerCall::Finish(const grpc::Status& status, raft::CompletionTag& tag) {
  loop_.Run([self = shared_from_this(), status, &tag] {
    if (self->Start(self->finish_, tag))
      self->FinishOnce({static_cast<absl::StatusCode>(status.error_code()), status.error_message()});
  });
}

void PeerCall::Cancel() {
  loop_.Run([self = shared_from_this()] {
    if (self->stream_ != nullptr) self->stream_->Cancel();
  });
}

void PeerCall::Reject(absl::Status status) {
  loop_.Run([self = shared_from_this(), status = std::move(status)] { self->FinishOnce(status); });
}

void PeerCall::FinishOnce(const absl::Status& status) {
  if (stream_ != nullptr && !std::exchange(finished_, true)) stream_->Finish(status);
}

bool PeerCall::Start(raft::CompletionTag*& operation, raft::CompletionTag& tag) {
  CAIRN_ASSERT(operation == nullptr, "two operations of one kind are in flight");
  operation = &tag;
  if (stream_ == nullptr) Complete(operation, false);
  return stream_ != nullptr;
}

void PeerCall::Complete(raft::CompletionTag*& operation, bool ok) {
  if (operation != nullptr) loop_.Defer([tag = std::exchange(operation, nullptr), ok] { tag->Complete(ok); });
}

void PeerCall::OnMessage(const Bytes& message) {
  BufferOf(message).Swap(destination_);
  Complete(read_, true);
}

void PeerCall::OnBadMessage(const absl::Status& reason) {
  FinishOnce(reason);
  Complete(read_, false);
}

void PeerCall::OnWritten() {
  if (written_inline_ == nullptr) return Complete(write_, true);
  write_ = nullptr;
  *written_inline_ = true;
}

void PeerCall::OnClosed(bool cancelled) {
  const std::shared_ptr<PeerCall> alive = std::move(keep_);
  stream_ = nullptr;
  Complete(read_, false);
  Complete(write_, false);
  Complete(finish_, !cancelled);
}

}  // namespace cairn::kv::api
