#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <string>
#include <vector>

#include "kv/api/port/net/first_bytes.h"
#include "kv/api/port/net/listen_address.h"
#include "kv/api/port/net/socket.h"
#include "kv/tls/source.h"

namespace cairn::kv::api {

// An accepted TLS connection until its server gets it: the handshake, the check of the client's address, and
// protocol detection. Never blocks; not thread-safe.
class TlsHandshake {
 public:
  using Clock = std::chrono::steady_clock;

  class Host {
   public:
    virtual ~Host() = default;
    // Runs `lookup` on another thread; not valid() if too many are in flight.
    using Lookup = bool (*)(const std::vector<std::string>& names, const std::string& address);
    virtual std::shared_future<bool> Resolve(Lookup lookup, const std::vector<std::string>& names,
                                             const std::string& address) = 0;
    virtual void HandOver(const ListenAddress& listener, DetectedProtocol protocol,
                          AcceptedConnection connection) = 0;
  };

  // `deadline` is for the handshake and the first bytes. `host` and `listener` outlive this.
  TlsHandshake(Host& host, const ListenAddress& listener, UniqueFd socket, Clock::time_point deadline);
  TlsHandshake(const TlsHandshake&) = delete;
  TlsHandshake& operator=(const TlsHandshake&) = delete;

  void OnReady(std::uint32_t events);  // From level-triggered epoll.
  void Tick(Clock::time_point now);    // Timeouts and finished lookups.

  [[nodiscard]] int descriptor() const { return socket_ != nullptr ? socket_->descriptor() : client_.get(); }
  [[nodiscard]] std::uint32_t interest() const;
  // Whether the costly first step of the handshake is still ahead.
  [[nodiscard]] bool unstarted() const;
  [[nodiscard]] bool done() const { return state_ == State::kDone; }

 private:
  enum class State : std::uint8_t { kHandshake, kLookup, kDetect, kLinger, kDone };

  void Handshake();
  void CheckAddress();
  void CollectLookups();
  void BeginDetection();
  void Detect();
  void Reject(std::string_view cause);
  void Linger();
  void Discard();

  Host& host_;
  const ListenAddress& listener_;
  UniqueFd client_;
  std::string address_;  // The client's IP address.
  std::string peer_;     // The client's address and port.
  const std::shared_ptr<const tls::Credentials> credentials_;
  tls::HandshakeState handshake_{.serves_http = listener_.serves_http,
                                 .prefers_http2 = listener_.prefers_http2};
  tls::Owned<SSL> session_;
  std::unique_ptr<Socket> socket_;                 // Takes over client_ and session_ after the handshake.
  std::vector<std::shared_future<bool>> lookups_;  // One match suffices.
  State state_ = State::kHandshake;
  Clock::time_point deadline_;
  std::string first_bytes_;
  bool read_needs_write_ = false;  // The handshake has a message to send first.
};

}  // namespace cairn::kv::api
