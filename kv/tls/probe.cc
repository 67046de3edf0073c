#include "kv/tls/probe.h"

#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>

#include <array>
#include <string_view>

#include "kv/tls/dial_socket.h"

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
