#include "kv/api/port/net/socket.h"

#include <linux/sockios.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <boost/asio/io_context.hpp>
#include <boost/asio/posix/basic_stream_descriptor.hpp>
#include <cerrno>
#include <utility>

#include "kv/api/port/net/remote_address.h"
#include "kv/api/port/net/tls_stream.h"
#include "raft/base/assert.h"

namespace cairn::kv::api {

struct Socket::Registration {
  explicit Registration(EventLoop& events) : loop(events), watched(events.io()) {}
  ~Registration() { watched.release(); }  // Completes the waits; the Socket owns the descriptor.

  void Await(boost::asio::posix::descriptor_base::wait_type type, EventLoop::Job ready) {
    watched.async_wait(type, [&events = loop, ready = std::move(ready)](
                                 const boost::system::error_code&) mutable { events.Execute(ready); });
  }

  EventLoop& loop;
  boost::asio::posix::basic_stream_descriptor<boost::asio::io_context::executor_type> watched;
  std::optional<EventLoop::Check> trust_check;
};

Socket::Socket(UniqueFd descriptor) : Socket(std::move(descriptor), nullptr) {}

Socket::Socket(UniqueFd descriptor, std::unique_ptr<TlsStream> tls)
    : descriptor_(std::move(descriptor)),
      tls_(std::move(tls)),
      address_(ClientAddressOf(descriptor_.get())) {}

Socket::~Socket() { Close(); }

bool Socket::Attach(EventLoop& loop) {
  CAIRN_ASSERT(loop_ == nullptr, "attached twice");
  loop_ = &loop;
  registration_ = std::make_unique<Registration>(loop);
  if (has_tls()) registration_->trust_check = loop.AddCheck([this] { RecheckTrust(); });
  boost::system::error_code error;
  registration_->watched.assign(descriptor_.get(), error);
  if (error) Close();
  return !failed_;
}

void Socket::AwaitReadable(EventLoop::Job ready) {
  if (failed_ || has_buffered_input()) return loop_->Post(std::move(ready));
  registration_->Await(boost::asio::posix::descriptor_base::wait_read, std::move(ready));
}

void Socket::AwaitFlushed(EventLoop::Job ready) {
  if (!blocked()) return loop_->Post(std::move(ready));
  registration_->Await(boost::asio::posix::descriptor_base::wait_write,
                       [this, ready = std::move(ready)]() mutable {
                         Flush();
                         blocked() ? AwaitFlushed(std::move(ready)) : ready();
                       });
}

ReadResult Socket::Read(std::span<char> buffer) {
  using Kind = ReadResult::Kind;
  if (has_tls()) {
    if (failed_) return {.kind = Kind::kFailed};  // Also for input from before a revocation.
    const bool was_blocked = blocked();
    const ReadResult result = tls_->Read(buffer, unsent_);
    if (blocked() && !was_blocked) Flush();  // An alert.
    if (result.kind == Kind::kFailed) Fail();
    transferred_ += result.bytes;
    return result;
  }
  const ssize_t got = ::recv(descriptor_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (got > 0) transferred_ += static_cast<std::size_t>(got);
  if (got > 0) return {.bytes = static_cast<std::size_t>(got)};
  if (got == 0) return {.kind = Kind::kEnded};
  if (errno == EAGAIN || errno == EINTR) return {.kind = Kind::kWouldBlock};
  Fail();
  return {.kind = Kind::kFailed};
}

bool Socket::has_buffered_input() const { return has_tls() && tls_->has_buffered_input(); }

void Socket::Write(std::string_view bytes) {
  if (failed_ || output_ended_ || bytes.empty()) return;
  if (has_tls()) return tls_->Encrypt(bytes, unsent_) ? Flush() : Fail();
  unsent_ += blocked() ? bytes : SendSome(bytes);
}

void Socket::EndOutput() {
  if (failed_ || std::exchange(output_ended_, true)) return;
  if (has_tls()) tls_->AppendCloseNotify(unsent_);
  Flush();
}

std::size_t Socket::UndeliveredBytes() const {
  int in_kernel = 0;
  if (failed_ || ::ioctl(descriptor_.get(), SIOCOUTQ, &in_kernel) != 0) return 0;
  return unsent_.size() + static_cast<std::size_t>(in_kernel);
}

bool Socket::PollStalled() {
  const EventLoop::Clock::time_point now = EventLoop::Clock::now();
  const std::pair counts(transferred_, UndeliveredBytes());
  if (std::exchange(polled_, counts) != counts) last_progress_ = now;
  return now - last_progress_ >= kStallTime;
}

void Socket::Flush() {
  if (blocked()) std::string(SendSome(unsent_)).swap(unsent_);  // An idle connection keeps no buffer.
  if (output_ended_ && !blocked() && !failed_) ::shutdown(descriptor_.get(), SHUT_WR);
}

std::string_view Socket::SendSome(std::string_view bytes) {
  const ssize_t sent = ::send(descriptor_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent > 0) transferred_ += static_cast<std::size_t>(sent);
  if (sent >= 0) return bytes.substr(static_cast<std::size_t>(sent));
  if (errno == EAGAIN || errno == EINTR) return bytes;
  Fail();
  return "";
}

void Socket::Fail() {
  failed_ = true;
  unsent_.clear();
  ::shutdown(descriptor_.get(), SHUT_RDWR);  // Ends the waits.
}

void Socket::RecheckTrust() {
  if (has_tls() && !failed_ && !tls_->IsStillTrusted(address_)) Fail();
}

void Socket::Close() {
  failed_ = true;
  unsent_.clear();
  if (registration_ != nullptr && registration_->trust_check) loop_->RemoveCheck(*registration_->trust_check);
  registration_.reset();
  descriptor_.reset();
  share_.reset();
}

std::optional<std::string> Socket::CommonName() const {
  return has_tls() ? tls_->CommonName() : std::nullopt;
}

}  // namespace cairn::kv::api
