#include "kv/api/port/net/tls_stream.h"

#include <openssl/err.h>
#include <sys/socket.h>

#include <cerrno>
#include <utility>

#include "kv/tls/names.h"
#include "raft/base/status.h"

namespace cairn::kv::api {
namespace {

constexpr std::size_t kRecordBytes = SSL3_RT_MAX_PLAIN_LENGTH;
// One Read() stops after this much.
constexpr std::size_t kBatchBytes = 8 * kRecordBytes;
// Only a flood of records without data, or of our alerts in response, reaches this. OpenSSL would process
// them without returning, so the connection fails instead.
constexpr std::size_t kMaxWireBytes = 2 * kBatchBytes;

}  // namespace

const BIO_METHOD* TlsStream::Wire::Method() {
  static const BIO_METHOD* const method = [] {
    BIO_METHOD* const made = BIO_meth_new(BIO_get_new_index() | BIO_TYPE_SOURCE_SINK, "cairn stream");
    if (made == nullptr) return made;
    BIO_meth_set_read(made, &Receive);
    BIO_meth_set_write(made, &Collect);
    BIO_meth_set_ctrl(made, &Control);
    return made;
  }();
  return method;
}

int TlsStream::Wire::Receive(BIO* bio, char* buffer, int size) {
  Wire& wire = *static_cast<Wire*>(BIO_get_data(bio));
  BIO_clear_retry_flags(bio);
  if (wire.received > kMaxWireBytes || wire.output->size() > kMaxWireBytes) return -1;
  const ssize_t got = ::recv(wire.socket, buffer, static_cast<std::size_t>(size), 0);
  if (got < 0 && errno == EAGAIN) BIO_set_retry_read(bio);
  if (got > 0) wire.received += static_cast<std::size_t>(got);
  wire.ended = got == 0;
  return static_cast<int>(got);
}

int TlsStream::Wire::Collect(BIO* bio, const char* bytes, int size) {
  static_cast<Wire*>(BIO_get_data(bio))->output->append(bytes, static_cast<std::size_t>(size));
  return size;
}

long TlsStream::Wire::Control(BIO* bio, int command, long /*number*/, void* /*pointer*/) {
  if (command == BIO_CTRL_EOF) return static_cast<Wire*>(BIO_get_data(bio))->ended ? 1 : 0;
  return command == BIO_CTRL_FLUSH ? 1 : 0;
}

std::unique_ptr<TlsStream> TlsStream::Open(tls::Owned<SSL> session, int socket,
                                           std::shared_ptr<tls::CredentialsSource> source,
                                           std::shared_ptr<const tls::Credentials> credentials) {
  BIO* const bio = Wire::Method() == nullptr ? nullptr : BIO_new(Wire::Method());
  if (bio == nullptr) return nullptr;
  std::unique_ptr<TlsStream> stream(new TlsStream);
  BIO_set_data(bio, &stream->wire_);
  BIO_set_init(bio, 1);
  SSL_set_bio(session.get(), bio, bio);
  SSL_set_app_data(session.get(), nullptr);  // The handshake's state ends before the session.
  stream->wire_.socket = socket;
  stream->session_ = std::move(session);
  stream->source_ = std::move(source);
  stream->credentials_ = std::move(credentials);
  return stream;
}

ReadResult TlsStream::Read(std::span<char> buffer, std::string& output) {
  wire_.output = &output;
  if (ERR_peek_error() != 0) ERR_clear_error();
  std::size_t total = 0;
  do {
    std::size_t got = 0;
    if (SSL_read_ex(session_.get(), &buffer[total], buffer.size() - total, &got) != 1)
      return StopReading(total);
    total += got;
    buffered_ = SSL_has_pending(session_.get()) == 1;
  } while (buffered_ && total < buffer.size() && wire_.received < kBatchBytes);
  wire_.received = 0;
  return {.bytes = total};
}

ReadResult TlsStream::StopReading(std::size_t total) {
  const int error = SSL_get_error(session_.get(), 0);
  const bool ended = error == SSL_ERROR_ZERO_RETURN;
  buffered_ = ended && total > 0;  // The next call reports the end.
  if (!ended && error != SSL_ERROR_WANT_READ) {
    ERR_clear_error();  // gRPC's own TLS connections share this thread's queue of errors.
    return {.kind = ReadResult::Kind::kFailed};
  }
  if (total == 0) return {.kind = ended ? ReadResult::Kind::kEnded : ReadResult::Kind::kWouldBlock};
  wire_.received = 0;
  return {.bytes = total};
}

bool TlsStream::Encrypt(std::string_view bytes, std::string& output) {
  wire_.output = &output;
  output.reserve(output.size() + bytes.size() +
                 (bytes.size() / kRecordBytes + 1) * SSL3_RT_SEND_MAX_ENCRYPTED_OVERHEAD);
  if (std::size_t written = 0; SSL_write_ex(session_.get(), bytes.data(), bytes.size(), &written) == 1)
    return true;
  ERR_clear_error();
  return false;
}

void TlsStream::AppendCloseNotify(std::string& output) {
  wire_.output = &output;
  if (SSL_shutdown(session_.get()) < 0) ERR_clear_error();
}

std::optional<std::string> TlsStream::CommonName() const {
  // A certificate is requested only where it is verified.
  const X509* const leaf = SSL_get0_peer_certificate(session_.get());
  return leaf == nullptr ? std::nullopt : std::optional(tls::CommonNameOf(*leaf));
}

bool TlsStream::IsStillTrusted(const std::string& address) {
  std::shared_ptr<const tls::Credentials> current = source_->current();
  if (current == credentials_) return true;
  credentials_ = std::move(current);
  const absl::Status trusted = credentials_->RecheckClient(*session_);
  ERR_clear_error();
  if (!trusted.ok()) source_->RecordFailure(address, MessageOf(trusted));
  return trusted.ok();
}

}  // namespace cairn::kv::api
