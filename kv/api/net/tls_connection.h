#pragma once

#include <chrono>
#include <cstdint>
#include <future>
#include <memory>
#include <span>
#include <string>
#include <vector>

#include "kv/api/net/first_bytes.h"
#include "kv/api/net/listen_address.h"
#include "kv/api/net/tls_clients.h"
#include "kv/api/net/tls_stream.h"
#include "kv/tls/source.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {

// One accepted TLS connection: handshake, protocol detection, and then a relay between the client's socket
// and a socket pair whose other end the gRPC or HTTP server has. It buffers at most one read in each
// direction, so backpressure passes through. If gRPC reads and writes the stream itself (direct_tls.h), the
// pair only signals that one side has closed. Never blocks; not thread-safe.
class TlsConnection {
 public:
  using Clock = std::chrono::steady_clock;

  class Host {
   public:
    virtual ~Host() = default;
    virtual std::span<char> scratch() = 0;
    // Runs `lookup` on another thread; not valid() if too many are in flight.
    using Lookup = bool (*)(const std::vector<std::string>& names, const std::string& address);
    virtual std::shared_future<bool> Resolve(Lookup lookup, const std::vector<std::string>& names,
                                             const std::string& address) = 0;
    [[nodiscard]] virtual int max_descriptor() const = 0;
    // Gives the server its end of the socket pair.
    virtual void HandOver(const ListenAddress& listener, Protocol protocol, UniqueFd socket,
                          std::string first_bytes) = 0;
  };

  // `deadline` is for the handshake and the first bytes. `host` and `listener` outlive this.
  TlsConnection(Host& host, const ListenAddress& listener, UniqueFd socket, Clock::time_point deadline);
  ~TlsConnection();
  TlsConnection(const TlsConnection&) = delete;
  TlsConnection& operator=(const TlsConnection&) = delete;

  // `events` come from level-triggered epoll.
  void OnClientReady(std::uint32_t events);
  void OnServerReady(std::uint32_t events);
  void Tick(Clock::time_point now);  // Timeouts and finished lookups.
  void Recheck();                    // Verifies the client again if the credentials were reloaded.
  void Drain();                      // Sends what the server has written so far, then closes.
  // Changes the thread that it belongs to. REQUIRES: relaying().
  void MoveTo(Host& host) { host_ = &host; }

  [[nodiscard]] int client_fd() const { return client_.get(); }
  [[nodiscard]] int server_fd() const { return server_.get(); }  // Negative unless relaying.
  [[nodiscard]] std::uint32_t client_interest() const;
  [[nodiscard]] std::uint32_t server_interest() const;
  // Whether the costly first step of the handshake is still ahead.
  [[nodiscard]] bool unstarted() const;
  [[nodiscard]] bool relaying() const { return state_ == State::kRelay; }
  [[nodiscard]] bool closed() const { return state_ == State::kClosed; }

 private:
  enum class State : std::uint8_t { kHandshake, kLookup, kDetect, kRelay, kLinger, kClosed };

  void Handshake();
  void CheckAddress();
  void CollectLookups();
  void Detect();
  bool ConnectServer(Protocol protocol);
  void HandOver(Protocol protocol, UniqueFd server_end);
  void RelayToServer();
  void RelayToClient();
  std::string_view Decrypt();  // In the host's scratch space.
  void Reject(std::string_view cause);
  void Linger();
  void Discard();

  Host* host_;
  const ListenAddress& listener_;
  UniqueFd client_;
  UniqueFd server_;
  TlsClients::Registration registration_;
  std::string address_;                                  // The client's IP address.
  std::string peer_;                                     // With its port.
  std::shared_ptr<const tls::Credentials> credentials_;  // Used in the client's last verification.
  tls::HandshakeState handshake_{.serves_http = listener_.serves_http};
  std::shared_ptr<TlsStream> stream_;  // Set after the handshake. Outlives the session, whose BIO it is.
  tls::Owned<SSL> session_;
  std::vector<std::shared_future<bool>> lookups_;  // One match suffices.
  State state_ = State::kHandshake;
  Clock::time_point deadline_;
  std::string to_server_;
  std::string to_client_;
  bool more_buffered_ = false;     // OpenSSL holds input that the socket will not signal again.
  bool read_needs_write_ = false;  // The handshake has a message to send first.
  bool client_ended_ = false;
  bool direct_ = false;  // The server reads and writes stream_.
};

}  // namespace cairn::kv::api
