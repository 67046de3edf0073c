#pragma once

#include <absl/synchronization/mutex.h>
#include <absl/time/time.h>

#include <cstdlib>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <string>
#include <thread>
#include <utility>
#include <vector>

#include "kv/api/port/peer/peer_port_server.h"
#include "raft/replica/ports.h"
#include "raft/transport/transport.h"

namespace cairn::raft::testing {

// The timeout for expected events. Shorter under sabotage, where they may never occur.
inline const absl::Duration kTimeout = absl::Seconds(
    std::getenv("CAIRN_SABOTAGE") == nullptr ? 20 : 3);  // NOLINT(concurrency-mt-unsafe): one thread yet.

// Records a transport's events and log messages, for tests to wait on. Thread-safe.
class Recorder final : public ReplicaEvents {
 public:
  struct Received {
    NodeId from;
    PeerMessage message;
  };
  struct SnapshotArrival {
    NodeId from;
    Term term;
    std::unique_ptr<SnapshotSink> sink;
  };
  struct Recorded {
    NodeId member;
    Incarnation incarnation;
    TransportHooks::IncarnationFrom from;
    friend bool operator==(const Recorded&, const Recorded&) = default;
  };
  // Everything so far.
  struct Seen {
    std::vector<Received> messages;
    std::map<NodeId, int> unreachable;
    std::map<NodeId, int> broken;
    std::vector<std::pair<NodeId, std::optional<Index>>> sent;
    std::vector<SnapshotArrival> arrived;
    std::vector<Recorded> recorded;
    int not_recorded = 0;  // While the disk was full.
    std::vector<std::string> notices;

    [[nodiscard]] int NoticesWith(std::string_view text) const;
  };

  // Whether `condition` came true in time.
  bool WaitFor(const std::function<bool(const Seen&)>& condition);

  // Under the lock.
  template <typename Inspect>
  auto With(const Inspect& look) {
    absl::MutexLock lock(&mu_);
    return look(seen_);
  }

  // All notices, one per line, for failure messages.
  std::string notices();

  // While held, OnPeerMessages() does not return: a replica (and so a stream) that is stuck.
  void Hold();
  void Release();

  // While it is full, no incarnation can be recorded.
  void SetDiskFull(bool full);

  // Hooks that record.
  TransportHooks hooks();

  void OnLogPersisted(WriteNumber /*number*/) override {}
  void OnApplied(Index /*index*/) override {}
  void OnInstalled(SnapshotMeta /*meta*/) override {}
  void OnFlushed(EntryId /*flushed*/) override {}
  void OnPeerMessages(NodeId from, std::vector<PeerMessage> messages) override;
  void OnPeerUnreachable(NodeId peer) override;
  void OnStreamBroken(NodeId peer) override;
  void OnSnapshotSent(NodeId to, std::optional<Index> index) override;
  void OnSnapshotReceived(NodeId from, Term term, std::unique_ptr<SnapshotSink> sink) override;
  void OnFatal(absl::Status /*status*/) override {}

 private:
  absl::Mutex mu_;
  Seen seen_;
  bool held_ = false;
  bool disk_full_ = false;
};

// A transport on a free loopback port, which it keeps across restarts.
class TestMember {
 public:
  explicit TestMember(std::uint64_t id, std::uint64_t cluster = 100, std::uint64_t incarnation = 0);

  // Starts or restarts with the current `options`.
  absl::Status Start();
  void StopThreads();  // The transport can still be called.
  void Stop();
  ~TestMember() { Stop(); }

  [[nodiscard]] PeerPort::Peer AsPeer(bool with_incarnation = true) const;
  [[nodiscard]] NodeId id() const { return options.self; }
  [[nodiscard]] std::string url() const { return url_; }
  [[nodiscard]] std::uint16_t port() const;
  [[nodiscard]] PeerStats StatsOf(NodeId peer) const;

  TransportOptions options;
  kv::api::PeerPortServer::Options server_options;
  Recorder recorder;
  TransportHooks hooks = recorder.hooks();
  std::unique_ptr<Transport> transport;

 private:
  std::unique_ptr<kv::api::PeerPortServer> server_;
  std::string url_;
};

// Starts all of them and makes each know the others.
void Connect(const std::vector<TestMember*>& members);

// Waits until the stream between the two is up on both sides.
bool WaitUntilConnected(TestMember& a, TestMember& b);

// A message identified by the index `number`, with an entry of `bytes` bytes.
PeerMessage Numbered(std::uint64_t number, std::size_t bytes = 0);
std::uint64_t NumberOf(const PeerMessage& message);

PeerMessage Heartbeat(std::uint64_t round);

}  // namespace cairn::raft::testing
