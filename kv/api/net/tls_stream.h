#pragma once

#include <absl/functional/function_ref.h>
#include <absl/synchronization/mutex.h>
#include <openssl/ssl.h>
#include <sys/epoll.h>
#include <sys/uio.h>

#include <memory>
#include <span>
#include <string>

namespace cairn::kv::api {

// Reads and writes the plaintext of a TLS connection whose handshake is complete. Thread-safe.
class TlsStream {
 public:
  // REQUIRES: no SSL_MODE_ENABLE_PARTIAL_WRITE.
  // Borrows `session` and the non-blocking `socket` until Close(). Null if OpenSSL lacks memory.
  static std::shared_ptr<TlsStream> Open(SSL& session, int socket);

  // Like readv(). Input may be buffered until it fails with EAGAIN, and the socket does not signal that.
  ssize_t Read(std::span<const iovec> buffers);
  [[nodiscard]] bool has_buffered_input() const;
  // Like writev(). Counts only bytes that the socket has taken. After EAGAIN some may be encrypted already,
  // so the next call must begin with the same bytes.
  ssize_t Write(std::span<const iovec> buffers);

  // Keeps the socket in an epoll set until Unwatch() or Close().
  [[nodiscard]] bool Watch(int epoll, epoll_event event);
  void Unwatch();

  // Runs `inspect` while no other thread uses the session.
  void WithSessionLocked(absl::FunctionRef<void()> inspect) const;
  // Afterwards Read() reports the end, even with input buffered, and Write() fails.
  void Close(bool send_close_notify);

 private:
  // OpenSSL's BIO. It collects output, so that many records take one system call.
  struct Wire {
    static const BIO_METHOD* Method();
    static int Receive(BIO* bio, char* buffer, int size);
    static int Collect(BIO* bio, const char* bytes, int size);
    static long Control(BIO* bio, int command, long number, void* pointer);

    int socket;
    std::string output{};
    std::size_t received = 0;  // Since Read() last returned data.
    bool ended = false;
  };

  TlsStream(SSL& session, int socket) : socket_(socket), session_(&session), wire_{.socket = socket} {}
  // These return a negated errno on failure.
  ssize_t Decrypt(std::span<const iovec> buffers) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  ssize_t StopReading(ssize_t total) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  ssize_t Encrypt(std::span<const iovec> buffers) ABSL_LOCKS_EXCLUDED(mu_);
  ssize_t Flush() ABSL_EXCLUSIVE_LOCKS_REQUIRED(send_mu_) ABSL_LOCKS_EXCLUDED(mu_);
  ssize_t Fail() ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  ssize_t EncryptAndFlush(std::span<const iovec> buffers);

  const int socket_;

  // A lock of its own, because a thread is often preempted in send(), and reads need not wait for it.
  absl::Mutex send_mu_ ABSL_ACQUIRED_BEFORE(mu_);
  std::string unsent_ ABSL_GUARDED_BY(send_mu_);
  ssize_t uncounted_ ABSL_GUARDED_BY(send_mu_) = 0;  // Encrypted, but not yet reported by Write().

  mutable absl::Mutex mu_;
  SSL* session_ ABSL_GUARDED_BY(mu_);  // Null once closed.
  Wire wire_ ABSL_GUARDED_BY(mu_);
  bool failed_ ABSL_GUARDED_BY(mu_) = false;
  bool buffered_ ABSL_GUARDED_BY(mu_) = false;
  int epoll_ ABSL_GUARDED_BY(mu_) = -1;
};

}  // namespace cairn::kv::api
