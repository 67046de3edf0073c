#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/status/status.h>
#include <absl/synchronization/mutex.h>
#include <poll.h>
#include <sys/types.h>

#include <atomic>
#include <chrono>
#include <cstdint>
#include <deque>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "jepsen/cluster/link.h"
#include "raft/base/unique_fd.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {

// One direction of a proxied connection: a queue of data and EOF, each with an arrival time. The sockets are
// non-blocking and not owned.
class Pipe {
 public:
  using Time = Link::Time;

  // Reading stops while `buffer_bytes` are in flight.
  Pipe(int from, int to, std::size_t buffer_bytes) : from_(from), to_(to), buffer_bytes_(buffer_bytes) {}

  // Queues available data from the source, unless the buffer is full.
  void Read(Link& link, Time now, Rng& rng);
  // Forwards the data that is due at `now`.
  void Write(Time now);
  // Makes queued data due by `latest`, after the link has improved.
  void CapArrivals(Time latest);

  bool wants_to_read() const { return !ended_ && waiting_bytes_ < buffer_bytes_; }
  // When the next chunk is due; nullopt if there is none.
  std::optional<Time> next_arrival() const;
  bool done() const { return done_; }      // EOF was delivered, or the receiver is gone.
  bool broken() const { return broken_; }  // The stream ended with a reset.
  int from() const { return from_; }
  int to() const { return to_; }

 private:
  struct Chunk {
    Time arrival;
    std::string bytes;  // Empty for EOF.
    std::size_t written = 0;
  };

  const int from_;
  const int to_;
  const std::size_t buffer_bytes_;
  std::deque<Chunk> chunks_;  // Arrival times never decrease.
  std::size_t waiting_bytes_ = 0;
  bool ended_ = false;  // EOF is queued.
  bool reset_ = false;  // The source ended with an error.
  bool done_ = false;
  bool broken_ = false;
};

class DialerSearch {
 public:
  // Finds the process that owns the loopback TCP connection from `port` to `to_port`, if it is still open.
  // The candidates must belong to this user, unless the caller is root.
  std::optional<pid_t> Find(std::uint16_t port, std::uint16_t to_port, const std::vector<pid_t>& among);

 private:
  // As last read from /proc. That is slow, so one reading serves all connections that were queued by then.
  std::map<pid_t, std::set<std::string>> files_;
};

// Links made of one TCP proxy per member, which is its advertised peer address. A link can be cut, delayed,
// lossy or rate-limited. A cut is the same as a stall. Works without root and for any server.
//
// Member IDs derive from peer URLs, so all peers must dial the same proxy. The dialing process, and hence the
// link, is looked up in /proc. A connection to a member that is not listening is reset.
//
// Owns one thread. Thread-safe, except for the constructor and Open().
class Network final : public Links {
 public:
  Network(std::size_t nodes, std::uint64_t seed);
  ~Network() override;
  Network(const Network&) = delete;
  Network& operator=(const Network&) = delete;

  // Listens on `port` and forwards to `node` at `target_port`. REQUIRES: before Start().
  absl::Status Open(std::size_t node, std::uint16_t port, std::uint16_t target_port);
  void Start();

  // Call as soon as the server starts: its earlier connections count as those of unknown_dialer().
  void SetProcess(std::size_t node, pid_t process) ABSL_LOCKS_EXCLUDED(mu_);

  // For SetLink(): stands for every process that SetProcess() has not named.
  std::size_t unknown_dialer() const { return nodes_; }

  void SetLink(std::size_t from, std::size_t to, const LinkRules& rules) override ABSL_LOCKS_EXCLUDED(mu_);
  void Heal() override ABSL_LOCKS_EXCLUDED(mu_);
  // An approximation: each link without rules of its own gets the whole rate, and the delay and loss of two
  // lines.
  void SetLines(const LinkRules& rules) override ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Proxy {
    UniqueFd listener;
    std::uint16_t port = 0;
    std::uint16_t target_port = 0;
  };
  struct Connection {
    Link* forward = nullptr;  // From dialer to target.
    Link* back = nullptr;
    UniqueFd dialer;
    UniqueFd target = {};  // Not dialed while the link is cut, as a SYN would be lost too.
    std::uint16_t target_port = 0;
    std::optional<Pipe> out = {};
    std::optional<Pipe> in = {};
    std::size_t out_event = 0;  // Index in events_ of the pipe's source; 0 if not polled.
    std::size_t in_event = 0;
  };

  Link& LinkOf(std::size_t from, std::size_t to) { return links_[from * (nodes_ + 1) + to]; }
  void Wake() const;

  // Proxy thread only.
  void Loop();
  void ApplyUpdates() ABSL_LOCKS_EXCLUDED(mu_);
  void Accept(std::size_t node, const Proxy& proxy);
  void Dial(Connection& connection) const;
  void Relay(Connection& connection, Link::Time now);
  void WaitForEvents();

  const std::size_t nodes_;
  const UniqueFd wake_;  // An eventfd.
  std::atomic<bool> stop_ = false;
  std::vector<Proxy> proxies_;

  absl::Mutex mu_;
  std::vector<LinkRules> rules_ ABSL_GUARDED_BY(mu_);  // Parallel to links_.
  LinkRules default_rules_ ABSL_GUARDED_BY(mu_);       // From SetLines().
  std::vector<pid_t> processes_ ABSL_GUARDED_BY(mu_);  // By node; 0: none.

  // Proxy thread only.
  Rng rng_;
  std::vector<Link> links_;  // A from-to matrix that includes unknown_dialer().
  std::vector<pid_t> dialers_;
  DialerSearch search_;
  std::vector<std::unique_ptr<Connection>> connections_;
  std::vector<pollfd> events_;

  Thread thread_;
};

}  // namespace cairn::jepsen
