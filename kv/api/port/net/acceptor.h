#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <limits>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "kv/api/port/net/event_loop.h"
#include "kv/api/port/net/handshake_thread.h"
#include "kv/api/port/net/listen_address.h"
#include "kv/api/port/net/socket.h"
#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {

struct ListeningSocket {
  ~ListeningSocket();  // Removes the file of a unix socket.

  UniqueFd fd;
  std::string path;
};
using ListeningSockets = std::vector<std::shared_ptr<const ListeningSocket>>;

// Returns the socket of each address, and binds those that have none yet. An Acceptor for these addresses
// uses the same sockets, which stay open as long as the result or an Acceptor has them. Unavailable, with
// address and reason, if one cannot be bound.
absl::StatusOr<ListeningSockets> BindSockets(std::vector<ListenAddress>& addresses);

// Serves the listening sockets of the client or peer port. One thread accepts connections, detects their
// protocol, and passes each to its server with the bytes read so far. Until then a connection is "half-open":
// it has a deadline, and at the limit the oldest is closed, so that a flood of idle connections cannot lock
// clients out. TLS connections go through a HandshakeThread, which does the same after decryption. An address
// that is listed both with and without TLS has one socket, and the first byte selects between them.
class Acceptor {
 public:
  struct Options {
    std::vector<ListenAddress> listen;
    std::size_t max_half_open = 1024;
    std::chrono::milliseconds half_open_deadline = std::chrono::seconds(10);
    // A connection whose descriptor is at least this number is closed at once. The remaining descriptors are
    // reserved for the log, the store and the peers.
    int max_descriptor = std::numeric_limits<int>::max();
    std::size_t tls_threads = 1;
    // Called on the acceptor's thread whenever descriptors or memory do not suffice for a connection.
    std::function<void(const std::string& cause)> on_exhausted = nullptr;
    // Asked on the acceptor's thread about each new connection, which is closed if it returns false.
    std::function<bool(int descriptor)> admits = nullptr;
  };
  // Called on the acceptor's or a handshake thread; must not block.
  using Receiver = std::function<void(AcceptedConnection connection)>;

  // Fails as BindSockets() does.
  static absl::StatusOr<std::unique_ptr<Acceptor>> Bind(Options options);

  ~Acceptor();  // Calls Stop().

  // Starts accepting. Once.
  void Start(Receiver http2, Receiver http1);
  // Gives up only the listeners, so that the clients that have connected are still delivered.
  void StopListening();
  [[nodiscard]] bool HasUndeliveredConnections() const;
  // Gives up the sockets and joins the thread; no receiver is called afterwards. May be called again.
  void Stop();

  // 0 for a unix socket.
  [[nodiscard]] const std::vector<std::uint16_t>& ports() const { return ports_; }

  // For metrics and tests; thread-safe.
  [[nodiscard]] std::size_t half_open() const { return half_open_count_.load(std::memory_order_relaxed); }

 private:
  using Clock = std::chrono::steady_clock;
  // Invariant: at least one of the addresses is set.
  struct Listener {
    [[nodiscard]] const ListenAddress& address() const { return plain != nullptr ? *plain : *tls; }
    [[nodiscard]] int fd() const { return socket->fd.get(); }

    std::shared_ptr<const ListeningSocket> socket;
    std::unique_ptr<DescriptorWatch> watch;
    const ListenAddress* plain = nullptr;
    const ListenAddress* tls = nullptr;
  };
  struct HalfOpen {
    const Listener* listener;
    UniqueFd socket;
    std::string bytes;
    Clock::time_point deadline;
    std::unique_ptr<DescriptorWatch> watch = nullptr;  // Only if the first bytes are late.
  };
  using HalfOpenById = std::map<std::uint64_t, HalfOpen>;

  explicit Acceptor(Options options) : options_(std::move(options)) {}
  absl::Status AddListener(const ListenAddress& address,
                           const std::shared_ptr<const ListeningSocket>& socket);
  void StartThread();
  void CloseListeners();
  void Listen(const Listener& listener);
  bool AcceptBacklog(const Listener& listener);  // False if descriptors or memory ran out.
  void StartHandshakeThreads();
  void Admit(const Listener& listener, UniqueFd socket);
  void BeginHandshake(const ListenAddress& address, UniqueFd socket);
  void Deliver(const ListenAddress& listener, DetectedProtocol protocol, AcceptedConnection connection);
  void ReadFirstBytes(std::uint64_t id);
  void AwaitFirstBytes(HalfOpenById::iterator connection);
  HalfOpen Take(HalfOpenById::iterator connection);  // Dropping the result closes it.
  void DropOlderHalf();
  void ScheduleExpiry();

  const Options options_;
  EventLoop loop_;
  std::vector<Listener> listeners_;
  std::vector<std::uint16_t> ports_;
  Receiver http2_;
  Receiver http1_;
  Thread thread_;

  // Used on the acceptor's thread only. In order of arrival, and thus of deadlines.
  HalfOpenById half_open_;
  std::uint64_t next_id_ = 0;
  bool expiry_scheduled_ = false;
  std::atomic<std::size_t> half_open_count_{0};

  absl::Mutex deliver_mu_;  // Held while a receiver runs, so that Stop() waits for it.
  bool stopped_ ABSL_GUARDED_BY(deliver_mu_) = false;
  std::size_t next_handshake_ = 0;
  std::vector<std::unique_ptr<HandshakeThread>>
      handshakes_;  // Last, since their threads use the other fields.
};

}  // namespace cairn::kv::api
