#include "kv/api/port/net/acceptor.h"

#include <absl/status/statusor.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/epoll.h>
#include <sys/eventfd.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <string>

#include "kv/api/port/net/first_bytes.h"
#include "raft/base/assert.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/base/unique_fd.h"

namespace cairn::kv::api {
namespace {

// Returns a non-blocking socket that listens at `path`, replacing a stale socket file but no other file.
// Unavailable if the path is in use. The caller removes the file. Any thread.
absl::StatusOr<UniqueFd> ListenOnUnixSocket(const std::string& path, int backlog) {
  const auto failure = [&path](int error) {
    return absl::Status(
        error == EADDRINUSE ? absl::StatusCode::kUnavailable : absl::StatusCode::kInvalidArgument,
        fmt::format("cannot listen on {}: {}", path, ErrnoText(error)));
  };
  sockaddr_un name{};
  name.sun_family = AF_UNIX;
  if (path.size() >= sizeof(name.sun_path)) return failure(ENAMETOOLONG);
  path.copy(name.sun_path, path.size());
  const auto* const address = reinterpret_cast<const sockaddr*>(&name);
  constexpr int kType = SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC;

  struct stat file{};
  if (::lstat(path.c_str(), &file) == 0 && S_ISSOCK(file.st_mode)) {
    const UniqueFd probe(::socket(AF_UNIX, kType, 0));
    if (::connect(probe.get(), address, sizeof(name)) != 0 && errno == ECONNREFUSED) ::unlink(path.c_str());
  }
  UniqueFd socket(::socket(AF_UNIX, kType, 0));
  if (!socket.valid() || ::bind(socket.get(), address, sizeof(name)) != 0 ||
      ::listen(socket.get(), backlog) != 0)
    return failure(errno);
  return socket;
}

constexpr int kBacklog = 1024;
constexpr char kTlsHandshakeRecord = 0x16;  // RFC 8446 §5.1. No HTTP request begins with it.
constexpr std::size_t kReadBytes = 4096;    // A client's preface, settings and first headers in one read.
constexpr std::chrono::milliseconds kOutOfDescriptorsPause{100};

absl::Status SystemError(const std::string& what, int error) {
  return absl::UnavailableError(what + ": " + ErrnoText(error));
}

// Returns false and sets errno on failure.
[[nodiscard]] bool Watch(int epoll, int fd) {
  epoll_event event{};
  event.events = EPOLLIN;
  event.data.fd = fd;
  return ::epoll_ctl(epoll, EPOLL_CTL_ADD, fd, &event) == 0;
}

std::uint16_t BoundPort(int fd) {
  sockaddr_storage address{};
  socklen_t length = sizeof(address);
  if (::getsockname(fd, reinterpret_cast<sockaddr*>(&address), &length) != 0) return 0;
  if (address.ss_family == AF_INET) return ntohs(reinterpret_cast<sockaddr_in*>(&address)->sin_port);
  return ntohs(reinterpret_cast<sockaddr_in6*>(&address)->sin6_port);
}

void SetTcpOptions(int fd) {
  const int on = 1;
  ::setsockopt(fd, IPPROTO_TCP, TCP_NODELAY, &on, sizeof(on));
  // Frees the watches of a host that vanished, and keeps idle connections in NAT tables. The period is
  // etcd's.
  const int seconds = 30;
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPIDLE, &seconds, sizeof(seconds));
  ::setsockopt(fd, IPPROTO_TCP, TCP_KEEPINTVL, &seconds, sizeof(seconds));
  ::setsockopt(fd, SOL_SOCKET, SO_KEEPALIVE, &on, sizeof(on));
}

// A listening socket, or an errno.
struct ListenResult {
  UniqueFd socket;
  int error = 0;
};

ListenResult ListenOn(const addrinfo& address) {
  UniqueFd socket(
      ::socket(address.ai_family, address.ai_socktype | SOCK_NONBLOCK | SOCK_CLOEXEC, address.ai_protocol));
  if (!socket.valid()) return {.socket = {}, .error = errno};
  const int on = 1;
  // Restarting must not wait for the old process's connections to leave TIME_WAIT.
  ::setsockopt(socket.get(), SOL_SOCKET, SO_REUSEADDR, &on, sizeof(on));
  if (address.ai_family == AF_INET6) {
    const int off = 0;  // Makes the wildcard address dual-stack.
    ::setsockopt(socket.get(), IPPROTO_IPV6, IPV6_V6ONLY, &off, sizeof(off));
  }
  if (::bind(socket.get(), address.ai_addr, address.ai_addrlen) != 0) return {.socket = {}, .error = errno};
  if (::listen(socket.get(), kBacklog) != 0) return {.socket = {}, .error = errno};
  return {.socket = std::move(socket), .error = 0};
}

absl::StatusOr<UniqueFd> ListenOnTcp(const ListenAddress& address) {
  const std::string port = std::to_string(address.port);
  const std::string name = (address.host.empty() ? "*" : address.host) + ":" + port;
  addrinfo hints{};
  hints.ai_family = AF_UNSPEC;
  hints.ai_socktype = SOCK_STREAM;
  hints.ai_flags = AI_PASSIVE;
  addrinfo* found = nullptr;
  const int resolved =
      ::getaddrinfo(address.host.empty() ? nullptr : address.host.c_str(), port.c_str(), &hints, &found);
  if (resolved != 0) {
    return absl::UnavailableError("cannot listen on " + name + ": " + ::gai_strerror(resolved));
  }
  const std::unique_ptr<addrinfo, decltype(&::freeaddrinfo)> addresses(found, &::freeaddrinfo);
  // The wildcard resolves to 0.0.0.0 and ::; prefer the latter, which is dual-stack. A host name uses its
  // first address that can be bound.
  int error = 0;
  for (const bool want_ipv6 : {address.host.empty(), !address.host.empty()}) {
    for (const addrinfo* one = addresses.get(); one != nullptr; one = one->ai_next) {
      if ((one->ai_family == AF_INET6) != want_ipv6) continue;
      ListenResult result = ListenOn(*one);
      if (result.socket.valid()) return std::move(result.socket);
      error = result.error;
      // Falling back to another address would split the clients between two processes.
      if (error == EADDRINUSE && !address.host.empty()) return SystemError("cannot listen on " + name, error);
    }
  }
  return SystemError("cannot listen on " + name, error);
}

bool IsSameSocket(const ListenAddress& a, const ListenAddress& b) {
  return a.host == b.host && a.port == b.port && a.path == b.path && (a.port != 0 || !a.path.empty()) &&
         a.serves_grpc == b.serves_grpc;
}

}  // namespace

absl::StatusOr<std::unique_ptr<Acceptor>> Acceptor::Bind(Options options) {
  auto acceptor = std::unique_ptr<Acceptor>(new Acceptor(std::move(options)));
  acceptor->epoll_ = UniqueFd(::epoll_create1(EPOLL_CLOEXEC));
  if (!acceptor->epoll_.valid()) return SystemError("epoll_create1", errno);
  acceptor->stop_event_ = UniqueFd(::eventfd(0, EFD_NONBLOCK | EFD_CLOEXEC));
  if (!acceptor->stop_event_.valid()) return SystemError("eventfd", errno);
  for (const ListenAddress& address : acceptor->options_.listen) {
    CAIRN_RETURN_IF_ERROR(acceptor->AddListener(address));
  }
  CAIRN_RETURN_IF_ERROR(acceptor->StartHandshakeThreads());
  return acceptor;
}

absl::Status Acceptor::StartHandshakeThreads() {
  if (std::ranges::all_of(options_.listen, [](const ListenAddress& each) { return each.tls == nullptr; })) {
    return absl::OkStatus();
  }
  const HandshakeThread::Options options{
      .max_half_open = std::max<std::size_t>(1, options_.max_half_open / options_.tls_threads),
      .half_open_timeout = options_.half_open_deadline};
  while (handshakes_.size() < options_.tls_threads) {
    CAIRN_ASSIGN_OR_RETURN(handshakes_.emplace_back(),
                           HandshakeThread::Start(options, std::bind_front(&Acceptor::Deliver, this)));
  }
  return absl::OkStatus();
}

absl::Status Acceptor::AddListener(const ListenAddress& address) {
  const auto slot = address.tls != nullptr ? &Listener::tls : &Listener::plain;
  auto listener = std::ranges::find_if(listeners_, [&](const Listener& each) {
    return each.*slot == nullptr && IsSameSocket(each.address(), address);
  });
  if (listener == listeners_.end()) {
    CAIRN_ASSIGN_OR_RETURN(UniqueFd socket, address.path.empty()
                                                ? ListenOnTcp(address)
                                                : ListenOnUnixSocket(address.path, kBacklog));
    listener = listeners_.insert(listener, Listener{.socket = std::move(socket)});
  }
  (*listener).*slot = &address;
  ports_.push_back(address.path.empty() ? BoundPort(listener->fd()) : std::uint16_t{0});
  return absl::OkStatus();
}

Acceptor::~Acceptor() { Stop(); }

void Acceptor::Start(Receiver http2, Receiver http1) {
  CAIRN_ASSERT(!thread_.started(), "started twice");
  http2_ = std::move(http2);
  http1_ = std::move(http1);
  const bool watched = Watch(epoll_.get(), stop_event_.get());
  CAIRN_ASSERT(watched, "epoll_ctl(add): {}", ErrnoText(errno));
  SetListening(true);
  StartThread();
}

void Acceptor::StartThread() {
  thread_ = Thread("cairn-accept", [this] { Run(); });
}

void Acceptor::JoinThread() {
  const int result = ::eventfd_write(stop_event_.get(), 1);
  CAIRN_ASSERT(result == 0, "eventfd: {}", ErrnoText(errno));
  thread_.Stop();
  eventfd_t ignored = 0;
  ::eventfd_read(stop_event_.get(), &ignored);
}

// The entries stay, because half-open connections refer to them.
void Acceptor::CloseListeners() {
  for (Listener& listener : listeners_) {
    if (listener.socket.valid() && !listener.address().path.empty())
      ::unlink(listener.address().path.c_str());
    listener.socket.reset();
  }
}

void Acceptor::StopListening() {
  if (!thread_.started()) return;
  JoinThread();
  for (const Listener& listener : listeners_) AcceptAll(listener);  // Closing would reset its backlog.
  CloseListeners();
  StartThread();
}

bool Acceptor::HasUndeliveredConnections() const {
  return half_open() > 0 || std::ranges::any_of(handshakes_, &HandshakeThread::has_connections);
}

void Acceptor::Stop() {
  if (thread_.started()) JoinThread();
  CloseListeners();
  half_open_.clear();
  by_fd_.clear();
  half_open_count_.store(0, std::memory_order_relaxed);
  const absl::MutexLock lock(&deliver_mu_);
  stopped_ = true;
}

void Acceptor::SetListening(bool on) {
  if (listening_ == on) return;
  listening_ = on;
  for (const Listener& listener : listeners_) {
    if (!on) {
      ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, listener.fd(), nullptr);
    } else if (!Watch(epoll_.get(), listener.fd()) && errno != EEXIST) {
      listening_ = false;  // Retried later; registered listeners stay registered.
      resume_at_ = Clock::now() + kOutOfDescriptorsPause;
    }
  }
}

int Acceptor::WaitMilliseconds(Clock::time_point now) const {
  Clock::time_point until = Clock::time_point::max();
  if (!half_open_.empty()) until = half_open_.front().deadline;
  if (!listening_) until = std::min(until, resume_at_);
  if (until == Clock::time_point::max()) return -1;
  const auto wait = std::chrono::ceil<std::chrono::milliseconds>(until - now).count();
  return static_cast<int>(std::clamp<std::int64_t>(wait, 0, 60'000));
}

void Acceptor::Run() {
  std::array<epoll_event, 64> events{};
  for (;;) {
    const int count =
        ::epoll_wait(epoll_.get(), events.data(), events.size(), WaitMilliseconds(Clock::now()));
    CAIRN_ASSERT(count >= 0 || errno == EINTR, "epoll_wait: {}", ErrnoText(errno));
    for (int i = 0; i < count; ++i) {
      const int fd = events[static_cast<std::size_t>(i)].data.fd;
      if (fd == stop_event_.get()) return;
      if (by_fd_.contains(fd)) {
        ReadFirstBytes(fd);
      } else if (const auto listener = std::ranges::find(listeners_, fd, &Listener::fd);
                 listener != listeners_.end()) {
        AcceptAll(*listener);
      }
      // Otherwise an earlier event of this round closed it.
    }
    const auto now = Clock::now();
    DropExpired(now);
    if (!listening_ && now >= resume_at_) SetListening(true);
  }
}

void Acceptor::AcceptAll(const Listener& listener) {
  for (;;) {
    UniqueFd socket(::accept4(listener.fd(), nullptr, nullptr, SOCK_NONBLOCK | SOCK_CLOEXEC));
    if (socket.valid() && socket.get() >= options_.max_descriptor) {
      if (options_.on_exhausted) options_.on_exhausted(ErrnoText(EMFILE));
      continue;
    }
    if (socket.valid()) {
      if (options_.admits && !options_.admits(socket.get())) continue;
      // Silent connections must not take the last descriptor.
      if (socket.get() == options_.max_descriptor - 1) DropOlderHalf();
      Admit(listener, std::move(socket));
      continue;
    }
    if (errno == EINTR || errno == ECONNABORTED) continue;
    if (errno == EMFILE || errno == ENFILE || errno == ENOBUFS || errno == ENOMEM) {
      if (options_.on_exhausted) options_.on_exhausted(ErrnoText(errno));
      // The connection stays in the backlog, so epoll would spin. Pause until descriptors may be free again.
      SetListening(false);
      resume_at_ = Clock::now() + kOutOfDescriptorsPause;
    }
    return;
  }
}

void Acceptor::BeginHandshake(const ListenAddress& address, UniqueFd socket) {
  handshakes_[next_handshake_++ % handshakes_.size()]->Add(address, std::move(socket));
}

void Acceptor::Admit(const Listener& listener, UniqueFd socket) {
  if (listener.address().path.empty()) SetTcpOptions(socket.get());
  if (listener.plain == nullptr) return BeginHandshake(*listener.tls, std::move(socket));
  if (half_open_.size() >= options_.max_half_open) Take(half_open_.begin());
  const int fd = socket.get();
  if (!Watch(epoll_.get(), fd)) return;  // Closes only this connection.
  half_open_.push_back({.listener = &listener,
                        .socket = std::move(socket),
                        .bytes = {},
                        .deadline = Clock::now() + options_.half_open_deadline});
  by_fd_[fd] = std::prev(half_open_.end());
  half_open_count_.store(half_open_.size(), std::memory_order_relaxed);
  ReadFirstBytes(fd);  // Usually they are there already, and epoll is not needed.
}

void Acceptor::ReadFirstBytes(int fd) {
  const auto connection = by_fd_.at(fd);
  std::array<char, kReadBytes> buffer;
  const ListenAddress* const secure = connection->bytes.empty() ? connection->listener->tls : nullptr;
  // Peeks, because the handshake reads from the socket itself.
  ssize_t got = ::recv(fd, buffer.data(), buffer.size(), secure != nullptr ? MSG_PEEK : 0);
  if (secure != nullptr && got > 0) {
    if (buffer[0] == kTlsHandshakeRecord) {
      ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
      return BeginHandshake(*secure, Take(connection).socket);
    }
    got = ::recv(fd, buffer.data(), buffer.size(), 0);
  }
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return;
  if (got <= 0) {
    Take(connection);
    return;
  }
  connection->bytes.append(buffer.data(), static_cast<std::size_t>(got));
  const DetectedProtocol protocol = ClassifyFirstBytes(connection->bytes);
  if (protocol == DetectedProtocol::kNeedMore) return;
  ::epoll_ctl(epoll_.get(), EPOLL_CTL_DEL, fd, nullptr);
  HalfOpen ready = Take(connection);
  Deliver(
      *ready.listener->plain, protocol,
      {.socket = std::make_unique<Socket>(std::move(ready.socket)), .first_bytes = std::move(ready.bytes)});
}

// Closes the socket if the listener does not serve its protocol.
void Acceptor::Deliver(const ListenAddress& listener, DetectedProtocol protocol,
                       AcceptedConnection connection) {
  const absl::MutexLock lock(&deliver_mu_);
  if (stopped_) return;
  connection.serves_http = listener.serves_http;
  if (protocol == DetectedProtocol::kHttp2 && listener.serves_grpc) return http2_(std::move(connection));
  if (protocol == DetectedProtocol::kHttp1 && listener.serves_http) http1_(std::move(connection));
}

Acceptor::HalfOpen Acceptor::Take(std::list<HalfOpen>::iterator connection) {
  HalfOpen taken = std::move(*connection);
  by_fd_.erase(taken.socket.get());
  half_open_.erase(connection);
  half_open_count_.store(half_open_.size(), std::memory_order_relaxed);
  return taken;
}

void Acceptor::DropOlderHalf() {
  for (std::size_t left = half_open_.size() / 2; left > 0; --left) Take(half_open_.begin());
}

void Acceptor::DropExpired(Clock::time_point now) {
  while (!half_open_.empty() && half_open_.front().deadline <= now) Take(half_open_.begin());
}

}  // namespace cairn::kv::api
