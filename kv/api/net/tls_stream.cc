#include "kv/api/net/tls_stream.h"

#include <openssl/err.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

namespace cairn::kv::api {
namespace {

constexpr std::size_t kRecordBytes = SSL3_RT_MAX_PLAIN_LENGTH;
// One Read() or Write() stops after this much.
constexpr std::size_t kBatchBytes = 8 * kRecordBytes;
// Only a flood of records without data, or of our alerts in response, reaches this. OpenSSL would process
// them without returning, so the connection fails instead.
constexpr std::size_t kMaxWireBytes = 2 * kBatchBytes;

ssize_t AsSystemCallResult(ssize_t result) {
  if (result >= 0) return result;
  errno = static_cast<int>(-result);
  return -1;
}

}  // namespace

const BIO_METHOD* TlsStream::Wire::Method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "cairn stream");
    if (made == nullptr) return made;
    BIO_meth_set_read(made, &Receive);
    BIO_meth_set_write(made, &Collect);
    BIO_meth_set_ctrl(made, &Control);
    return made;
  }();
  return method;
}

int TlsStream::Wire::Receive(BIO* bio, char* buffer, int size) {
  Wire& wire = *static_cast<Wire*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (wire.received > kMaxWireBytes || wire.output.size() > kMaxWireBytes) return -1;
  const ssize_t got = ::recv(wire.socket, buffer, static_cast<std::size_t>(size), 0);
  if (got < 0 && errno == EAGAIN) BIO_set_retry_read(bio);
  if (got > 0) wire.received += static_cast<std::size_t>(got);
  wire.ended = got == 0;
  return static_cast<int>(got);
}

int TlsStream::Wire::Collect(BIO* bio, const char* bytes, int size) {
  static_cast<Wire*>(BIO_get_data(bio))->output.append(bytes, static_cast<std::size_t>(size));
  return size;
}

long TlsStream::Wire::Control(BIO* bio, int command, long /*number*/, void* /*pointer*/) {
  if (command == BIO_CTRL_EOF) return static_cast<Wire*>(BIO_get_data(bio))->ended ? 1 : 0;
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

std::shared_ptr<TlsStream> TlsStream::Open(SSL& session, int socket) {
  BIO* const bio = Wire::Method() == nullptr ? nullptr : BIO_new(Wire::Method());
  if (bio == nullptr) return nullptr;
  std::shared_ptr<TlsStream> stream(new TlsStream(session, socket));
  BIO_set_data(bio, &stream->wire_);
  BIO_set_init(bio, 1);
  SSL_set_bio(&session, bio, bio);
  return stream;
}

ssize_t TlsStream::Read(std::span<const iovec> buffers) {
  absl::ReleasableMutexLock lock(&mu_);
  const std::size_t output_before = wire_.output.size();
  const ssize_t result = Decrypt(buffers);
  if (result > 0) wire_.received = 0;
  const bool has_alert = wire_.output.size() > output_before;
  lock.Release();
  if (has_alert) {
    const absl::MutexLock send_lock(&send_mu_);
    if (uncounted_ == 0) Flush();  // Otherwise the blocked writer sends it.
  }
  return AsSystemCallResult(result);
}

ssize_t TlsStream::Decrypt(std::span<const iovec> buffers) {
  if (session_ == nullptr) return 0;
  if (failed_) return -ECONNRESET;
  if (ERR_peek_error() != 0) ERR_clear_error();
  ssize_t total = 0;
  for (const iovec& buffer : buffers) {
    for (std::span space(static_cast<char*>(buffer.iov_base), buffer.iov_len); !space.empty();) {
      std::size_t got = 0;
      if (SSL_read_ex(session_, space.data(), space.size(), &got) != 1) return StopReading(total);
      space = space.subspan(got);
      total += static_cast<ssize_t>(got);
      buffered_ = SSL_has_pending(session_) == 1;
      if (!buffered_ || wire_.received >= kBatchBytes) return total;
    }
  }
  return total;
}

ssize_t TlsStream::StopReading(ssize_t total) {
  const int error = SSL_get_error(session_, 0);
  buffered_ = error == SSL_ERROR_ZERO_RETURN && total > 0;  // The next call reports the end.
  if (error == SSL_ERROR_WANT_READ) return total > 0 ? total : -EAGAIN;
  return error == SSL_ERROR_ZERO_RETURN ? total : Fail();
}

bool TlsStream::has_buffered_input() const {
  const absl::MutexLock lock(&mu_);
  return buffered_;
}

ssize_t TlsStream::Write(std::span<const iovec> buffers) {
  return AsSystemCallResult(EncryptAndFlush(buffers));
}

ssize_t TlsStream::EncryptAndFlush(std::span<const iovec> buffers) {
  const absl::MutexLock lock(&send_mu_);
  if (uncounted_ == 0) {
    const ssize_t encrypted = Encrypt(buffers);
    if (encrypted < 0) return encrypted;
    uncounted_ = encrypted;
  }
  const ssize_t flushed = Flush();
  return flushed < 0 ? flushed : std::exchange(uncounted_, 0);
}

ssize_t TlsStream::Encrypt(std::span<const iovec> buffers) {
  std::size_t total = 0;
  for (const iovec& buffer : buffers) total = std::min(total + buffer.iov_len, kBatchBytes);
  const absl::MutexLock lock(&mu_);
  if (session_ == nullptr || failed_) return -EPIPE;
  wire_.output.reserve(total + (total / kRecordBytes + 1) * SSL3_RT_SEND_MAX_ENCRYPTED_OVERHEAD);
  std::array<char, kRecordBytes> record;
  std::size_t filled = 0;
  std::size_t left = total;
  for (const iovec& buffer : buffers) {
    std::string_view bytes(static_cast<const char*>(buffer.iov_base), std::min(buffer.iov_len, left));
    while (!bytes.empty()) {
      const std::size_t copied = bytes.copy(record.data() + filled, record.size() - filled);
      bytes.remove_prefix(copied);
      filled += copied;
      left -= copied;
      if (filled < record.size() && left > 0) continue;
      if (SSL_write(session_, record.data(), static_cast<int>(std::exchange(filled, 0))) <= 0) return Fail();
    }
  }
  return static_cast<ssize_t>(total);
}

ssize_t TlsStream::Flush() {
  while (true) {
    {
      const absl::MutexLock lock(&mu_);
      if (session_ == nullptr) return -EPIPE;
      if (unsent_.empty()) unsent_.swap(wire_.output);
    }
    if (unsent_.empty()) return 0;
    const ssize_t sent = ::send(socket_, unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
    if (sent < 0) return -errno;
    unsent_.substr(static_cast<std::size_t>(sent)).swap(unsent_);  // An idle connection keeps no buffer.
  }
}

ssize_t TlsStream::Fail() {
  failed_ = true;
  ERR_clear_error();  // gRPC's own TLS connections share this thread's queue of errors.
  return -ECONNRESET;
}

bool TlsStream::Watch(int epoll, epoll_event event) {
  const absl::MutexLock lock(&mu_);
  if (session_ == nullptr || ::epoll_ctl(epoll, EPOLL_CTL_ADD, socket_, &event) != 0) return false;
  epoll_ = epoll;
  return true;
}

void TlsStream::Unwatch() {
  const absl::MutexLock lock(&mu_);
  if (epoll_ >= 0) ::epoll_ctl(std::exchange(epoll_, -1), EPOLL_CTL_DEL, socket_, nullptr);
}

void TlsStream::WithSessionLocked(absl::FunctionRef<void()> inspect) const {
  const absl::MutexLock lock(&mu_);
  inspect();
}

void TlsStream::Close(bool send_close_notify) {
  Unwatch();
  const absl::MutexLock send_lock(&send_mu_);
  if (send_close_notify) {
    absl::ReleasableMutexLock lock(&mu_);
    if (session_ != nullptr && !failed_) SSL_shutdown(session_);
    lock.Release();
    Flush();
  }
  const absl::MutexLock lock(&mu_);
  session_ = nullptr;
}

}  // namespace cairn::kv::api
