#include "kv/tls/probe.h"

#include <netdb.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <string_view>

#include "raft/base/unique_fd.h"

namespace cairn::kv::tls {
namespace {

using ProbeClock = std::chrono::steady_clock;

// With an empty SETTINGS frame.
constexpr std::string_view kHttp2Preface{"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n\0\0\0\4\0\0\0\0\0", 33};

bool StartsWithTlsRecord(std::string_view bytes) {
  return !bytes.empty() && (bytes.front() == SSL3_RT_HANDSHAKE || bytes.front() == SSL3_RT_ALERT);
}

bool StartsWithGoaway(std::string_view bytes) { return bytes.size() > 3 && bytes[0] == 0 && bytes[3] == 7; }

// A connection with one deadline for everything. If connecting fails, nothing is received.
class ProbeSocket {
 public:
  ProbeSocket(const std::string& target, ProbeClock::time_point deadline) : deadline_(deadline) {
    constexpr std::string_view kUnix = "unix:";
    if (target.starts_with(kUnix)) {
      sockaddr_un address{};
      address.sun_family = AF_UNIX;
      target.copy(address.sun_path, sizeof(address.sun_path) - 1, kUnix.size());
      Connect(reinterpret_cast<const sockaddr*>(&address), sizeof(address));
      return;
    }
    const std::size_t colon = target.rfind(':');
    std::string host = target.substr(0, colon);
    if (host.starts_with('[') && host.ends_with(']')) host = host.substr(1, host.size() - 2);
    addrinfo hints{};
    hints.ai_socktype = SOCK_STREAM;
    addrinfo* found = nullptr;
    if (::getaddrinfo(host.c_str(), target.substr(colon + 1).c_str(), &hints, &found) != 0) return;
    for (const addrinfo* one = found; one != nullptr && !fd_.valid(); one = one->ai_next)
      Connect(one->ai_addr, one->ai_addrlen);
    ::freeaddrinfo(found);
  }

  // A failure shows in Receive().
  void Send(std::string_view bytes) {
    while (!bytes.empty() && Await(POLLOUT)) {
      const ssize_t sent = ::send(fd_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL);
      if (sent < 0) return;
      bytes.remove_prefix(static_cast<std::size_t>(sent));
    }
  }

  // Empty at the end of the connection, or at the deadline.
  std::string Receive() {
    if (!Await(POLLIN)) return "";
    std::array<char, 4096> buffer{};
    const ssize_t got = ::recv(fd_.get(), buffer.data(), buffer.size(), 0);
    closed_ = got <= 0;
    return closed_ ? "" : std::string(buffer.data(), static_cast<std::size_t>(got));
  }

  [[nodiscard]] bool closed() const { return closed_; }

 private:
  void Connect(const sockaddr* address, socklen_t length) {
    fd_.reset(::socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
    if (!fd_.valid() || ::connect(fd_.get(), address, length) == 0) return;
    int error = errno;
    socklen_t size = sizeof(error);
    if (error == EINPROGRESS && Await(POLLOUT)) ::getsockopt(fd_.get(), SOL_SOCKET, SO_ERROR, &error, &size);
    if (error != 0) fd_.reset();
  }

  [[nodiscard]] bool Await(short events) const {
    const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline_ - ProbeClock::now()).count();
    pollfd wanted{.fd = fd_.get(), .events = events, .revents = 0};
    return fd_.valid() && left > 0 && ::poll(&wanted, 1, static_cast<int>(left)) == 1;
  }

  const ProbeClock::time_point deadline_;
  UniqueFd fd_;
  bool closed_ = false;
};

int OnCertificateRequest(SSL* /*session*/, void* result) {
  static_cast<ProbeResult*>(result)->requested_certificate = true;
  return 1;
}

// Uses memory buffers, because OpenSSL's own writes to a socket can raise SIGPIPE.
Owned<SSL> NewProbeSession(const Identity* identity, ProbeResult& result) {
  const Owned<SSL_CTX> context(SSL_CTX_new(TLS_client_method()));
  if (context == nullptr || (identity != nullptr && !identity->InstallIn(*context))) return nullptr;
  Owned<SSL> session(SSL_new(context.get()));
  Owned<BIO> input(BIO_new(BIO_s_mem()));
  Owned<BIO> output(BIO_new(BIO_s_mem()));
  if (session == nullptr || input == nullptr || output == nullptr) return nullptr;
  SSL_set_bio(session.get(), input.release(), output.release());
  SSL_set_min_proto_version(session.get(), TLS1_2_VERSION);
  SSL_set_alpn_protos(session.get(), reinterpret_cast<const unsigned char*>("\x02h2"), 3);
  SSL_set_cert_cb(session.get(), &OnCertificateRequest, &result);
  SSL_set_connect_state(session.get());
  return session;
}

// Processes the received bytes. Returns true if more are needed.
bool AdvanceProbe(SSL* session, ProbeResult& result) {
  ERR_clear_error();
  int status = SSL_do_handshake(session);
  if (status == 1) {
    if (!result.handshake_completed)
      SSL_write(session, kHttp2Preface.data(), static_cast<int>(kHttp2Preface.size()));
    result.handshake_completed = true;
    std::array<char, 4> frame{};  // Its length and type.
    status = SSL_read(session, frame.data(), static_cast<int>(frame.size()));
    result.responded = status > 0;
    result.going_away = StartsWithGoaway({frame.data(), frame.size()});
  }
  const int error = SSL_get_error(session, status);
  if (error == SSL_ERROR_ZERO_RETURN) result.closed = true;
  const int alert = ERR_GET_REASON(ERR_peek_error()) - SSL_AD_REASON_OFFSET;
  if (error == SSL_ERROR_SSL && alert > 0 && alert <= 0xFF) result.alert = alert;
  return error == SSL_ERROR_WANT_READ;
}

}  // namespace

ProbeResult ProbeWithTls(const std::string& target, const Identity* identity,
                         ProbeClock::time_point deadline) {
  ProbeResult result;
  const Owned<SSL> session = NewProbeSession(identity, result);
  ProbeSocket socket(target, deadline);
  for (bool first = true; session != nullptr && AdvanceProbe(session.get(), result); first = false) {
    BIO* const output = SSL_get_wbio(session.get());
    char* pending = nullptr;
    const auto size = static_cast<std::size_t>(BIO_get_mem_data(output, &pending));
    socket.Send({pending, size});
    if (BIO_reset(output) != 1) break;
    const std::string received = socket.Receive();
    if (first) result.speaks_tls = StartsWithTlsRecord(received);
    result.closed = socket.closed();
    if (received.empty()) break;
    BIO_write(SSL_get_rbio(session.get()), received.data(), static_cast<int>(received.size()));
  }
  ERR_clear_error();
  return result;
}

bool RespondsInPlaintext(const std::string& target, ProbeClock::time_point deadline) {
  ProbeSocket socket(target, deadline);
  socket.Send(kHttp2Preface);
  const std::string received = socket.Receive();
  return !received.empty() && !StartsWithTlsRecord(received);
}

bool GoesAwayInPlaintext(const std::string& target, ProbeClock::time_point deadline) {
  ProbeSocket socket(target, deadline);
  socket.Send(kHttp2Preface);
  return StartsWithGoaway(socket.Receive());
}

}  // namespace cairn::kv::tls
