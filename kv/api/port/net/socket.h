#pragma once

#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "kv/api/port/net/event_loop.h"
#include "kv/api/port/net/read_result.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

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
  // Set by an error or Close(). Writes are then dropped.
  [[nodiscard]] bool failed() const { return failed_; }

  void RecheckTrust();
  void Close();
  // Gives up the descriptor. REQUIRES: neither TLS nor attached.
  UniqueFd Release();

  [[nodiscard]] int descriptor() const { return descriptor_.get(); }
  [[nodiscard]] bool has_tls() const { return tls_ != nullptr; }
  [[nodiscard]] const std::string& address() const { return address_; }  // With the port, or "Unix socket".
  [[nodiscard]] std::optional<std::string> CommonName() const;           // Of a verified certificate.

 private:
  struct Registration;

  std::string_view SendSome(std::string_view bytes);  // Returns the rest.
  void Flush();
  void Fail();

  UniqueFd descriptor_;
  const std::unique_ptr<TlsStream> tls_;
  std::string address_;
  EventLoop* loop_ = nullptr;
  std::unique_ptr<Registration> registration_;
  std::string unsent_;
  bool output_ended_ = false;
  bool failed_ = false;
};

// A connection whose protocol is known.
struct AcceptedConnection {
  std::unique_ptr<Socket> socket;
  std::string first_bytes = {};  // Read already.
  bool serves_http = true;       // As its listener.
};

}  // namespace cairn::kv::api
