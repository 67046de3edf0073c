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

#include "kv/api/net/batch_scheduling.h"
#include "kv/api/net/tls_connection.h"
#include "kv/tls/names.h"
#include "raft/base/assert.h"
#include "raft/base/errno_text.h"

namespace cairn::kv::api {
namespace {

class EpollRelay final : public TlsRelay, private TlsConnection::Host {
 public:
  using Clock = TlsConnection::Clock;

  EpollRelay(const Options& options, Deliver deliver) : options_(options), deliver_(std::move(deliver)) {}
  ~EpollRelay() override {
    Drain(Clock::now());
    if (thread_.joinable()) thread_.join();
  }

  bool StartThread() {
    std::optional<std::uint32_t> registered;
    if (!wake_.valid() || !SetInterest(wake_.get(), kWakeTag, EPOLLIN, registered)) return false;
    thread_ = std::thread([this] { Run(); });
    pthread_setname_np(thread_.native_handle(), "cairn-tls");
    return true;
  }

  void Add(const ListenAddress& listener, UniqueFd socket) override {
    const absl::MutexLock lock(&mu_);
    if (end_at_ || added_.size() >= options_.max_half_open) return;
    added_.emplace_back(&listener, std::move(socket));
    ::eventfd_write(wake_.get(), 1);
  }

  void Drain(Clock::time_point deadline) override {
    const absl::MutexLock lock(&mu_);
    if (!end_at_) end_at_ = deadline;
    ::eventfd_write(wake_.get(), 1);
  }

 private:
  // A connection's tags are twice its id for the client's socket, and one more for the server's.
  static constexpr std::uint64_t kWakeTag = 0;
  static constexpr std::size_t kMaxLookups = 16;
  static constexpr std::chrono::milliseconds kTick{100};
  static constexpr std::chrono::milliseconds kTickDuringLookups{2};

  struct Entry {
    std::unique_ptr<TlsConnection> connection;
    std::optional<std::uint32_t> client_events;  // As registered.
    std::optional<std::uint32_t> server_events;
  };
  using Entries = std::map<std::uint64_t, Entry>;
  using Added = std::vector<std::pair<const ListenAddress*, UniqueFd>>;

  void Run() {
    sigset_t signals;  // OpenSSL writes without MSG_NOSIGNAL.
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);

    std::array<epoll_event, 128> events{};
    Clock::time_point ticked = Clock::now();
    BatchScheduling scheduling;
    while (!draining_until_ || (!entries_.empty() && Clock::now() < *draining_until_)) {
      const std::chrono::milliseconds tick = lookups_.empty() ? kTick : kTickDuringLookups;
      const int count =
          ::epoll_wait(epoll_.get(), events.data(), events.size(), static_cast<int>(tick.count()));
      CAIRN_ASSERT(count >= 0 || errno == EINTR, "epoll_wait: {}", ErrnoText(errno));
      for (int i = 0; i < count; ++i) Handle(events[static_cast<std::size_t>(i)]);
      const Clock::time_point now = Clock::now();
      scheduling.Update(now);
      if (now - ticked < tick) continue;
      ticked = now;
      std::erase_if(lookups_, [](const std::shared_future<bool>& lookup) {
        return lookup.wait_for(Clock::duration::zero()) == std::future_status::ready;
      });
      ForEach([ticked](TlsConnection& connection) { connection.Tick(ticked); });
    }
    entries_.clear();
  }

  void Handle(const epoll_event& event) {
    const std::uint64_t tag = event.data.u64;
    if (tag == kWakeTag) return TakeAdded();
    const auto entry = entries_.find(tag / 2);
    if (entry == entries_.end()) return;  // An earlier event of this round closed it.
    TlsConnection& connection = *entry->second.connection;
    tag % 2 == 0 ? connection.OnClientReady(event.events) : connection.OnServerReady(event.events);
    Update(entry);
  }

  void TakeAdded() {
    eventfd_t ignored = 0;
    ::eventfd_read(wake_.get(), &ignored);
    Added added;
    {
      const absl::MutexLock lock(&mu_);
      added.swap(added_);
      draining_until_ = end_at_;
    }
    if (draining_until_) return ForEach([](TlsConnection& connection) { connection.Drain(); });
    for (auto& [listener, socket] : added) {
      if (half_open_.size() >= options_.max_half_open)
        entries_.erase(half_open_.extract(half_open_.begin()).value());
      const auto entry = entries_.try_emplace(next_id_++).first;
      entry->second.connection = std::make_unique<TlsConnection>(
          static_cast<Host&>(*this), *listener, std::move(socket), Clock::now() + options_.half_open_timeout);
      half_open_.insert(entry->first);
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
    const bool open =
        !connection.closed() &&
        SetInterest(connection.client_fd(), 2 * id, connection.client_interest(), entry.client_events) &&
        SetInterest(connection.server_fd(), 2 * id + 1, connection.server_interest(), entry.server_events);
    if (!open || connection.relaying()) half_open_.erase(id);
    if (!open) entries_.erase(position);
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

  std::shared_future<bool> Resolve(std::vector<std::string> names, std::string address) override {
    if (lookups_.size() >= kMaxLookups) return {};
    return lookups_.emplace_back(
        std::async(std::launch::async, &tls::ResolvesTo, std::move(names), std::move(address)));
  }

  [[nodiscard]] int max_descriptor() const override { return options_.max_descriptor; }

  void HandOver(const ListenAddress& listener, Protocol protocol, UniqueFd socket,
                std::string first_bytes) override {
    deliver_(listener, protocol, std::move(socket), std::move(first_bytes));
  }

  const Options options_;
  const Deliver deliver_;
  UniqueFd epoll_{::epoll_create1(EPOLL_CLOEXEC)};
  UniqueFd wake_{::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC)};
  std::thread thread_;

  absl::Mutex mu_;
  Added added_ ABSL_GUARDED_BY(mu_);
  std::optional<Clock::time_point> end_at_ ABSL_GUARDED_BY(mu_);

  // The thread's own.
  Entries entries_;
  std::set<std::uint64_t> half_open_;
  std::uint64_t next_id_ = 1;
  // Held until they finish, because dropping the last reference to one would block.
  std::vector<std::shared_future<bool>> lookups_;
  std::optional<Clock::time_point> draining_until_;
  std::array<char, 64 << 10> scratch_{};
};

}  // namespace

absl::StatusOr<std::unique_ptr<TlsRelay>> TlsRelay::Start(const Options& options, Deliver deliver) {
  auto relay = std::make_unique<EpollRelay>(options, std::move(deliver));
  if (!relay->StartThread())
    return absl::ResourceExhaustedError("cannot start the TLS relay: " + ErrnoText(errno));
  return relay;
}

}  // namespace cairn::kv::api
