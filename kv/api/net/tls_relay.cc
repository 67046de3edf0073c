#include "kv/api/net/tls_relay.h"

#include <absl/synchronization/mutex.h>
#include <pthread.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>

#include <array>
#include <csignal>
#include <map>
#include <optional>
#include <set>
#include <thread>
#include <tuple>

#include "kv/api/net/batch_scheduling.h"
#include "kv/api/net/tls_connection.h"
#include "raft/base/assert.h"
#include "raft/base/errno_text.h"

namespace cairn::kv::api {
namespace {

// One thread and its connections.
class ConnectionLoop final : private TlsConnection::Host {
 public:
  using Clock = TlsConnection::Clock;

  // Connections move on to `successor`, if there is one, once they relay. It outlives this loop.
  ConnectionLoop(const TlsRelay::Options& options, TlsRelay::Deliver deliver, ConnectionLoop* successor)
      : options_(options), deliver_(std::move(deliver)), successor_(successor) {}
  ~ConnectionLoop() override {
    Drain(Clock::now());
    Join();
  }

  bool StartThread(const char* name) {
    std::optional<std::uint32_t> registered;
    if (!wake_.valid() || !SetInterest(wake_.get(), kWakeTag, EPOLLIN, registered)) return false;
    thread_ = std::thread([this] { Run(); });
    pthread_setname_np(thread_.native_handle(), name);
    return true;
  }

  void Add(const ListenAddress& listener, UniqueFd socket) {
    const absl::MutexLock lock(&mu_);
    if (end_at_ || added_.size() >= options_.max_half_open) return;
    added_.emplace_back(&listener, std::move(socket));
    ::eventfd_write(wake_.get(), 1);
  }

  void Drain(Clock::time_point deadline) {
    const absl::MutexLock lock(&mu_);
    if (!end_at_) end_at_ = deadline;
    ::eventfd_write(wake_.get(), 1);
  }

  void Join() {  // REQUIRES: Drain().
    if (thread_.joinable()) thread_.join();
  }

 private:
  // A connection's tags are twice its id for the client's socket, and one more for the server's.
  static constexpr std::uint64_t kWakeTag = 0;
  static constexpr std::size_t kMaxLookups = 32;
  static constexpr std::chrono::milliseconds kTick{100};
  static constexpr std::chrono::milliseconds kTickWhileWaiting{2};  // For lookups or checks.
  // After a reload every client is verified again, in slices between which data is relayed.
  static constexpr std::chrono::milliseconds kRecheckSlice{10};

  struct Entry {
    std::unique_ptr<TlsConnection> connection;
    std::optional<std::uint32_t> client_events;  // As registered.
    std::optional<std::uint32_t> server_events;
  };
  using Entries = std::map<std::uint64_t, Entry>;
  using Added = std::vector<std::pair<const ListenAddress*, UniqueFd>>;
  using Adopted = std::vector<std::unique_ptr<TlsConnection>>;
  using LookupKey = std::tuple<std::uintptr_t, std::vector<std::string>, std::string>;

  // Bounded by the limit on descriptors.
  void Adopt(std::unique_ptr<TlsConnection> connection) {
    connection->MoveTo(*this);
    const absl::MutexLock lock(&mu_);
    adopted_.push_back(std::move(connection));
    ::eventfd_write(wake_.get(), 1);
  }

  void Run() {
    sigset_t signals;  // A handshake writes without MSG_NOSIGNAL.
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);

    std::array<epoll_event, 128> events{};
    Clock::time_point ticked = Clock::now();
    BatchScheduling scheduling;
    while (!draining_until_ || (!entries_.empty() && Clock::now() < *draining_until_)) {
      const std::chrono::milliseconds tick =
          lookups_.empty() && recheck_from_ == 0 ? kTick : kTickWhileWaiting;
      const int timeout = queued_.empty() ? static_cast<int>(tick.count()) : 0;
      const int count = ::epoll_wait(epoll_.get(), events.data(), events.size(), timeout);
      CAIRN_ASSERT(count >= 0 || errno == EINTR, "epoll_wait: {}", ErrnoText(errno));
      for (int i = 0; i < count; ++i) Handle(events[static_cast<std::size_t>(i)]);
      StartNewestHandshake();
      const Clock::time_point now = Clock::now();
      if (successor_ == nullptr) scheduling.Update(now);
      if (now - ticked < tick) continue;
      ticked = now;
      std::erase_if(lookups_, [](const auto& lookup) {
        return lookup.second.wait_for(Clock::duration::zero()) == std::future_status::ready;
      });
      ForEach([ticked](TlsConnection& connection) { connection.Tick(ticked); });
      if (RecheckSlice()) ticked = Clock::now();
    }
    entries_.clear();
  }

  // True if some connections are left for the next slice.
  bool RecheckSlice() {
    const Clock::time_point end = Clock::now() + kRecheckSlice;
    auto entry = entries_.lower_bound(recheck_from_);
    while (entry != entries_.end() && Clock::now() < end) {
      entry->second.connection->Recheck();
      Update(entry++);
    }
    recheck_from_ = entry == entries_.end() ? 0 : entry->first;
    return recheck_from_ != 0;
  }

  void Handle(const epoll_event& event) {
    const std::uint64_t tag = event.data.u64;
    if (tag == kWakeTag) return TakeAdded();
    const auto entry = entries_.find(tag / 2);
    if (entry == entries_.end()) return;  // An earlier event of this round closed it.
    TlsConnection& connection = *entry->second.connection;
    if (!connection.unstarted()) {
      tag % 2 == 0 ? connection.OnClientReady(event.events) : connection.OnServerReady(event.events);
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
    entry->second.connection->OnClientReady(EPOLLIN);
    Update(entry);
  }

  void TakeAdded() {
    eventfd_t ignored = 0;
    ::eventfd_read(wake_.get(), &ignored);
    Added added;
    Adopted adopted;
    {
      const absl::MutexLock lock(&mu_);
      added.swap(added_);
      adopted.swap(adopted_);
      draining_until_ = end_at_;
    }
    for (std::unique_ptr<TlsConnection>& connection : adopted) {
      const auto entry = entries_.try_emplace(next_id_++).first;
      entry->second.connection = std::move(connection);
      Update(entry);
    }
    if (draining_until_) return ForEach([](TlsConnection& connection) { connection.Drain(); });
    for (auto& [listener, socket] : added) {
      if (entries_.size() >= options_.max_half_open) Erase(entries_.begin());  // The oldest.
      const auto entry = entries_.try_emplace(next_id_++).first;
      entry->second.connection = std::make_unique<TlsConnection>(
          static_cast<Host&>(*this), *listener, std::move(socket), Clock::now() + options_.half_open_timeout);
      Update(entry);
    }
  }

  void ForEach(const std::function<void(TlsConnection&)>& visit) {
    for (auto entry = entries_.begin(); entry != entries_.end();) {
      visit(*entry->second.connection);
      Update(entry++);
    }
  }

  // After every call of a connection; may erase it.
  void Update(Entries::iterator position) {
    auto& [id, entry] = *position;
    const TlsConnection& connection = *entry.connection;
    if (successor_ != nullptr && connection.relaying()) {
      // The server's socket is new, and not registered yet.
      ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, connection.client_fd(), nullptr);
      successor_->Adopt(std::move(entry.connection));
      return Erase(position);
    }
    if (!connection.unstarted()) queued_.erase(id);
    const std::uint32_t from_client =
        queued_.contains(id) ? std::uint32_t{EPOLLRDHUP} : connection.client_interest();
    const bool open =
        !connection.closed() &&
        SetInterest(connection.client_fd(), 2 * id, from_client, entry.client_events) &&
        SetInterest(connection.server_fd(), 2 * id + 1, connection.server_interest(), entry.server_events);
    if (!open) Erase(position);
  }

  void Erase(Entries::iterator position) {
    queued_.erase(position->first);
    entries_.erase(position);
  }

  bool SetInterest(int fd, std::uint64_t tag, std::uint32_t events,
                   std::optional<std::uint32_t>& registered) {
    if (fd < 0 || registered == events) return true;
    epoll_event event{};
    // A hang-up is reported without being asked for, and would spin this loop while the other side is
    // blocked.
    event.events = events != 0 ? events : std::uint32_t{EPOLLONESHOT};
    event.data.u64 = tag;
    const int operation = std::exchange(registered, events) ? EPOLL_CTL_MOD : EPOLL_CTL_ADD;
    return ::epoll_ctl(epoll_.get(), operation, fd, &event) == 0;
  }

  std::span<char> scratch() override { return scratch_; }

  // Connections of one peer share a lookup, so that a silent name server does not use up the limit.
  std::shared_future<bool> Resolve(Lookup lookup, const std::vector<std::string>& names,
                                   const std::string& address) override {
    LookupKey key{reinterpret_cast<std::uintptr_t>(lookup), names, address};
    if (const auto running = lookups_.find(key); running != lookups_.end()) return running->second;
    if (lookups_.size() >= kMaxLookups) return {};
    return lookups_.emplace(std::move(key), std::async(std::launch::async, lookup, names, address))
        .first->second;
  }

  [[nodiscard]] int max_descriptor() const override { return options_.max_descriptor; }

  void HandOver(const ListenAddress& listener, Protocol protocol, UniqueFd socket,
                std::string first_bytes) override {
    deliver_(listener, protocol, std::move(socket), std::move(first_bytes));
  }

  const TlsRelay::Options options_;
  const TlsRelay::Deliver deliver_;
  ConnectionLoop* const successor_;
  UniqueFd epoll_{::epoll_create1(EPOLL_CLOEXEC)};
  UniqueFd wake_{::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
  std::thread thread_;

  absl::Mutex mu_;
  Added added_ ABSL_GUARDED_BY(mu_);
  Adopted adopted_ ABSL_GUARDED_BY(mu_);
  std::optional<Clock::time_point> end_at_ ABSL_GUARDED_BY(mu_);

  // Used on the loop's thread only.
  Entries entries_;
  std::set<std::uint64_t> queued_;  // Ids of unstarted connections that have input.
  std::uint64_t next_id_ = 1;
  std::uint64_t recheck_from_ = 0;  // An id; 0 unless a round of checks is unfinished.
  // Held until they finish, because dropping the last reference to one would block.
  std::map<LookupKey, std::shared_future<bool>> lookups_;
  std::optional<Clock::time_point> draining_until_;
  std::array<char, 64 << 10> scratch_{};
};

// A handshake costs as much CPU time as hundreds of requests, and anyone can start one. So handshakes have
// their own thread, and a burst of them cannot delay established connections.
class TwoThreadRelay final : public TlsRelay {
 public:
  TwoThreadRelay(const Options& options, Deliver deliver)
      : established_(options, nullptr, nullptr), handshakes_(options, std::move(deliver), &established_) {}

  bool StartThreads() {
    return established_.StartThread("cairn-tls") && handshakes_.StartThread("cairn-handshake");
  }

  void Add(const ListenAddress& listener, UniqueFd socket) override {
    handshakes_.Add(listener, std::move(socket));
  }

  void Drain(std::chrono::steady_clock::time_point deadline) override {
    // First, so that no connection is on its way between the two.
    handshakes_.Drain(std::chrono::steady_clock::now());
    handshakes_.Join();
    established_.Drain(deadline);
  }

 private:
  ConnectionLoop established_;
  ConnectionLoop handshakes_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<TlsRelay>> TlsRelay::Start(const Options& options, Deliver deliver) {
  auto relay = std::make_unique<TwoThreadRelay>(options, std::move(deliver));
  if (!relay->StartThreads())
    return absl::ResourceExhaustedError("cannot start the TLS relay: " + ErrnoText(errno));
  return relay;
}

}  // namespace cairn::kv::api
