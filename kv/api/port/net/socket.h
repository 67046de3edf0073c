#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/port/net/event_loop.h"
#include "kv/limits/shared_limit.h"
#include "kv/tls/source.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// The result of a non-blocking read. Only kData has bytes.
struct ReadResult {
  enum class Kind : std::uint8_t { kData, kWouldBlock, kEnded, kFailed };

  [[nodiscard]] bool closed() const { return kind == Kind::kEnded || kind == Kind::kFailed; }

  Kind kind = Kind::kData;
  std::size_t bytes = 0;
};

class TlsStream;

// A connected socket, with or without TLS. Never blocks. One thread at a time; after Attach(), the loop's.
class Socket {
 public:
  // Writers wait for blocked() to end after this many bytes.
  static constexpr std::size_t kWriteBytes = 64 << 10;

  explicit Socket(UniqueFd descriptor);
  Socket(UniqueFd descriptor, std::unique_ptr<TlsStream> tls);
  ~Socket();

  // From now on the socket also fails once the client's certificate loses trust. `loop` must outlive Close().
  [[nodiscard]] bool Attach(EventLoop& loop);
  // Each runs `ready` exactly once, from the loop, also after a failure or Close(). REQUIRES: attached.
  void AwaitReadable(EventLoop::Job ready);
  void AwaitFlushed(EventLoop::Job ready);  // Until !blocked(). `ready` must keep the socket alive.

  ReadResult Read(std::span<char> buffer);
  [[nodiscard]] bool has_buffered_input() const;  // The descriptor does not signal it.

  void Write(std::string_view bytes);  // Keeps what the kernel does not take, for AwaitFlushed().
  void EndOutput();                    // Half-closes after the bytes written so far.
  [[nodiscard]] bool blocked() const { return !unsent_.empty(); }
  [[nodiscard]] std::size_t UndeliveredBytes() const;  // Also in the kernel, where a reset would drop them.
  // Whether the calls of this method have seen no byte move in either direction for kStallTime.
  static constexpr std::chrono::milliseconds kStallTime{1500};
  [[nodiscard]] bool PollStalled();
  // Set by an error or Close(). Writes are then dropped.
  [[nodiscard]] bool failed() const { return failed_; }

  void Hold(SharedLimit::Share share) { share_ = std::move(share); }  // Until Close().
  void RecheckTrust();
  void Close();

  [[nodiscard]] int descriptor() const { return descriptor_.get(); }
  [[nodiscard]] bool has_tls() const { return tls_ != nullptr; }
  [[nodiscard]] const std::string& address() const { return address_; }  // With the port, or "Unix socket".
  [[nodiscard]] std::optional<std::string> CertificateUser() const;      // Of a verified certificate.

 private:
  std::string_view SendSome(std::string_view bytes);  // Returns the rest.
  void Flush();
  void Fail();

  UniqueFd descriptor_;
  const std::unique_ptr<TlsStream> tls_;
  std::string address_;
  SharedLimit::Share share_;
  EventLoop* loop_ = nullptr;
  std::optional<DescriptorWatch> watch_;
  std::optional<EventLoop::Check> trust_check_;
  std::string unsent_;
  std::size_t transferred_ = 0;                              // Read, or passed to the kernel.
  std::pair<std::size_t, std::size_t> polled_{SIZE_MAX, 0};  // transferred_ and UndeliveredBytes().
  EventLoop::Clock::time_point last_progress_;
  bool output_ended_ = false;
  bool failed_ = false;
};

// A connection whose protocol is known.
struct AcceptedConnection {
  std::unique_ptr<Socket> socket;
  std::string first_bytes = {};  // Read already.
  bool serves_http = true;       // Copied from the listener.
  // Its host has used up its descriptors. Any client but cairn's is closed before the HTTP/2 handshake, which
  // makes it back off.
  bool is_for_own_client = false;
};

struct RemoteAddress {
  std::string ip;
  std::string with_port;  // "10.0.0.1:4000", "[::1]:4000".
};

// Nullopt for a Unix socket, or one that is no longer connected. No DNS lookup; any thread.
std::optional<RemoteAddress> RemoteAddressOf(int socket);
std::string ClientAddressOf(int socket);  // With the port, or "Unix socket".

// Decrypts and encrypts for a connection whose handshake is complete. One thread at a time.
class TlsStream {
 public:
  // Borrows the non-blocking `socket`. The client was verified with `credentials`. Null if memory is short.
  static std::unique_ptr<TlsStream> Open(tls::Owned<SSL> session, int socket,
                                         std::shared_ptr<tls::CredentialsSource> source,
                                         std::shared_ptr<const tls::Credentials> credentials);

  // These methods append the records to send to `output`, so that many take one system call.
  ReadResult Read(std::span<char> buffer, std::string& output);
  [[nodiscard]] bool Encrypt(std::string_view bytes, std::string& output);
  void AppendCloseNotify(std::string& output);

  // Whether OpenSSL holds input that the socket will not signal.
  [[nodiscard]] bool has_buffered_input() const { return buffered_; }
  // Nullopt without a verified certificate.
  [[nodiscard]] std::optional<std::string> CertificateUser() const;
  // Verifies the client again if the credentials were reloaded, and reports a failure under `address`.
  [[nodiscard]] bool IsStillTrusted(const std::string& address);

 private:
  // OpenSSL's BIO.
  struct Wire {
    static const BIO_METHOD* Method();
    static int Receive(BIO* bio, char* buffer, int size);
    static int Collect(BIO* bio, const char* bytes, int size);
    static long Control(BIO* bio, int command, long number, void* pointer);

    int socket = -1;
    std::string* output = nullptr;
    std::size_t received = 0;  // Since Read() last returned data.
    bool ended = false;
  };

  TlsStream() = default;
  ReadResult StopReading(std::size_t total);

  std::shared_ptr<tls::CredentialsSource> source_;
  std::shared_ptr<const tls::Credentials> credentials_;
  Wire wire_;
  tls::Owned<SSL> session_;
  bool buffered_ = false;
};

}  // namespace cairn::kv::api
