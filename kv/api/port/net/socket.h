#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>

#include "kv/api/port/net/event_loop.h"
#include "kv/api/port/net/read_result.h"
#include "kv/limits/shared_limit.h"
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
  [[nodiscard]] std::optional<std::string> CommonName() const;           // Of a verified certificate.

 private:
  struct Registration;

  std::string_view SendSome(std::string_view bytes);  // Returns the rest.
  void Flush();
  void Fail();

  UniqueFd descriptor_;
  const std::unique_ptr<TlsStream> tls_;
  std::string address_;
  SharedLimit::Share share_;
  EventLoop* loop_ = nullptr;
  std::unique_ptr<Registration> registration_;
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
};

}  // namespace cairn::kv::api
