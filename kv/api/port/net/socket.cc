#include "kv/api/port/net/socket.h"

#include <fmt/format.h>
#include <linux/sockios.h>
#include <netdb.h>
#include <openssl/err.h>
#include <sys/ioctl.h>
#include <sys/socket.h>

#include <array>
#include <cerrno>
#include <string_view>
#include <utility>

#include "kv/tls/names.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::api {

std::optional<RemoteAddress> RemoteAddressOf(int socket) {
  sockaddr_storage storage{};
  auto* const address = reinterpret_cast<sockaddr*>(&storage);
  socklen_t length = sizeof(storage);
  std::array<char, NI_MAXHOST> ip{};
  std::array<char, NI_MAXSERV> port{};
  if (::getpeername(socket, address, &length) != 0 || storage.ss_family == AF_UNIX ||
      ::getnameinfo(address, length, ip.data(), ip.size(), port.data(), port.size(),
                    NI_NUMERICHOST | NI_NUMERICSERV) != 0) {
    return std::nullopt;
  }
  std::string host = ip.data();
  constexpr std::string_view kMapped = "::ffff:";  // An IPv4 client of a dual-stack listener.
  if (host.starts_with(kMapped) && host.contains('.')) host.erase(0, kMapped.size());
  const bool is_ipv6 = host.contains(':');
  return RemoteAddress{.ip = host,
                       .with_port = fmt::format("{}:{}", is_ipv6 ? "[" + host + "]" : host, port.data())};
}

std::string ClientAddressOf(int socket) {
  const std::optional<RemoteAddress> remote = RemoteAddressOf(socket);
  return remote ? remote->with_port : "Unix socket";
}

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

std::optional<std::string> TlsStream::CertificateUser() const {
  // A certificate is requested only where it is verified.
  const X509* const leaf = SSL_get0_peer_certificate(session_.get());
  return leaf == nullptr ? std::nullopt : std::optional(tls::UserNameOf(*leaf));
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

Socket::Socket(UniqueFd descriptor) : Socket(std::move(descriptor), nullptr) {}

Socket::Socket(UniqueFd descriptor, std::unique_ptr<TlsStream> tls)
    : descriptor_(std::move(descriptor)),
      tls_(std::move(tls)),
      address_(ClientAddressOf(descriptor_.get())) {}

Socket::~Socket() { Close(); }

bool Socket::Attach(EventLoop& loop) {
  CAIRN_ASSERT(loop_ == nullptr, "attached twice");
  loop_ = &loop;
  if (has_tls()) trust_check_ = loop.AddCheck([this] { RecheckTrust(); });
  if (!watch_.emplace(loop, descriptor_.get()).valid()) Close();
  return !failed_;
}

void Socket::AwaitReadable(EventLoop::Job ready) {
  if (failed_ || has_buffered_input()) return loop_->Post(std::move(ready));
  watch_->AwaitReadable(std::move(ready));
}

void Socket::AwaitFlushed(EventLoop::Job ready) {
  if (!blocked()) return loop_->Post(std::move(ready));
  watch_->AwaitWritable([this, ready = std::move(ready)]() mutable {
    Flush();
    blocked() ? AwaitFlushed(std::move(ready)) : ready();
  });
}

ReadResult Socket::Read(std::span<char> buffer) {
  using Kind = ReadResult::Kind;
  if (has_tls()) {
    if (failed_) return {.kind = Kind::kFailed};  // Also for input from before a revocation.
    const bool was_blocked = blocked();
    const ReadResult result = tls_->Read(buffer, unsent_);
    if (blocked() && !was_blocked) Flush();  // An alert.
    if (result.kind == Kind::kFailed) Fail();
    transferred_ += result.bytes;
    return result;
  }
  const ssize_t got = ::recv(descriptor_.get(), buffer.data(), buffer.size(), MSG_DONTWAIT);
  if (got > 0) transferred_ += static_cast<std::size_t>(got);
  if (got > 0) return {.bytes = static_cast<std::size_t>(got)};
  if (got == 0) return {.kind = Kind::kEnded};
  if (errno == EAGAIN || errno == EINTR) return {.kind = Kind::kWouldBlock};
  Fail();
  return {.kind = Kind::kFailed};
}

bool Socket::has_buffered_input() const { return has_tls() && tls_->has_buffered_input(); }

void Socket::Write(std::string_view bytes) {
  if (failed_ || output_ended_ || bytes.empty()) return;
  if (has_tls()) return tls_->Encrypt(bytes, unsent_) ? Flush() : Fail();
  unsent_ += blocked() ? bytes : SendSome(bytes);
}

void Socket::EndOutput() {
  if (failed_ || std::exchange(output_ended_, true)) return;
  if (has_tls()) tls_->AppendCloseNotify(unsent_);
  Flush();
}

std::size_t Socket::UndeliveredBytes() const {
  int in_kernel = 0;
  if (failed_ || ::ioctl(descriptor_.get(), SIOCOUTQ, &in_kernel) != 0) return 0;
  return unsent_.size() + static_cast<std::size_t>(in_kernel);
}

bool Socket::PollStalled() {
  const EventLoop::Clock::time_point now = EventLoop::Clock::now();
  const std::pair counts(transferred_, UndeliveredBytes());
  if (std::exchange(polled_, counts) != counts) last_progress_ = now;
  return now - last_progress_ >= kStallTime;
}

void Socket::Flush() {
  if (blocked()) std::string(SendSome(unsent_)).swap(unsent_);  // An idle connection keeps no buffer.
  if (output_ended_ && !blocked() && !failed_) ::shutdown(descriptor_.get(), SHUT_WR);
}

std::string_view Socket::SendSome(std::string_view bytes) {
  const ssize_t sent = ::send(descriptor_.get(), bytes.data(), bytes.size(), MSG_NOSIGNAL | MSG_DONTWAIT);
  if (sent > 0) transferred_ += static_cast<std::size_t>(sent);
  if (sent >= 0) return bytes.substr(static_cast<std::size_t>(sent));
  if (errno == EAGAIN || errno == EINTR) return bytes;
  Fail();
  return "";
}

void Socket::Fail() {
  failed_ = true;
  unsent_.clear();
  ::shutdown(descriptor_.get(), SHUT_RDWR);  // Ends the waits.
}

void Socket::RecheckTrust() {
  if (has_tls() && !failed_ && !tls_->IsStillTrusted(address_)) Fail();
}

void Socket::Close() {
  failed_ = true;
  unsent_.clear();
  if (trust_check_) loop_->RemoveCheck(*trust_check_);
  trust_check_.reset();
  watch_.reset();
  descriptor_.reset();
  share_.reset();
}

std::optional<std::string> Socket::CertificateUser() const {
  return has_tls() ? tls_->CertificateUser() : std::nullopt;
}

}  // namespace cairn::kv::api
