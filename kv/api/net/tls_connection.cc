#include "kv/api/net/tls_connection.h"

#include <fmt/format.h>
#include <openssl/err.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>

#include "kv/api/net/direct_tls.h"
#include "kv/api/net/remote_address.h"
#include "kv/tls/address_lookup.h"
#include "kv/tls/names.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// Time for a client to read the remaining output after the server has closed.
constexpr std::chrono::seconds kFlushTimeout{30};
// For a client to close its side after we have closed ours.
constexpr std::chrono::seconds kLingerTimeout{5};

constexpr std::uint32_t EventIf(bool wanted, std::uint32_t event) { return wanted ? event : 0; }
bool WouldBlock() { return errno == EAGAIN || errno == EINTR; }

}  // namespace

TlsConnection::TlsConnection(Host& host, const ListenAddress& listener, UniqueFd socket,
                             Clock::time_point deadline)
    : host_(&host),
      listener_(listener),
      client_(std::move(socket)),
      credentials_(listener.tls->current()),
      session_(credentials_->NewServerSession(handshake_)),
      deadline_(deadline) {
  if (session_ == nullptr || SSL_set_fd(session_.get(), client_.get()) != 1) {
    state_ = State::kClosed;
    return;
  }
  if (!listener.path.empty()) {
    address_ = "127.0.0.1";  // A local peer's certificate must match this address.
    peer_ = "unix:" + listener.path;
    return;
  }
  const std::optional<RemoteAddress> remote = RemoteAddressOf(client_.get());
  if (!remote) {
    state_ = State::kClosed;
    return;
  }
  address_ = remote->ip;
  peer_ = remote->with_port;
}

TlsConnection::~TlsConnection() {
  if (stream_ != nullptr) stream_->Close(/*send_close_notify=*/false);
}

bool TlsConnection::unstarted() const {
  return state_ == State::kHandshake && BIO_number_written(SSL_get_wbio(session_.get())) == 0;
}

std::uint32_t TlsConnection::client_interest() const {
  if (state_ == State::kLinger) return EPOLLIN;
  if (state_ == State::kLookup) return 0;
  const bool reads = !relaying() || (to_server_.empty() && !client_ended_ && !direct_);
  return EventIf(reads, read_needs_write_ ? EPOLLOUT : EPOLLIN) | EventIf(!to_client_.empty(), EPOLLOUT);
}

std::uint32_t TlsConnection::server_interest() const {
  return EventIf(to_client_.empty(), EPOLLIN) | EventIf(!to_server_.empty() || more_buffered_, EPOLLOUT);
}

void TlsConnection::OnClientReady(std::uint32_t events) {
  if (state_ == State::kHandshake) return Handshake();
  if (state_ == State::kLinger) return Discard();
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) state_ = State::kClosed;
  if (state_ == State::kDetect) return Detect();
  if (relaying() && !to_client_.empty()) RelayToClient();
  if (relaying() && (events & EPOLLIN) != 0) RelayToServer();
}

void TlsConnection::OnServerReady(std::uint32_t events) {
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) deadline_ = std::min(deadline_, Clock::now() + kFlushTimeout);
  if (relaying() && (!to_server_.empty() || more_buffered_)) RelayToServer();
  if (relaying() && events != EPOLLOUT) RelayToClient();
}

void TlsConnection::Handshake() {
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

void TlsConnection::CheckAddress() {
  X509* const leaf = SSL_get0_peer_certificate(session_.get());
  if (leaf == nullptr || !credentials_->policy().check_client_address) return Detect();
  const tls::AlternativeNames names = tls::AlternativeNamesOf(*leaf);
  if (!names.has_hosts() || tls::IsValidForHost(*leaf, address_)) return Detect();
  if (!names.dns.empty()) {
    if (tls::MatchesHostsFile(names.dns, address_)) return Detect();
    // In parallel, since a name server may time out for one zone only.
    for (const Host::Lookup kind : {&tls::MatchesForwardLookup, &tls::MatchesReverseLookup}) {
      std::shared_future<bool> lookup = host_->Resolve(kind, names.dns, address_);
      if (lookup.valid()) lookups_.push_back(std::move(lookup));
    }
    if (lookups_.empty()) return Reject("too many DNS lookups of certificate names are in flight");
  }
  state_ = State::kLookup;
  CollectLookups();
}

void TlsConnection::CollectLookups() {
  bool matches = false;
  std::erase_if(lookups_, [&matches](const std::shared_future<bool>& lookup) {
    const bool finished = lookup.wait_for(Clock::duration::zero()) == std::future_status::ready;
    matches = matches || (finished && lookup.get());
    return finished;
  });
  if (matches) {
    lookups_.clear();
    Detect();
  } else if (lookups_.empty()) {
    Reject("no subject alternative name of the certificate matches " + address_);
  }
}

void TlsConnection::Detect() {
  state_ = State::kDetect;
  if (stream_ == nullptr) stream_ = TlsStream::Open(*session_, client_.get());
  if (stream_ == nullptr) return Reject("out of memory");
  do {
    to_server_ += Decrypt();
  } while (more_buffered_ && ClassifyFirstBytes(to_server_) == Protocol::kNeedMore);
  if (state_ != State::kDetect) return;
  const Protocol protocol = ClassifyFirstBytes(to_server_);
  if (protocol == Protocol::kNeedMore && !client_ended_) return;
  if (protocol == Protocol::kNeedMore || protocol == Protocol::kUnknown) return Linger();
  // A client could hold its handshake open across a reload.
  Tick(Clock::now());
  Recheck();
  if (state_ != State::kDetect) return;
  if (!ConnectServer(protocol)) return Reject("the limit of open files is reached");
  state_ = State::kRelay;
  deadline_ = Clock::time_point::max();
  if (!direct_) RelayToServer();
}

bool TlsConnection::ConnectServer(Protocol protocol) {
  std::array<int, 2> ends{};
  if (::socketpair(AF_UNIX, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0, ends.data()) != 0) return false;
  server_ = UniqueFd(ends[0]);
  UniqueFd theirs(ends[1]);
  if (theirs.get() >= host_->max_descriptor()) return false;
  if (listener_.tls_clients != nullptr) {
    // A certificate is requested only where it is verified.
    const X509* const leaf = SSL_get0_peer_certificate(session_.get());
    registration_ = listener_.tls_clients->Register(
        server_.get(),
        {.address = peer_,
         .common_name = leaf == nullptr ? std::nullopt : std::optional(tls::CommonNameOf(*leaf))});
    if (registration_ == nullptr) return false;
  }
  HandOver(protocol, std::move(theirs));
  return true;
}

void TlsConnection::HandOver(Protocol protocol, UniqueFd server_end) {
  const auto hand_over = [&] {
    host_->HandOver(listener_, protocol, std::move(server_end), std::exchange(to_server_, {}));
  };
  if (protocol != Protocol::kHttp2) return hand_over();
  direct_ = OfferDirectTls(server_end.get(), stream_, hand_over);
  if (!direct_) return;
  // Makes the server's end readable once, for input that OpenSSL holds already.
  ::shutdown(server_.get(), SHUT_WR);
  more_buffered_ = false;
}

std::string_view TlsConnection::Decrypt() {
  const std::span<char> scratch = host_->scratch();
  const iovec buffer{.iov_base = scratch.data(), .iov_len = scratch.size()};
  const ssize_t got = stream_->Read({&buffer, 1});
  if (got < 0 && !WouldBlock()) state_ = State::kClosed;
  if (got == 0) client_ended_ = true;
  more_buffered_ = got > 0 && stream_->has_buffered_input();
  return {scratch.data(), got > 0 ? static_cast<std::size_t>(got) : 0};
}

void TlsConnection::RelayToServer() {
  std::string_view bytes = to_server_.empty() && !client_ended_ ? Decrypt() : std::string_view(to_server_);
  if (!bytes.empty()) {
    const ssize_t sent = ::send(server_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
    if (sent >= 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
    // The server has closed, but its last responses still go out.
    if (sent < 0 && !WouldBlock()) bytes = "";
  }
  std::string(bytes).swap(to_server_);
  if (client_ended_ && to_server_.empty()) ::shutdown(server_.get(), SHUT_WR);
}

void TlsConnection::RelayToClient() {
  std::string_view bytes = to_client_;
  if (bytes.empty()) {
    const std::span<char> buffer = host_->scratch();
    const ssize_t got = ::recv(server_.get(), buffer.data(), buffer.size(), 0);
    if (got < 0 && WouldBlock()) return;
    if (got <= 0) {
      stream_->Close(/*send_close_notify=*/true);
      return Linger();
    }
    bytes = {buffer.data(), static_cast<std::size_t>(got)};
  }
  const iovec buffer{.iov_base = const_cast<char*>(bytes.data()), .iov_len = bytes.size()};
  const ssize_t sent = stream_->Write({&buffer, 1});
  if (sent >= 0) bytes.remove_prefix(static_cast<std::size_t>(sent));
  if (sent < 0 && !WouldBlock()) state_ = State::kClosed;
  std::string(bytes).swap(to_client_);
}

void TlsConnection::Tick(Clock::time_point now) {
  if (now >= deadline_) {
    if (state_ == State::kHandshake) Reject("the handshake timed out");
    if (state_ == State::kLookup) Reject("the DNS lookup of the certificate's names timed out");
    state_ = State::kClosed;
  }
  if (state_ == State::kLookup) CollectLookups();
}

void TlsConnection::Recheck() {
  if (state_ != State::kDetect && !relaying()) return;
  std::shared_ptr<const tls::Credentials> current = listener_.tls->current();
  if (current == credentials_) return;
  credentials_ = std::move(current);
  absl::Status trusted;
  stream_->WithSessionLocked([&] { trusted = credentials_->RecheckClient(*session_); });
  if (!trusted.ok()) Reject(MessageOf(trusted));
}

void TlsConnection::Drain() {
  if (relaying()) {
    ::shutdown(server_.get(), SHUT_RD);
  } else if (state_ != State::kLinger) {
    state_ = State::kClosed;
  }
}

void TlsConnection::Reject(std::string_view cause) {
  listener_.tls->RecordFailure(peer_, cause);
  Linger();
}

// Closing with unread input would reset the connection, and the client would lose responses or our alert.
void TlsConnection::Linger() {
  if (stream_ != nullptr) stream_->Close(/*send_close_notify=*/false);
  registration_.reset();
  server_.reset();
  ::shutdown(client_.get(), SHUT_WR);
  state_ = State::kLinger;
  deadline_ = Clock::now() + kLingerTimeout;
}

void TlsConnection::Discard() {
  const std::span<char> buffer = host_->scratch();
  const ssize_t got = ::recv(client_.get(), buffer.data(), buffer.size(), 0);
  if (got == 0 || (got < 0 && !WouldBlock())) state_ = State::kClosed;
}

}  // namespace cairn::kv::api
