#include "raft/transport/grpc/byte_stream.h"

#include <grpcpp/channel.h>

#include <mutex>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::raft {

CompletionTag* ByteStream::Operation::Arm() {
  keep = stream.shared_from_this();
  in_flight.store(true, std::memory_order_release);
  return this;
}

std::shared_ptr<ByteStream> ByteStream::Operation::Disarm() {
  const bool was_in_flight = in_flight.exchange(false, std::memory_order_acquire);
  CAIRN_ASSERT(was_in_flight, "an operation completed twice");
  return std::move(keep);
}

void ByteStream::Operation::Complete(bool ok) {
  const std::shared_ptr<ByteStream> alive = Disarm();  // Releases the loop only after the turn.
  if (alive->is_accepted() && alive->loop_.kind() == CompletionLoop::Kind::kBackground)
    return alive->loop_.Post([alive, handler = handle, ok] { ((*alive).*handler)(ok); });
  const auto turn = alive->loop_.TakeTurn();
  ((*alive).*handle)(ok);
}

ByteStream::ByteStream(CompletionLoop& loop, std::shared_ptr<StreamEvents> events)
    : loop_(loop), events_(std::move(events)) {
  loop_.Hold();
}

ByteStream::~ByteStream() {
  if (io_) loop_.EndIo();
  loop_.Release();
}

void ByteStream::BeginIo() {
  io_ = true;
  loop_.BeginIo();
}

void ByteStream::Read() {
  {
    absl::MutexLock lock(&mu_);
    if (ending_) return;
    CAIRN_ASSERT(!reading_, "two reads at a time");
    reading_ = true;
  }
  StartRead(&incoming_, read_.Arm());
}

bool ByteStream::StartDeferredRead() {
  if (!read_deferred_.exchange(false)) return false;
  Read();
  return true;
}

bool ByteStream::ClaimWrite() {
  absl::MutexLock lock(&mu_);
  if (ending_ || writing_) return false;
  writing_ = true;
  return true;
}

void ByteStream::Write(const grpc::ByteBuffer& message, Last last) {
  StartWrite(message, last, write_.Arm());
}

bool ByteStream::WriteInline(const grpc::ByteBuffer& message) {
  const bool complete = StartInlineWrite(message, write_.Arm());
  StartDeferredRead();
  if (!complete) return false;
  std::shared_ptr<ByteStream> self = write_.Disarm();
  {
    absl::MutexLock lock(&mu_);
    writing_ = false;
    if (!ending_) return true;
  }
  loop_.Post([self = std::move(self)] { self->Advance(); });  // The shutdown has waited for this write.
  return true;
}

void ByteStream::Cancel() {
  TryCancel();
  // With no operation in flight, no completion would start the shutdown.
  loop_.Post([self = shared_from_this()] { self->BeginEnd(); });
}

void ByteStream::Finish(const grpc::Status& status) {
  {
    absl::MutexLock lock(&mu_);
    if (ending_) return;
    status_ = status;
  }
  BeginEnd();
}

void ByteStream::HandleOpen(bool ok) {
  bool ending = false;
  {
    absl::MutexLock lock(&mu_);
    opening_ = false;
    if (!ok) read_all_ = true;
    ending = ending_;
  }
  if (!ok) return BeginEnd();
  if (!ending) events_->OnOpened();
  Advance();
}

void ByteStream::HandleRead(bool ok) {
  bool ending = false;
  {
    absl::MutexLock lock(&mu_);
    reading_ = false;
    if (!ok) read_all_ = true;
    ending = ending_;
  }
  if (!ok) return BeginEnd();
  grpc::ByteBuffer message;
  message.Swap(&incoming_);
  if (!ending) events_->OnRead(message);
  Advance();
}

void ByteStream::HandleWrite(bool ok) {
  bool ending = false;
  {
    absl::MutexLock lock(&mu_);
    writing_ = false;
    ending = ending_;
  }
  if (!ok) return BeginEnd();
  if (!ending) events_->OnWritten();
  Advance();
}

void ByteStream::HandleFinish(bool /*ok*/) {
  {
    absl::MutexLock lock(&mu_);
    finished_ = true;
  }
  Advance();
}

void ByteStream::BeginEnd() {
  {
    absl::MutexLock lock(&mu_);
    ending_ = true;
  }
  Advance();
}

void ByteStream::Advance() {
  bool finish = false;
  bool report = false;
  bool drain = false;
  {
    absl::MutexLock lock(&mu_);
    // A server must not send its status during a write. A read in flight completes by itself.
    finish = ending_ && !writing_ && !finishing_;
    if (finish) finishing_ = true;
    // gRPC delivers the status to a client only after all earlier messages are read. Without draining, the
    // stream to a dead peer could appear open forever.
    drain = ending_ && !is_accepted() && !opening_ && !reading_ && !read_all_ && !finished_;
    if (drain) reading_ = true;
    report = finished_ && !opening_ && !reading_ && !writing_ && !reported_;
    if (report) reported_ = true;
  }
  if (finish) StartFinish(&status_, finish_.Arm());
  if (drain) StartRead(&incoming_, read_.Arm());
  if (report) std::exchange(events_, nullptr)->OnEnded(status_);
}

std::shared_ptr<DialledStream> DialledStream::Start(CompletionLoop& loop,
                                                    const std::shared_ptr<grpc::Channel>& channel,
                                                    const std::string& method, Wait wait,
                                                    std::shared_ptr<StreamEvents> events) {
  std::shared_ptr<DialledStream> stream(new DialledStream(loop, std::move(events)));
  stream->BeginIo();
  stream->context_.set_wait_for_ready(wait == Wait::kYes);
  stream->call_ = grpc::GenericStub(channel).PrepareCall(&stream->context_, method, loop.queue());
  stream->call_->StartCall(stream->ArmOpen());
  return stream;
}

void DialledStream::StartWrite(const grpc::ByteBuffer& message, Last last, CompletionTag* tag) {
  if (last == Last::kYes) {
    call_->WriteLast(message, grpc::WriteOptions(), tag);
  } else {
    call_->Write(message, tag);
  }
}

bool DialledStream::StartInlineWrite(const grpc::ByteBuffer& message, CompletionTag* tag) {
  return loop().StartInline(tag, [&] { call_->Write(message, tag); });
}

}  // namespace cairn::raft
