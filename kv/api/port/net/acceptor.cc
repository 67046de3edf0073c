#include "kv/api/port/net/acceptor.h"

#include <absl/status/statusor.h>
#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <sys/socket.h>
#include <sys/stat.h>
#include <sys/un.h>

#include <array>
#include <boost/system/system_error.hpp>
#include <cerrno>
#include <ranges>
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

ListeningSocket::~ListeningSocket() {
  if (!path.empty()) ::unlink(path.c_str());
}

absl::StatusOr<ListeningSockets> BindSockets(std::vector<ListenAddress>& addresses) {
  ListeningSockets sockets;
  for (ListenAddress& address : addresses) {
    std::shared_ptr<const ListeningSocket> socket = address.bound.lock();
    // An address with TLS shares the socket of one without. A third one fails to bind, as a repeated one
    // does.
    for (std::size_t i = 0; socket == nullptr && i < sockets.size(); ++i) {
      if (IsSameSocket(addresses[i], address) && (addresses[i].tls == nullptr) != (address.tls == nullptr) &&
          std::ranges::count(sockets, sockets[i]) == 1)
        socket = sockets[i];
    }
    if (socket == nullptr) {
      CAIRN_ASSIGN_OR_RETURN(UniqueFd fd, address.path.empty() ? ListenOnTcp(address)
                                                               : ListenOnUnixSocket(address.path, kBacklog));
      socket = std::make_shared<const ListeningSocket>(std::move(fd), address.path);
    }
    address.bound = socket;
    sockets.push_back(std::move(socket));
  }
  return sockets;
}

absl::StatusOr<std::unique_ptr<Acceptor>> Acceptor::Bind(Options options) try {
  CAIRN_ASSIGN_OR_RETURN(const ListeningSockets sockets, BindSockets(options.listen));
  auto acceptor = std::unique_ptr<Acceptor>(new Acceptor(std::move(options)));
  for (const auto& [address, socket] : std::views::zip(acceptor->options_.listen, sockets))
    CAIRN_RETURN_IF_ERROR(acceptor->AddListener(address, socket));
  acceptor->StartHandshakeThreads();
  return acceptor;
} catch (const boost::system::system_error& error) {
  return SystemError("cannot create an event loop", error.code().value());
}

void Acceptor::StartHandshakeThreads() {
  if (std::ranges::all_of(options_.listen, [](const ListenAddress& each) { return each.tls == nullptr; }))
    return;
  const HandshakeThread::Options options{
      .max_half_open = std::max<std::size_t>(1, options_.max_half_open / options_.tls_threads),
      .half_open_timeout = options_.half_open_deadline};
  while (handshakes_.size() < options_.tls_threads) {
    handshakes_.push_back(HandshakeThread::Start(options, std::bind_front(&Acceptor::Deliver, this)));
  }
}

absl::Status Acceptor::AddListener(const ListenAddress& address,
                                   const std::shared_ptr<const ListeningSocket>& socket) {
  auto listener = std::ranges::find(listeners_, socket, &Listener::socket);
  if (listener == listeners_.end()) {
    auto watch = std::make_unique<DescriptorWatch>(loop_, socket->fd.get());
    if (!watch->valid()) return SystemError("cannot wait for connections", errno);
    listener = listeners_.insert(listener, Listener{.socket = socket, .watch = std::move(watch)});
  }
  (address.tls != nullptr ? listener->tls : listener->plain) = &address;
  ports_.push_back(address.path.empty() ? BoundPort(listener->fd()) : std::uint16_t{0});
  return absl::OkStatus();
}

Acceptor::~Acceptor() { Stop(); }

void Acceptor::Start(Receiver http2, Receiver http1) {
  CAIRN_ASSERT(!thread_.started(), "started twice");
  http2_ = std::move(http2);
  http1_ = std::move(http1);
  for (const Listener& listener : listeners_) Listen(listener);
  StartThread();
}

void Acceptor::StartThread() {
  thread_ = Thread("cairn-accept", [this](const std::stop_token& stop) {
    const std::stop_callback wake(stop, [this] { loop_.Post([] {}); });
    while (!stop.stop_requested()) loop_.RunOne();
  });
}

// The entries stay, because half-open connections refer to them.
void Acceptor::CloseListeners() {
  for (Listener& listener : listeners_) {
    listener.watch.reset();
    listener.socket.reset();
  }
}

void Acceptor::StopListening() {
  if (!thread_.started()) return;
  thread_.Stop();
  for (const Listener& listener : listeners_) {
    if (listener.socket != nullptr) AcceptBacklog(listener);  // Closing would reset its backlog.
  }
  CloseListeners();
  StartThread();
}

bool Acceptor::HasUndeliveredConnections() const {
  return half_open() > 0 || std::ranges::any_of(handshakes_, &HandshakeThread::has_connections);
}

void Acceptor::Stop() {
  thread_.Stop();
  CloseListeners();
  half_open_.clear();
  half_open_count_.store(0, std::memory_order_relaxed);
  const absl::MutexLock lock(&deliver_mu_);
  stopped_ = true;
}

void Acceptor::Listen(const Listener& listener) {
  if (listener.socket == nullptr) return;
  listener.watch->AwaitReadable([this, &listener] {
    if (listener.socket == nullptr) return;
    if (AcceptBacklog(listener)) return Listen(listener);
    // The connection stays in the backlog, so waiting for it would spin.
    loop_.After(kOutOfDescriptorsPause, [this, &listener] { Listen(listener); });
  });
}

// Stops after as many connections as the kernel queues, so that a flood leaves time for the loop's other
// jobs.
bool Acceptor::AcceptBacklog(const Listener& listener) {
  for (int accepted = 0; accepted <= kBacklog; ++accepted) {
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
      return false;
    }
    break;
  }
  return true;
}

void Acceptor::BeginHandshake(const ListenAddress& address, UniqueFd socket) {
  handshakes_[next_handshake_++ % handshakes_.size()]->Add(address, std::move(socket));
}

void Acceptor::Admit(const Listener& listener, UniqueFd socket) {
  if (listener.address().path.empty()) SetTcpOptions(socket.get());
  if (listener.plain == nullptr) return BeginHandshake(*listener.tls, std::move(socket));
  if (half_open_.size() >= options_.max_half_open) Take(half_open_.begin());
  half_open_.emplace(++next_id_, HalfOpen{.listener = &listener,
                                          .socket = std::move(socket),
                                          .bytes = {},
                                          .deadline = Clock::now() + options_.half_open_deadline});
  half_open_count_.store(half_open_.size(), std::memory_order_relaxed);
  ReadFirstBytes(next_id_);  // Usually they are there already.
}

void Acceptor::AwaitFirstBytes(HalfOpenById::iterator connection) {
  std::unique_ptr<DescriptorWatch>& watch = connection->second.watch;
  if (watch == nullptr) watch = std::make_unique<DescriptorWatch>(loop_, connection->second.socket.get());
  if (!watch->valid()) {
    Take(connection);
    return;
  }
  watch->AwaitReadable([this, id = connection->first] { ReadFirstBytes(id); });
  ScheduleExpiry();
}

void Acceptor::ReadFirstBytes(std::uint64_t id) {
  const auto connection = half_open_.find(id);
  if (connection == half_open_.end()) return;  // Closed during the wait.
  std::string& bytes = connection->second.bytes;
  const int fd = connection->second.socket.get();
  std::array<char, kReadBytes> buffer;
  const ListenAddress* const secure = bytes.empty() ? connection->second.listener->tls : nullptr;
  // Peeks, because the handshake reads from the socket itself.
  ssize_t got = ::recv(fd, buffer.data(), buffer.size(), secure != nullptr ? MSG_PEEK : 0);
  if (secure != nullptr && got > 0) {
    if (buffer[0] == kTlsHandshakeRecord) return BeginHandshake(*secure, Take(connection).socket);
    got = ::recv(fd, buffer.data(), buffer.size(), 0);
  }
  if (got < 0 && (errno == EAGAIN || errno == EINTR)) return AwaitFirstBytes(connection);
  if (got <= 0) {
    Take(connection);
    return;
  }
  bytes.append(buffer.data(), static_cast<std::size_t>(got));
  const DetectedProtocol protocol = ClassifyFirstBytes(bytes);
  if (protocol == DetectedProtocol::kNeedMore) return AwaitFirstBytes(connection);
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

Acceptor::HalfOpen Acceptor::Take(HalfOpenById::iterator connection) {
  HalfOpen taken = std::move(connection->second);
  taken.watch.reset();  // Before another thread can close the descriptor.
  half_open_.erase(connection);
  half_open_count_.store(half_open_.size(), std::memory_order_relaxed);
  return taken;
}

void Acceptor::DropOlderHalf() {
  for (std::size_t left = half_open_.size() / 2; left > 0; --left) Take(half_open_.begin());
}

void Acceptor::ScheduleExpiry() {
  if (half_open_.empty() || std::exchange(expiry_scheduled_, true)) return;
  loop_.After(half_open_.begin()->second.deadline - Clock::now(), [this] {
    while (!half_open_.empty() && half_open_.begin()->second.deadline <= Clock::now())
      Take(half_open_.begin());
    expiry_scheduled_ = false;
    ScheduleExpiry();
  });
}

}  // namespace cairn::kv::api
