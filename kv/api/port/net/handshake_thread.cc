#include "kv/api/port/net/handshake_thread.h"

#include <absl/synchronization/mutex.h>
#include <openssl/err.h>
#include <poll.h>
#include <pthread.h>
#include <sys/socket.h>

#include <array>
#include <atomic>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <future>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <tuple>
#include <vector>

#include "kv/api/port/net/event_loop.h"
#include "kv/api/port/net/first_bytes.h"
#include "kv/api/port/net/listen_address.h"
#include "kv/api/port/net/socket.h"
#include "kv/tls/address_lookup.h"
#include "kv/tls/names.h"
#include "kv/tls/source.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::kv::api {
namespace {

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

  // `deadline` is for the handshake and the first bytes. The references outlive this.
  TlsHandshake(Host& host, EventLoop& loop, const ListenAddress& listener, UniqueFd socket,
               Clock::time_point deadline);
  TlsHandshake(const TlsHandshake&) = delete;
  TlsHandshake& operator=(const TlsHandshake&) = delete;

  // Runs `ready` when OnReady() can continue. Returns false instead during a lookup, which Tick() continues.
  [[nodiscard]] bool Await(EventLoop::Job ready);
  void OnReady();
  void Tick(Clock::time_point now);  // Timeouts and finished lookups.

  [[nodiscard]] int descriptor() const { return socket_ != nullptr ? socket_->descriptor() : client_.get(); }
  [[nodiscard]] bool ClientHasClosed() const;  // Also if its input is unread.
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
  std::unique_ptr<Socket> socket_;  // Takes over client_ and session_ after the handshake.
  std::optional<DescriptorWatch> watch_;
  std::vector<std::shared_future<bool>> lookups_;  // One match suffices.
  State state_ = State::kHandshake;
  Clock::time_point deadline_;
  std::string first_bytes_;
  bool read_needs_write_ = false;  // The handshake has a message to send first.
};

// For a client to close its side after we have closed ours.
constexpr std::chrono::seconds kLingerTimeout{5};

TlsHandshake::TlsHandshake(Host& host, EventLoop& loop, const ListenAddress& listener, UniqueFd socket,
                           Clock::time_point deadline)
    : host_(host),
      listener_(listener),
      client_(std::move(socket)),
      credentials_(listener.tls->current()),
      session_(credentials_->NewServerSession(handshake_)),
      deadline_(deadline) {
  if (session_ == nullptr || SSL_set_fd(session_.get(), client_.get()) != 1 ||
      !watch_.emplace(loop, client_.get()).valid()) {
    state_ = State::kDone;
    return;
  }
  if (!listener.path.empty()) {
    address_ = "127.0.0.1";  // A local peer's certificate must match this address.
    peer_ = "unix:" + listener.path;
    return;
  }
  const std::optional<RemoteAddress> remote = RemoteAddressOf(client_.get());
  if (!remote) {
    state_ = State::kDone;
    return;
  }
  address_ = remote->ip;
  peer_ = remote->with_port;
}

bool TlsHandshake::unstarted() const {
  return state_ == State::kHandshake && BIO_number_written(SSL_get_wbio(session_.get())) == 0;
}

bool TlsHandshake::ClientHasClosed() const {
  pollfd socket{.fd = descriptor(), .events = 0, .revents = 0};
  if (unstarted()) socket.events = POLLRDHUP;  // After the handshake, a client may half-close.
  return ::poll(&socket, 1, 0) > 0;
}

bool TlsHandshake::Await(EventLoop::Job ready) {
  if (state_ == State::kLookup) return false;
  if (state_ == State::kHandshake && read_needs_write_) {
    watch_->AwaitWritable(std::move(ready));
  } else {
    watch_->AwaitReadable(std::move(ready));
  }
  return true;
}

void TlsHandshake::OnReady() {
  if (state_ == State::kHandshake) return Handshake();
  if (state_ == State::kLinger) return Discard();
  if (state_ == State::kDetect) Detect();
}

void TlsHandshake::Handshake() {
  ERR_clear_error();
  const int error = SSL_get_error(session_.get(), SSL_do_handshake(session_.get()));
  read_needs_write_ = error == SSL_ERROR_WANT_WRITE;
  if (error == SSL_ERROR_WANT_READ || error == SSL_ERROR_WANT_WRITE) return;
  if (error == SSL_ERROR_NONE) return CheckAddress();
  if (!handshake_.rejection.ok()) return Reject(MessageOf(handshake_.rejection));
  // A TCP health check connects and closes.
  if (BIO_number_read(SSL_get_rbio(session_.get())) == 0) return Linger();
  if (error != SSL_ERROR_SSL) return Reject("the client closed the connection during the handshake");
  const int reason = ERR_GET_REASON(ERR_peek_error());
  const bool plain = reason == SSL_R_HTTP_REQUEST || reason == SSL_R_WRONG_VERSION_NUMBER;
  Reject(plain ? "the client does not speak TLS; it needs an https:// URL" : tls::TakeOpenSslError());
}

void TlsHandshake::CheckAddress() {
  X509* const leaf = SSL_get0_peer_certificate(session_.get());
  if (leaf == nullptr || !credentials_->policy().check_client_address) return BeginDetection();
  const tls::AlternativeNames names = tls::AlternativeNamesOf(*leaf);
  if (!names.has_hosts() || tls::IsValidForHost(*leaf, address_)) return BeginDetection();
  if (!names.dns.empty()) {
    if (tls::MatchesHostsFile(names.dns, address_)) return BeginDetection();
    // In parallel, since a name server may time out for one zone only.
    for (const Host::Lookup kind : {&tls::MatchesForwardLookup, &tls::MatchesReverseLookup}) {
      std::shared_future<bool> lookup = host_.Resolve(kind, names.dns, address_);
      if (lookup.valid()) lookups_.push_back(std::move(lookup));
    }
    if (lookups_.empty()) return Reject("too many DNS lookups of certificate names are in flight");
  }
  state_ = State::kLookup;
  CollectLookups();
}

void TlsHandshake::CollectLookups() {
  bool matches = false;
  std::erase_if(lookups_, [&matches](const std::shared_future<bool>& lookup) {
    const bool finished = lookup.wait_for(Clock::duration::zero()) == std::future_status::ready;
    matches = matches || (finished && lookup.get());
    return finished;
  });
  if (matches) {
    lookups_.clear();
    BeginDetection();
  } else if (lookups_.empty()) {
    Reject("no subject alternative name of the certificate matches " + address_);
  }
}

void TlsHandshake::BeginDetection() {
  auto stream = TlsStream::Open(std::move(session_), client_.get(), listener_.tls, credentials_);
  if (stream == nullptr) return Reject("out of memory");
  socket_ = std::make_unique<Socket>(std::move(client_), std::move(stream));
  state_ = State::kDetect;
  Detect();
}

void TlsHandshake::Detect() {
  std::array<char, 4096> buffer;
  DetectedProtocol protocol = DetectedProtocol::kNeedMore;
  while (protocol == DetectedProtocol::kNeedMore) {
    const ReadResult read = socket_->Read(buffer);
    if (read.closed()) return Linger();
    if (read.bytes == 0) return;
    protocol = ClassifyFirstBytes(first_bytes_.append(buffer.data(), read.bytes));
  }
  socket_->RecheckTrust();  // A client could hold its handshake open across a reload.
  if (protocol == DetectedProtocol::kUnknown || socket_->failed()) return Linger();
  state_ = State::kDone;
  if (Clock::now() >= deadline_) return;
  watch_.reset();  // Before another thread can close the descriptor.
  host_.HandOver(listener_, protocol, {.socket = std::move(socket_), .first_bytes = std::move(first_bytes_)});
}

void TlsHandshake::Tick(Clock::time_point now) {
  if (now >= deadline_) {
    if (state_ == State::kHandshake) Reject("the handshake timed out");
    if (state_ == State::kLookup) Reject("the DNS lookup of the certificate's names timed out");
    state_ = State::kDone;
  }
  if (state_ == State::kLookup) CollectLookups();
}

void TlsHandshake::Reject(std::string_view cause) {
  listener_.tls->RecordFailure(peer_, cause);
  Linger();
}

// Closing with unread input would reset the connection, and the client would lose our alert.
void TlsHandshake::Linger() {
  ::shutdown(descriptor(), SHUT_WR);
  state_ = State::kLinger;
  deadline_ = Clock::now() + kLingerTimeout;
}

void TlsHandshake::Discard() {
  std::array<char, 16 << 10> buffer;
  const ssize_t got = ::recv(descriptor(), buffer.data(), buffer.size(), 0);
  if (got == 0 || (got < 0 && errno != EAGAIN && errno != EINTR)) state_ = State::kDone;
}

class HandshakeLoop final : public HandshakeThread, private TlsHandshake::Host {
 public:
  using Clock = TlsHandshake::Clock;

  HandshakeLoop(const Options& options, Deliver deliver) : options_(options), deliver_(std::move(deliver)) {
    thread_ = Thread("cairn-accept", [this](const std::stop_token& stop) { Run(stop); });
  }
  ~HandshakeLoop() override { thread_.Stop(); }

  void Add(const ListenAddress& listener, UniqueFd socket) override {
    const absl::MutexLock lock(&mu_);
    if (added_.size() >= options_.max_half_open) return;
    ++connections_;
    added_.emplace_back(&listener, std::move(socket));
    if (added_.size() == 1) loop_.Post([this] { TakeAdded(); });
  }

  [[nodiscard]] bool has_connections() const override { return connections_ > 0; }

 private:
  static constexpr std::size_t kMaxLookups = 32;
  static constexpr std::chrono::milliseconds kTick{100};
  static constexpr std::chrono::milliseconds kTickWhileWaiting{2};  // For lookups.

  struct Entry {
    std::unique_ptr<TlsHandshake> connection;
    bool waiting = false;
  };
  using Entries = std::map<std::uint64_t, Entry>;
  using Added = std::vector<std::pair<const ListenAddress*, UniqueFd>>;
  using LookupKey = std::tuple<std::uintptr_t, std::vector<std::string>, std::string>;

  void Run(const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { loop_.Post([] {}); });
    sigset_t signals;  // A handshake writes without MSG_NOSIGNAL.
    sigemptyset(&signals);
    sigaddset(&signals, SIGPIPE);
    pthread_sigmask(SIG_BLOCK, &signals, nullptr);

    Clock::time_point ticked = Clock::now();
    Clock::time_point swept = ticked;
    while (!stop.stop_requested()) {
      const std::chrono::milliseconds tick = lookups_.empty() ? kTick : kTickWhileWaiting;
      if (entries_.empty() && lookups_.empty()) {
        loop_.RunOne();
      } else if (queued_.empty()) {
        loop_.RunOneUntil(Clock::now() + tick);
      }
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
      if (now - swept < kTick) continue;
      swept = now;
      EraseAbandoned();
    }
    entries_.clear();
  }

  // Asio cannot wait for a hang-up alone, so connections in the queue or in a lookup are polled for one.
  void EraseAbandoned() {
    for (auto next = entries_.begin(); next != entries_.end();) {
      const auto entry = next++;
      if (!entry->second.waiting && entry->second.connection->ClientHasClosed()) Erase(entry);
    }
  }

  void Handle(std::uint64_t id) {
    const auto entry = entries_.find(id);
    if (entry == entries_.end()) return;  // Closed during the wait.
    entry->second.waiting = false;
    if (entry->second.connection->unstarted()) {
      queued_.insert(id);
      return;
    }
    entry->second.connection->OnReady();
    Update(entry);
  }

  // One in each round, so that handshakes in progress finish first. Under overload the newest client is the
  // one most likely to be still waiting when its handshake ends.
  void StartNewestHandshake() {
    if (!queued_.empty()) loop_.RunReady();
    if (queued_.empty()) return;
    const auto entry = entries_.find(queued_.extract(std::prev(queued_.end())).value());
    // With nobody waiting, the handshake of a client that has closed still runs, to report why it fails.
    if (!queued_.empty() && entry->second.connection->ClientHasClosed()) return Erase(entry);
    entry->second.connection->OnReady();
    Update(entry);
  }

  void TakeAdded() {
    Added added;
    {
      const absl::MutexLock lock(&mu_);
      added.swap(added_);
    }
    for (auto& [listener, socket] : added) {
      if (entries_.size() >= options_.max_half_open) Erase(entries_.begin());  // The oldest.
      const auto entry = entries_.try_emplace(next_id_++).first;
      entry->second.connection =
          std::make_unique<TlsHandshake>(static_cast<Host&>(*this), loop_, *listener, std::move(socket),
                                         Clock::now() + options_.half_open_timeout);
      Update(entry);
    }
  }

  // After every call of a connection; may erase it.
  void Update(Entries::iterator position) {
    const std::uint64_t id = position->first;
    Entry& entry = position->second;
    if (entry.connection->done()) return Erase(position);
    if (!entry.waiting && !queued_.contains(id))
      entry.waiting = entry.connection->Await([this, id] { Handle(id); });
  }

  void Erase(Entries::iterator position) {
    queued_.erase(position->first);
    entries_.erase(position);
    --connections_;
  }

  // Connections of one peer share a lookup, so that a silent name server does not use up the limit.
  std::shared_future<bool> Resolve(Lookup lookup, const std::vector<std::string>& names,
                                   const std::string& address) override {
    LookupKey key{reinterpret_cast<std::uintptr_t>(lookup), names, address};
    if (const auto running = lookups_.find(key); running != lookups_.end()) return running->second;
    if (lookups_.size() >= kMaxLookups) return {};
    std::packaged_task task(lookup);
    std::shared_future<bool> result = task.get_future();
    // Detached, because a lookup cannot be interrupted, and a stop must not wait for the name server.
    Thread(Thread::kInheritedName, [run = std::move(task), names, address]() mutable {
      run(names, address);
    }).Detach();
    return lookups_.emplace(std::move(key), std::move(result)).first->second;
  }

  void HandOver(const ListenAddress& listener, DetectedProtocol protocol,
                AcceptedConnection connection) override {
    deliver_(listener, protocol, std::move(connection));
  }

  const Options options_;
  const Deliver deliver_;
  std::atomic<std::size_t> connections_{0};  // In added_ and entries_.
  EventLoop loop_;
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

std::unique_ptr<HandshakeThread> HandshakeThread::Start(const Options& options, Deliver deliver) {
  return std::make_unique<HandshakeLoop>(options, std::move(deliver));
}

}  // namespace cairn::kv::api
