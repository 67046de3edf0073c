#include "cmd/cairn-bench/lean/lean_connection.h"

#include <absl/strings/ascii.h>
#include <absl/strings/numbers.h>
#include <endian.h>
#include <fmt/format.h>
#include <netinet/in.h>
#include <netinet/tcp.h>
#include <openssl/err.h>
#include <poll.h>
#include <sys/socket.h>

#include <algorithm>
#include <array>
#include <cerrno>
#include <cstring>
#include <span>
#include <system_error>
#include <utility>

#include "kv/client/tls_identity.h"
#include "kv/tls/pem.h"
#include "kv/tls/probe.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

using ReadBuffer = std::array<char, 256 << 10>;

absl::Status SocketError() { return absl::UnavailableError(std::generic_category().message(errno)); }

absl::Status TlsError() { return absl::UnavailableError("TLS: " + kv::tls::TakeOpenSslError()); }

// Empty if nothing has arrived.
absl::StatusOr<std::string_view> ReceiveSome(int socket, std::span<char> buffer) {
  const ssize_t size = ::recv(socket, buffer.data(), buffer.size(), 0);
  if (size > 0) return std::string_view(buffer.data(), static_cast<std::size_t>(size));
  if (size == 0) return absl::UnavailableError("the server closed the connection");
  if (errno != EAGAIN && errno != EINTR) return SocketError();
  return std::string_view();
}

void AddRecords(SSL& session, std::string_view records) {
  BIO_write(SSL_get_rbio(&session), records.data(), static_cast<int>(records.size()));
}

std::string PresentedPem(const SSL& session) {
  std::string pem;
  const STACK_OF(X509)* const chain = SSL_get_peer_cert_chain(&session);
  for (int i = 0; i < sk_X509_num(chain); ++i) pem += kv::tls::ToPem(*sk_X509_value(chain, i));
  return pem;
}

}  // namespace

absl::StatusOr<DialledSocket> DialledSocket::Dial(const kv::client::Endpoint& endpoint,
                                                  Clock::time_point deadline) {
  DialledSocket socket;
  socket.socket_ = kv::tls::DialSocket(endpoint.target, deadline);
  if (!socket.socket_.valid()) return absl::UnavailableError("check that a node is running there");
  const int on = 1;
  ::setsockopt(socket.descriptor(), IPPROTO_TCP, TCP_NODELAY, &on, sizeof on);  // Fails for a Unix socket.
  if (endpoint.tls != nullptr) CAIRN_RETURN_IF_ERROR(socket.StartTls(endpoint, deadline));
  return socket;
}

absl::Status DialledSocket::StartTls(const kv::client::Endpoint& endpoint, Clock::time_point deadline) {
  const auto* const loaded = std::get_deleter<kv::client::LoadedTls>(endpoint.tls);
  if (loaded == nullptr || !loaded->check_server)
    return absl::InvalidArgumentError("its TLS credentials cannot verify a server");
  session_ = kv::tls::NewHttp2ClientSession(loaded->identity().get());
  if (session_ == nullptr) return TlsError();
  std::string host = kv::tls::HostOfTarget(endpoint.target);
  if (!kv::tls::IsIpAddress(host))
    SSL_ctrl(session_.get(), SSL_CTRL_SET_TLSEXT_HOSTNAME, TLSEXT_NAMETYPE_host_name, host.data());
  ERR_clear_error();
  ReadBuffer buffer;
  for (int result = SSL_do_handshake(session_.get()); result != 1;
       result = SSL_do_handshake(session_.get())) {
    if (SSL_get_error(session_.get(), result) != SSL_ERROR_WANT_READ) return TlsError();
    CAIRN_RETURN_IF_ERROR(Write(""));
    if (!kv::tls::AwaitSocket(descriptor(), blocked() ? POLLOUT : POLLIN, deadline))
      return absl::DeadlineExceededError("the TLS handshake timed out");
    CAIRN_ASSIGN_OR_RETURN(const std::string_view records, ReceiveSome(descriptor(), buffer));
    AddRecords(*session_, records);
  }
  CAIRN_RETURN_IF_ERROR(loaded->check_server(host, PresentedPem(*session_)));
  return Write("");
}

absl::Status DialledSocket::Read(absl::FunctionRef<absl::Status(std::string_view)> take) {
  ReadBuffer buffer;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view bytes, ReceiveSome(descriptor(), buffer));
  if (session_ == nullptr) return take(bytes);
  AddRecords(*session_, bytes);
  for (std::size_t size = 0; SSL_read_ex(session_.get(), buffer.data(), buffer.size(), &size) == 1;)
    CAIRN_RETURN_IF_ERROR(take({buffer.data(), size}));
  const int error = SSL_get_error(session_.get(), 0);
  if (error == SSL_ERROR_ZERO_RETURN) return absl::UnavailableError("the server closed the connection");
  return error == SSL_ERROR_WANT_READ ? absl::OkStatus() : TlsError();
}

absl::Status DialledSocket::Write(std::string_view bytes) {
  if (session_ == nullptr) {
    unsent_ += bytes;
  } else {
    if (!bytes.empty() && SSL_write(session_.get(), bytes.data(), static_cast<int>(bytes.size())) <= 0)
      return TlsError();
    BIO* const records = SSL_get_wbio(session_.get());
    const std::size_t size = BIO_ctrl_pending(records);
    unsent_.resize(unsent_.size() + size);
    if (size > 0) BIO_read(records, &unsent_[unsent_.size() - size], static_cast<int>(size));
  }
  if (unsent_.empty()) return absl::OkStatus();
  const ssize_t sent = ::send(descriptor(), unsent_.data(), unsent_.size(), MSG_NOSIGNAL);
  if (sent >= 0) unsent_.erase(0, static_cast<std::size_t>(sent));
  return sent >= 0 || errno == EAGAIN || errno == EINTR ? absl::OkStatus() : SocketError();
}

namespace {

constexpr std::int32_t kWindowBytes = 16 << 20;
constexpr std::size_t kWriteBytes = 128 << 10;
constexpr std::chrono::milliseconds kMaxGrpcTimeout{99'999'999};

std::string_view AsText(const std::uint8_t* bytes, std::size_t size) {
  return {reinterpret_cast<const char*>(bytes), size};
}

nghttp2_nv Header(std::string_view name, std::string_view value) {
  const auto octets = [](std::string_view text) {
    // NOLINTNEXTLINE(cppcoreguidelines-pro-type-const-cast): nghttp2 only reads them.
    return reinterpret_cast<std::uint8_t*>(const_cast<char*>(text.data()));
  };
  return {octets(name), octets(value), name.size(), value.size(),
          NGHTTP2_NV_FLAG_NO_COPY_NAME | NGHTTP2_NV_FLAG_NO_COPY_VALUE};
}

LeanCall* CallOf(nghttp2_session* session, std::int32_t id) {
  return static_cast<LeanCall*>(nghttp2_session_get_stream_user_data(session, id));
}

}  // namespace

absl::Status LeanCall::Receive(std::string_view bytes) {
  partial_ += bytes;
  return SplitMessages(partial_, [this](std::string_view message) { return OnMessage(message); });
}

absl::Status LeanCall::Result(std::uint32_t http2_error) const {
  CAIRN_RETURN_IF_ERROR(rejected_);
  if (grpc_status_ == "0")
    return partial_.empty() ? absl::OkStatus() : absl::InternalError("the response is truncated");
  int code = 0;
  if (!absl::SimpleAtoi(grpc_status_, &code)) {
    return absl::UnavailableError(
        fmt::format("the call ended without a status ({})", nghttp2_http2_strerror(http2_error)));
  }
  std::string text = grpc_message_.empty() ? fmt::format("gRPC status {}", code) : grpc_message_;
  // The message stays percent-encoded, so only a broken server sends other bytes.
  std::ranges::replace_if(
      text, [](char c) { return !absl::ascii_isprint(static_cast<unsigned char>(c)); }, '?');
  return absl::UnknownError(text);
}

absl::StatusOr<std::unique_ptr<LeanConnection>> LeanConnection::Open(const kv::client::Endpoint& endpoint,
                                                                     std::chrono::milliseconds timeout) {
  const Clock::time_point deadline =
      Clock::now() + std::max<Clock::duration>(timeout, std::chrono::seconds(5));
  const std::string context = "cannot connect to " + endpoint.name;
  absl::StatusOr<DialledSocket> socket = DialledSocket::Dial(endpoint, deadline);
  if (!socket.ok()) return Annotate(socket.status(), context);
  std::unique_ptr<LeanConnection> connection(new LeanConnection(endpoint, timeout, *std::move(socket)));
  CAIRN_RETURN_IF_ERROR(Annotate(connection->AwaitSettings(deadline), context));
  return connection;
}

LeanConnection::LeanConnection(const kv::client::Endpoint& endpoint, std::chrono::milliseconds timeout,
                               DialledSocket socket)
    : name_(endpoint.name),
      scheme_(endpoint.tls != nullptr ? "https" : "http"),
      authority_(endpoint.target.starts_with("unix:") ? "localhost" : endpoint.target),
      timeout_(fmt::format("{}m", std::min(timeout, kMaxGrpcTimeout).count())),
      socket_(std::move(socket)) {
  nghttp2_session_callbacks* callbacks = nullptr;
  Check(nghttp2_session_callbacks_new(&callbacks));
  CAIRN_ASSERT(failure_.ok(), "{}", MessageOf(failure_));
  SetCallbacks(callbacks);
  nghttp2_session* session = nullptr;
  Check(nghttp2_session_client_new(&session, callbacks, this));
  nghttp2_session_callbacks_del(callbacks);
  CAIRN_ASSERT(failure_.ok(), "{}", MessageOf(failure_));
  session_.reset(session);
  const auto settings =
      std::to_array<nghttp2_settings_entry>({{NGHTTP2_SETTINGS_INITIAL_WINDOW_SIZE, kWindowBytes},
                                             {NGHTTP2_SETTINGS_ENABLE_PUSH, 0},
                                             {NGHTTP2_SETTINGS_NO_RFC7540_PRIORITIES, 1}});
  Check(nghttp2_submit_settings(session, NGHTTP2_FLAG_NONE, settings.data(), settings.size()));
  Check(nghttp2_session_set_local_window_size(session, NGHTTP2_FLAG_NONE, 0, kWindowBytes));
}

void LeanConnection::SetCallbacks(nghttp2_session_callbacks* callbacks) {
  using Octets = const std::uint8_t*;
  nghttp2_session_callbacks_set_on_header_callback(
      callbacks, [](nghttp2_session* session, const nghttp2_frame* frame, Octets name, std::size_t name_size,
                    Octets value, std::size_t value_size, std::uint8_t, void*) {
        const std::string_view field = AsText(name, name_size);
        LeanCall* const call = field.starts_with("grpc-") ? CallOf(session, frame->hd.stream_id) : nullptr;
        if (call != nullptr && field == "grpc-status") call->grpc_status_ = AsText(value, value_size);
        if (call != nullptr && field == "grpc-message") call->grpc_message_ = AsText(value, value_size);
        return 0;
      });
  nghttp2_session_callbacks_set_on_data_chunk_recv_callback(
      callbacks,
      [](nghttp2_session* session, std::uint8_t, std::int32_t id, Octets bytes, std::size_t size, void*) {
        LeanCall* const call = CallOf(session, id);
        if (call == nullptr || !call->rejected_.ok()) return 0;
        call->rejected_ = call->Receive(AsText(bytes, size));
        return call->rejected_.ok()
                   ? 0
                   : nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, id, NGHTTP2_CANCEL);
      });
  nghttp2_session_callbacks_set_on_frame_recv_callback(
      callbacks, [](nghttp2_session* session, const nghttp2_frame* frame, void* connection) {
        auto& self = *static_cast<LeanConnection*>(connection);
        self.has_settings_ |= frame->hd.type == NGHTTP2_SETTINGS;
        if (frame->hd.type == NGHTTP2_GOAWAY)
          self.failure_.Update(absl::UnavailableError("the server is closing the connection"));
        // The status ends a call, also if its request is incomplete.
        const bool ends =
            frame->hd.type == NGHTTP2_HEADERS && (frame->hd.flags & NGHTTP2_FLAG_END_STREAM) != 0;
        if (!ends || nghttp2_session_get_stream_local_close(session, frame->hd.stream_id) != 0) return 0;
        return nghttp2_submit_rst_stream(session, NGHTTP2_FLAG_NONE, frame->hd.stream_id, NGHTTP2_CANCEL);
      });
  nghttp2_session_callbacks_set_on_stream_close_callback(
      callbacks, [](nghttp2_session* session, std::int32_t id, std::uint32_t error, void* connection) {
        auto& self = *static_cast<LeanConnection*>(connection);
        self.last_call_ended_ = self.received_at_;
        if (LeanCall* const call = CallOf(session, id)) call->OnEnd(call->Result(error));
        return 0;
      });
}

absl::Status LeanConnection::AwaitSettings(Clock::time_point deadline) {
  while (true) {
    const absl::Status sent = Send();
    CAIRN_RETURN_IF_ERROR(Receive());  // First, since a TLS alert says why sending failed.
    if (!sent.ok() || has_settings_) return Send();
    if (!kv::tls::AwaitSocket(socket_.descriptor(), awaited().events, deadline))
      return absl::DeadlineExceededError("the server does not respond");
  }
}

void LeanConnection::Start(LeanCall& call, Kind kind, std::string_view method,
                           const google::protobuf::MessageLite& request) {
  call.stays_open_ = kind == Kind::kStream;
  call.request_.assign(kPrefixBytes, '\0');
  request.AppendToString(&call.request_);
  const std::uint32_t size = htobe32(static_cast<std::uint32_t>(call.request_.size() - kPrefixBytes));
  std::memcpy(&call.request_[1], &size, sizeof size);
  call.request_sent_ = 0;
  call.partial_.clear();
  call.grpc_status_.clear();
  call.grpc_message_.clear();
  call.rejected_ = absl::OkStatus();
  const std::array headers = {Header(":method", "POST"),
                              Header(":scheme", scheme_),
                              Header(":path", method),
                              Header(":authority", authority_),
                              Header("content-type", "application/grpc"),
                              Header("te", "trailers"),
                              Header("grpc-timeout", timeout_)};
  const nghttp2_data_provider body{.source = {.ptr = &call}, .read_callback = &ReadRequest};
  const std::size_t count = call.stays_open_ ? headers.size() - 1 : headers.size();
  Check(nghttp2_submit_request(session_.get(), nullptr, headers.data(), count, &body, &call));
}

ssize_t LeanConnection::ReadRequest(nghttp2_session* /*session*/, std::int32_t /*id*/, std::uint8_t* buffer,
                                    std::size_t limit, std::uint32_t* flags, nghttp2_data_source* source,
                                    void* /*connection*/) {
  LeanCall& call = *static_cast<LeanCall*>(source->ptr);
  const std::size_t size = call.request_.copy(reinterpret_cast<char*>(buffer), limit, call.request_sent_);
  call.request_sent_ += size;
  if (call.request_sent_ == call.request_.size()) *flags |= NGHTTP2_DATA_FLAG_EOF;
  if (call.stays_open_) *flags |= NGHTTP2_DATA_FLAG_NO_END_STREAM;
  return static_cast<ssize_t>(size);
}

absl::Status LeanConnection::Send() {
  if (socket_.blocked()) failure_.Update(socket_.Write(""));
  while (failure_.ok() && !socket_.blocked()) {
    output_.clear();
    const std::uint8_t* frame = nullptr;
    while (output_.size() < kWriteBytes) {
      const ssize_t size = nghttp2_session_mem_send(session_.get(), &frame);
      Check(size);
      if (size <= 0) break;
      output_ += AsText(frame, static_cast<std::size_t>(size));
    }
    if (output_.empty()) break;
    failure_.Update(socket_.Write(output_));
  }
  if (nghttp2_session_want_read(session_.get()) == 0)
    failure_.Update(absl::UnavailableError("the server does not follow HTTP/2; it may expect TLS"));
  return failure_;
}

pollfd LeanConnection::awaited() const {
  const int events = socket_.blocked() ? POLLIN | POLLOUT : POLLIN;
  return {.fd = socket_.descriptor(), .events = static_cast<short>(events), .revents = 0};
}

absl::Status LeanConnection::Receive() {
  received_at_ = Clock::now();
  return socket_.Read([this](std::string_view bytes) {
    Check(nghttp2_session_mem_recv(session_.get(), reinterpret_cast<const std::uint8_t*>(bytes.data()),
                                   bytes.size()));
    return failure_;
  });
}

void LeanConnection::Check(ssize_t result) {
  if (result < 0) failure_.Update(absl::UnavailableError(nghttp2_strerror(static_cast<int>(result))));
}

}  // namespace cairn::bench
