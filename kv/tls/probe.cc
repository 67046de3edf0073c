#include "kv/tls/probe.h"

#include <netdb.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>
#include <sys/un.h>

#include <array>
#include <cerrno>
#include <string_view>

namespace cairn::kv::tls {
namespace {

constexpr std::string_view kUnixTarget = "unix:";

UniqueFd ConnectTo(const sockaddr* address, socklen_t length,
                   std::chrono::steady_clock::time_point deadline) {
  UniqueFd socket(::socket(address->sa_family, SOCK_STREAM | SOCK_NONBLOCK | SOCK_CLOEXEC, 0));
  if (!socket.valid() || ::connect(socket.get(), address, length) == 0) return socket;
  int error = errno;
  socklen_t size = sizeof(error);
  if (error == EINPROGRESS && AwaitSocket(socket.get(), POLLOUT, deadline))
    ::getsockopt(socket.get(), SOL_SOCKET, SO_ERROR, &error, &size);
  if (error != 0) socket.reset();
  return socket;
}

}  // namespace

std::string HostOfTarget(const std::string& target) {
  if (target.starts_with(kUnixTarget)) return "localhost";  // As gRPC verifies it.
  const std::string host = target.substr(0, target.rfind(':'));
  return host.starts_with('[') && host.ends_with(']') ? host.substr(1, host.size() - 2) : host;
}

UniqueFd DialSocket(const std::string& target, std::chrono::steady_clock::time_point deadline) {
  if (target.starts_with(kUnixTarget)) {
    sockaddr_un address{};
    address.sun_family = AF_UNIX;
    target.copy(address.sun_path, sizeof(address.sun_path) - 1, kUnixTarget.size());
    return ConnectTo(reinterpret_cast<const sockaddr*>(&address), sizeof(address), deadline);
  }
  addrinfo hints{};
  hints.ai_socktype = SOCK_STREAM;
  addrinfo* found = nullptr;
  const std::string port = target.substr(target.rfind(':') + 1);
  UniqueFd socket;
  if (::getaddrinfo(HostOfTarget(target).c_str(), port.c_str(), &hints, &found) != 0) return socket;
  for (const addrinfo* one = found; one != nullptr && !socket.valid(); one = one->ai_next)
    socket = ConnectTo(one->ai_addr, one->ai_addrlen, deadline);
  ::freeaddrinfo(found);
  return socket;
}

bool AwaitSocket(int socket, short events, std::chrono::steady_clock::time_point deadline) {
  const auto left = std::chrono::ceil<std::chrono::milliseconds>(deadline - std::chrono::steady_clock::now());
  pollfd wanted{.fd = socket, .events = events, .revents = 0};
  return socket >= 0 && left.count() > 0 && ::poll(&wanted, 1, static_cast<int>(left.count())) == 1;
}

Owned<SSL> NewHttp2ClientSession(const Identity* identity) {
  const Owned<SSL_CTX> context(SSL_CTX_new(TLS_client_method()));
  if (context == nullptr || (identity != nullptr && !identity->InstallIn(*context))) return nullptr;
  Owned<SSL> session(SSL_new(context.get()));
  Owned<BIO> input(BIO_new(BIO_s_mem()));
  Owned<BIO> output(BIO_new(BIO_s_mem()));
  if (session == nullptr || input == nullptr || output == nullptr) return nullptr;
  SSL_set_bio(session.get(), input.release(), output.release());
  SSL_set_min_proto_version(session.get(), TLS1_2_VERSION);
  SSL_set_alpn_protos(session.get(), reinterpret_cast<const unsigned char*>("\x02h2"), 3);
  SSL_set_connect_state(session.get());
  return session;
}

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
  ProbeSocket(const std::string& target, ProbeClock::time_point deadline)
      : deadline_(deadline), fd_(DialSocket(target, deadline)) {}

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
  [[nodiscard]] bool Await(short events) const { return AwaitSocket(fd_.get(), events, deadline_); }

  const ProbeClock::time_point deadline_;
  UniqueFd fd_;
  bool closed_ = false;
};

int OnCertificateRequest(SSL* /*session*/, void* result) {
  static_cast<ProbeResult*>(result)->requested_certificate = true;
  return 1;
}

// Processes the received bytes. Returns true if more are needed.
bool AdvanceProbe(SSL* session, ProbeResult& result) {
  ERR_clear_error();
  int status = SSL_do_handshake(session);
  if (status == 1) {
    if (!result.handshake_completed)
      SSL_write(session, kHttp2Preface.data(), static_cast<int>(kHttp2Preface.size()));
    result.handshake_completed = true;
    std::array<char, 4> frame{};  // The first frame's length and type.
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
  const Owned<SSL> session = NewHttp2ClientSession(identity);
  if (session != nullptr) SSL_set_cert_cb(session.get(), &OnCertificateRequest, &result);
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

std::string PlaintextResponse(const std::string& target, ProbeClock::time_point deadline) {
  ProbeSocket socket(target, deadline);
  socket.Send(kHttp2Preface);
  return socket.Receive();
}

bool RespondsInPlaintext(const std::string& target, ProbeClock::time_point deadline) {
  const std::string received = PlaintextResponse(target, deadline);
  return !received.empty() && !StartsWithTlsRecord(received);
}

bool GoesAwayInPlaintext(const std::string& target, ProbeClock::time_point deadline) {
  return StartsWithGoaway(PlaintextResponse(target, deadline));
}

}  // namespace cairn::kv::tls
