#include "kv/api/port/net/tls_handshake.h"

#include <openssl/err.h>
#include <sys/epoll.h>
#include <sys/socket.h>

#include <array>

#include "kv/api/port/net/remote_address.h"
#include "kv/api/port/net/tls_stream.h"
#include "kv/tls/address_lookup.h"
#include "kv/tls/names.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

// For a client to close its side after we have closed ours.
constexpr std::chrono::seconds kLingerTimeout{5};

}  // namespace

TlsHandshake::TlsHandshake(Host& host, const ListenAddress& listener, UniqueFd socket,
                           Clock::time_point deadline)
    : host_(host),
      listener_(listener),
      client_(std::move(socket)),
      credentials_(listener.tls->current()),
      session_(credentials_->NewServerSession(handshake_)),
      deadline_(deadline) {
  if (session_ == nullptr || SSL_set_fd(session_.get(), client_.get()) != 1) {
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

std::uint32_t TlsHandshake::interest() const {
  if (state_ == State::kLookup) return 0;
  return state_ == State::kHandshake && read_needs_write_ ? EPOLLOUT : EPOLLIN;
}

void TlsHandshake::OnReady(std::uint32_t events) {
  if (state_ == State::kHandshake) return Handshake();
  if (state_ == State::kLinger) return Discard();
  if ((events & (EPOLLERR | EPOLLHUP)) != 0) state_ = State::kDone;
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

}  // namespace cairn::kv::api
