#include "kv/api/port/net/handshake_thread.h"

#include <absl/synchronization/mutex.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <csignal>
#include <map>
#include <optional>
#include <set>
#include <tuple>

#include "kv/api/port/net/tls_handshake.h"
#include "raft/base/assert.h"
#include "raft/base/errno_text.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {
namespace {

class HandshakeLoop final : public HandshakeThread, private TlsHandshake::Host {
 public:
  using Clock = TlsHandshake::Clock;

  HandshakeLoop(const Options& options, Deliver deliver) : options_(options), deliver_(std::move(deliver)) {}
  ~HandshakeLoop() override { thread_.Stop(); }

  bool StartThread() {
    std::optional<std::uint32_t> registered;
    if (!wake_.valid() || !SetInterest(wake_.get(), kWakeTag, EPOLLIN, registered)) return false;
    thread_ = Thread("cairn-handshake", [this](const std::stop_token& stop) { Run(stop); });
    return true;
  }

  void Add(const ListenAddress& listener, UniqueFd socket) override {
    const absl::MutexLock lock(&mu_);
    if (added_.size() >= options_.max_half_open) return;
    ++connections_;
    added_.emplace_back(&listener, std::move(socket));
    ::eventfd_write(wake_.get(), 1);
  }

  [[nodiscard]] bool has_connections() const override { return connections_ > 0; }

 private:
  static constexpr std::uint64_t kWakeTag = 0;
  static constexpr std::size_t kMaxLookups = 32;
  static constexpr std::chrono::milliseconds kTick{100};
  static constexpr std::chrono::milliseconds kTickWhileWaiting{2};  // For lookups.

  struct Entry {
    std::unique_ptr<TlsHandshake> connection;
    std::optional<std::uint32_t> events;  // As registered.
  };
  using Entries = std::map<std::uint64_t, Entry>;
  using Added = std::vector<std::pair<const ListenAddress*, UniqueFd>>;
  using LookupKey = std::tuple<std::uintptr_t, std::vector<std::string>, std::string>;

  void Run(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { ::eventfd_write(wake_.get(), 1); });
    sigset_t signals;  // A handshake writes without MSG_NOSIGNAL.
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);

    std::array<epoll_event, 128> events{};
    Clock::time_point ticked = Clock::now();
    while (!stop.stop_requested()) {
      const std::chrono::milliseconds tick = lookups_.empty() ? kTick : kTickWhileWaiting;
      const int until_tick = entries_.empty() && lookups_.empty() ? -1 : static_cast<int>(tick.count());
      const int timeout = queued_.empty() ? until_tick : 0;
      const int count = ::epoll_wait(epoll_.get(), events.data(), events.size(), timeout);
      CAIRN_ASSERT(count >= 0 || errno == EINTR, "epoll_wait: {}", ErrnoText(errno));
      for (int i = 0; i < count; ++i) Handle(events[static_cast<std::size_t>(i)]);
      StartNewestHandshake();
      const Clock::time_point now = Clock::now();
      if (now - ticked < tick) continue;
      ticked = now;
      std::erase_if(lookups_, [](const auto& lookup) {
        return lookup.second.wait_for(Clock::duration::zero()) == std::future_status::ready;
      });
      for (auto entry = entries_.begin(); entry != entries_.end();) {
        entry->second.connection->Tick(now);
        Update(entry++);
      }
    }
    entries_.clear();
  }

  void Handle(const epoll_event& event) {
    const std::uint64_t tag = event.data.u64;
    if (tag == kWakeTag) return TakeAdded();
    const auto entry = entries_.find(tag);
    if (entry == entries_.end()) return;  // An earlier event of this round closed it.
    TlsHandshake& connection = *entry->second.connection;
    if (!connection.unstarted()) {
      connection.OnReady(event.events);
    } else if (!queued_.insert(entry->first).second) {
      return Erase(entry);  // The client gave up while it was queued.
    }
    Update(entry);
  }

  // One in each round, so that handshakes in progress finish first. Under overload the newest client is the
  // one most likely to be still waiting when its handshake ends.
  void StartNewestHandshake() {
    if (queued_.empty()) return;
    const auto entry = entries_.find(queued_.extract(std::prev(queued_.end())).value());
    entry->second.connection->OnReady(EPOLLIN);
    Update(entry);
  }

  void TakeAdded() {
    eventfd_t ignored = 0;
    ::eventfd_read(wake_.get(), &ignored);
    Added added;
    {
      const absl::MutexLock lock(&mu_);
      added.swap(added_);
    }
    for (auto& [listener, socket] : added) {
      if (entries_.size() >= options_.max_half_open) Erase(entries_.begin());  // The oldest.
      const auto entry = entries_.try_emplace(next_id_++).first;
      entry->second.connection = std::make_unique<TlsHandshake>(
          static_cast<Host&>(*this), *listener, std::move(socket), Clock::now() + options_.half_open_timeout);
      Update(entry);
    }
  }

  // After every call of a connection; may erase it.
  void Update(Entries::iterator position) {
    auto& [id, entry] = *position;
    const TlsHandshake& connection = *entry.connection;
    if (!connection.unstarted()) queued_.erase(id);
    const std::uint32_t from_client =
        queued_.contains(id) ? std::uint32_t{EPOLLRDHUP} : connection.interest();
    if (connection.done() || !SetInterest(connection.descriptor(), id, from_client, entry.events))
      Erase(position);
  }

  void Erase(Entries::iterator position) {
    queued_.erase(position->first);
    entries_.erase(position);
    --connections_;
  }

  bool SetInterest(int fd, std::uint64_t tag, std::uint32_t events,
                   std::optional<std::uint32_t>& registered) {
    if (registered == events) return true;
    epoll_event event{};
    // A hang-up is reported without being asked for, and would spin this loop during a lookup.
    event.events = events != 0 ? events : std::uint32_t{EPOLLONESHOT};
    event.data.u64 = tag;
    const int operation = std::exchange(registered, events) ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
    return ::epoll_ctl(epoll_.get(), operation, fd, &event) == 0;
  }

  // Connections of one peer share a lookup, so that a silent name server does not use up the limit.
  std::shared_future<bool> Resolve(Lookup lookup, const std::vector<std::string>& names,
                                   const std::string& address) override {
    LookupKey key{reinterpret_cast<std::uintptr_t>(lookup), names, address};
    if (const auto running = lookups_.find(key); running != lookups_.end()) return running->second;
    if (lookups_.size() >= kMaxLookups) return {};
    return lookups_.emplace(std::move(key), std::async(std::launch::async, lookup, names, address))
        .first->second;
  }

  void HandOver(const ListenAddress& listener, DetectedProtocol protocol,
                AcceptedConnection connection) override {
    ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, connection.socket->descriptor(), nullptr);
    deliver_(listener, protocol, std::move(connection));
  }

  const Options options_;
  const Deliver deliver_;
  std::atomic<std::size_t> connections_{0};  // In added_ and entries_.
  UniqueFd epoll_{::epoll_create1(EPOLL_CLOEXEC)};
  UniqueFd wake_{::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
  Thread thread_;

  absl::Mutex mu_;
  Added added_ ABSL_GUARDED_BY(mu_);

  // Used on the loop's thread only.
  Entries entries_;
  std::set<std::uint64_t> queued_;  // Ids of unstarted connections that have input.
  std::uint64_t next_id_ = 1;
  // Held until they finish, because dropping the last reference to one would block.
  std::map<LookupKey, std::shared_future<bool>> lookups_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<HandshakeThread>> HandshakeThread::Start(const Options& options,
                                                                        Deliver deliver) {
  auto loop = std::make_unique<HandshakeLoop>(options, std::move(deliver));
  if (!loop->StartThread())
    return absl::ResourceExhaustedError("cannot start the thread for TLS handshakes: " + ErrnoText(errno));
  return loop;
}

}  // namespace cairn::kv::api
