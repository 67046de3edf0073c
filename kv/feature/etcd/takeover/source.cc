#include "kv/feature/etcd/takeover/source.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <utility>

#include "kv/auth/password.h"
#include "kv/client/failure.h"
#include "kv/client/tls_identity.h"
#include "kv/config/settings_text.h"
#include "kv/model/errors.h"
#include "kv/telemetry/log/log.h"
#include "kv/tls/dial_credentials.h"
#include "kv/tls/dial_protocol.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::kv::etcd::takeover {
namespace {

absl::StatusOr<std::string> ReadPassword(const std::string& path) {
  if (path.empty()) return std::string();
  const absl::StatusOr<std::string> text = ReadSettingsFile(path);
  if (!text.ok()) return Annotate(text.status(), "--follow-etcd-password-file");
  std::string password = auth::PasswordIn(*text);
  if (password.empty()) {
    return absl::FailedPreconditionError(
        fmt::format("--follow-etcd-password-file {}: it must hold one line in UTF-8", path));
  }
  return password;
}

absl::StatusOr<client::TlsCredentials> DialCredentialsOf(
    const std::shared_ptr<tls::CredentialsSource>& source, const tls::Credentials& current) {
  const tls::Policy& policy = current.policy();
  const tls::KeyPair& own = current.outbound();
  std::shared_ptr<const tls::Identity> identity;
  if (!own.key.empty()) {
    CAIRN_ASSIGN_OR_RETURN(tls::Identity parsed,
                           tls::Identity::Parse(policy.outbound_certificate_file, own.certificate,
                                                policy.outbound_key_file, own.key));
    identity = std::make_shared<const tls::Identity>(std::move(parsed));
  }
  CAIRN_ASSIGN_OR_RETURN(const tls::Protocol protocol, tls::ProtocolOf(policy));
  CAIRN_ASSIGN_OR_RETURN(const std::string carrier, tls::MakeProtocolCarrier(protocol));
  const auto verify = [source](const std::string& host, const std::string& chain_pem) {
    const absl::Status status = source->current()->VerifyServer(chain_pem, host, tls::VerifyMode::kHandshake);
    if (status.ok()) return absl::OkStatus();
    source->RecordFailure(host, MessageOf(status));
    return absl::PermissionDeniedError(fmt::format("the server's {}", MessageOf(status)));
  };
  return client::WithIdentity(tls::MakeDialCredentials(own, carrier, verify),
                              [identity] { return identity; });
}

}  // namespace

absl::StatusOr<std::unique_ptr<SourceConnection>> SourceConnection::Open(
    const FollowSettings& settings, std::shared_ptr<tls::CredentialsSource> tls) {
  CAIRN_ASSIGN_OR_RETURN(std::string password, ReadPassword(settings.password_file));
  std::unique_ptr<SourceConnection> connection(
      new SourceConnection(settings, std::move(tls), std::move(password)));
  CAIRN_RETURN_IF_ERROR(connection->ReloadTls());
  return connection;
}

std::shared_ptr<client::Client> SourceConnection::shared_client() const {
  const absl::ReaderMutexLock lock(&mu_);
  return client_;
}

std::unique_ptr<client::Client> SourceConnection::NewClient(std::size_t first) const {
  const client::ChannelOptions options = channel_options();
  const absl::ReaderMutexLock lock(&mu_);
  return std::make_unique<client::Client>(endpoints_, options, first);
}

client::TlsCredentials SourceConnection::tls() const {
  const absl::ReaderMutexLock lock(&mu_);
  return credentials_;
}

client::ChannelOptions SourceConnection::channel_options() const {
  const absl::ReaderMutexLock lock(&mu_);
  return {.own_connection = true, .user = settings_.user, .password = password_};
}

absl::Status SourceConnection::ReloadTls() {
  const std::shared_ptr<const tls::Credentials> current = tls_ != nullptr ? tls_->current() : nullptr;
  if (version_ > 0 && current == loaded_) return absl::OkStatus();
  client::TlsCredentials credentials;
  if (current != nullptr) {
    CAIRN_ASSIGN_OR_RETURN(credentials, DialCredentialsOf(tls_, *current));
  } else if (const client::TlsOptions files{.ca_file = settings_.ca_file,
                                            .cert_file = settings_.cert_file,
                                            .key_file = settings_.key_file};
             files != client::TlsOptions()) {
    CAIRN_ASSIGN_OR_RETURN(credentials, client::LoadTls(files));
  }
  std::vector<client::Endpoint> endpoints;
  for (const std::string& url : settings_.endpoints) {
    CAIRN_ASSIGN_OR_RETURN(endpoints.emplace_back(),
                           client::ParseEndpoint(url, url.starts_with("unix:") ? nullptr : credentials));
  }
  {
    const absl::MutexLock lock(&mu_);
    endpoints_.swap(endpoints);
    credentials_ = credentials;
  }
  loaded_ = current;
  Disconnect();
  ++version_;
  return absl::OkStatus();
}

bool SourceConnection::ReloadPassword() {
  // Reading a pipe again would block.
  if (std::error_code error; !std::filesystem::is_regular_file(settings_.password_file, error)) return false;
  const absl::StatusOr<std::string> password = ReadPassword(settings_.password_file);
  {
    const absl::MutexLock lock(&mu_);
    if (!password.ok() || std::exchange(password_, *password) == *password) return false;
  }
  LogInfo("reloaded --follow-etcd-password-file");
  Disconnect();
  return true;
}

void SourceConnection::Disconnect() {
  const std::shared_ptr<client::Client> old = shared_client();
  std::shared_ptr<client::Client> next = NewClient(old != nullptr ? old->endpoints().Order().front() : 0);
  const absl::MutexLock lock(&mu_);
  client_.swap(next);
}

namespace {

constexpr std::size_t kConcurrentCalls = 16;
constexpr std::size_t kRenewalsInFlight = 256;  // The responses to these fit HTTP/2's smallest window.

pb::RangeRequest CountOfOneKey() {
  pb::RangeRequest request;
  request.set_key("health");
  request.set_count_only(true);
  return request;
}

// A proxy responds in any order.
grpc::Status RenewOnStream(pb::Lease::Stub& stub, grpc::ClientContext& context,
                           std::vector<std::int64_t> leases, TtlByLease& ttls, pb::ResponseHeader& header) {
  std::erase_if(leases, [&](std::int64_t id) { return ttls.contains(id); });
  const auto stream = stub.LeaseKeepAlive(&context);
  absl::flat_hash_set<std::int64_t> in_flight;
  pb::LeaseKeepAliveRequest request;
  pb::LeaseKeepAliveResponse response;
  for (std::size_t sent = 0; sent < leases.size() || !in_flight.empty();) {
    for (; sent < leases.size() && in_flight.size() < kRenewalsInFlight; ++sent) {
      request.set_id(leases[sent]);
      if (in_flight.insert(request.id()).second && !stream->Write(request)) break;
    }
    if (!stream->Read(&response)) break;
    if (in_flight.erase(response.id()) == 0) {
      context.TryCancel();
      stream->Finish().IgnoreError();
      return {grpc::StatusCode::UNAVAILABLE, "the response is not for this lease"};
    }
    ttls[response.id()] = std::max<std::int64_t>(0, response.ttl());
    header = response.header();
  }
  stream->WritesDone();
  const grpc::Status status = stream->Finish();
  // etcd's proxy ends every stream with an error. etcd may notice the deadline first, and reports that in
  // several ways.
  return in_flight.empty() || std::chrono::system_clock::now() >= context.deadline() ? grpc::Status::OK
                                                                                     : status;
}

}  // namespace

std::unique_ptr<client::Client> Source::NewClient(std::size_t first) const {
  std::unique_ptr<client::Client> made = connection_.NewClient(first);
  made->endpoints().login().Get(first, kLoginTimeout);  // The client's first call reports a failure.
  return made;
}

absl::StatusOr<Source::LoggedIn> Source::LogIn() {
  LoggedIn login{.client = connection_.shared_client()};
  if (user().empty()) return login;
  client::Endpoints& endpoints = login.client->endpoints();
  login.endpoint = endpoints.Order().front();
  const client::Login::Result result = endpoints.login().Get(login.endpoint, kLoginTimeout);
  if (!result.status.ok() && client::IsFinalLoginFailure(result.status))
    return client::ToStatus(result.status, endpoints.name(login.endpoint));
  login.token = result.token;
  const absl::MutexLock lock(&mu_);
  if (stopped_) return errors::Stopped();
  return login;
}

absl::StatusOr<pb::ResponseHeader> Source::Header(std::optional<std::size_t> only) {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse response, Read(&pb::KV::Stub::Range, CountOfOneKey(), only));
  return response.header();
}

absl::StatusOr<Revision> Source::CurrentRevision() {
  CAIRN_ASSIGN_OR_RETURN(const pb::ResponseHeader header, Header());
  return Revision{header.revision()};
}

absl::StatusOr<std::size_t> Source::CurrentEndpoint() {
  CAIRN_RETURN_IF_ERROR(Header().status());  // Puts a working endpoint first.
  const std::size_t endpoint = connection_.shared_client()->endpoints().Order().front();
  CAIRN_RETURN_IF_ERROR(Header(endpoint).status());
  return endpoint;
}

// A watch would name the revision, but scans the history if it is not compacted.
absl::StatusOr<Revision> Source::CompactRevision(Revision low, Revision high) {
  pb::RangeRequest request = CountOfOneKey();
  for (Revision probe = low; low < high; probe = Revision{low.value() + (high.value() - low.value()) / 2}) {
    request.set_revision(probe.value());
    const absl::Status read = Read(&pb::KV::Stub::Range, request).status();
    if (IsError(read, client::ServerError::kCompacted)) {
      low = Next(probe);
    } else {
      CAIRN_RETURN_IF_ERROR(read);
      high = probe;
    }
  }
  return low;
}

absl::StatusOr<TtlByLease> Source::Renew(const std::vector<std::int64_t>& leases,
                                         std::chrono::milliseconds timeout) {
  TtlByLease ttls;
  pb::ResponseHeader header;
  const auto attempt = [&](pb::Lease::Stub& stub, grpc::ClientContext& context) {
    context.set_deadline(std::chrono::system_clock::now() + timeout);
    return RenewOnStream(stub, context, leases, ttls, header);
  };
  CAIRN_RETURN_IF_ERROR(
      Converse<pb::Lease::Stub>(client::CallKind::kRead, kAttemptTimeout, std::nullopt, attempt));
  CAIRN_RETURN_IF_ERROR(CheckHeader(header));
  return ttls;
}

absl::StatusOr<std::uint64_t> Source::CheckEndpoints() {
  CAIRN_ASSIGN_OR_RETURN(const pb::ResponseHeader first, Header());
  const std::vector<std::string>& urls = connection_.settings().endpoints;
  const auto check = [&](std::size_t endpoint) {
    const absl::StatusOr<pb::ResponseHeader> header = Header(endpoint);
    if (!header.ok() || header->cluster_id() == first.cluster_id()) return absl::OkStatus();
    return absl::FailedPreconditionError(
        fmt::format("--follow-etcd names two clusters: {} belongs to {:x}, not to {:x}", urls[endpoint],
                    header->cluster_id(), first.cluster_id()));
  };
  CAIRN_RETURN_IF_ERROR(CallConcurrently(urls.size(), check));
  return first.cluster_id();
}

absl::Status Source::CheckHeader(const pb::ResponseHeader& header) {
  const std::uint64_t expected = cluster_id_();
  if (header.cluster_id() == 0) return absl::OkStatus();
  cluster_matched_ = header.cluster_id() == expected;
  if (expected != 0 && header.cluster_id() != expected) {
    return absl::FailedPreconditionError(
        fmt::format("--follow-etcd leads to cluster {:x}, but the data here is that of {:x}",
                    header.cluster_id(), expected));
  }
  if (header.revision() > highest_seen_) highest_seen_ = header.revision();
  return absl::OkStatus();
}

grpc::Status Source::RunAttempt(const LoggedIn& login, grpc::ClientContext& context,
                                absl::FunctionRef<grpc::Status()> call) {
  client::RequireLeader(context);
  {
    const absl::MutexLock lock(&mu_);
    if (stopped_) return grpc::Status::CANCELLED;
    calls_.insert(&context);
  }
  grpc::Status status = call();
  if (login.token != nullptr && IsStaleToken(client::ErrorOf(status))) {
    login.client->endpoints().login().Invalidate(login.token);
    login.client->endpoints().login().Get(login.endpoint, kLoginTimeout);  // For the client's retry.
  }
  const absl::MutexLock lock(&mu_);
  calls_.erase(&context);
  return status;
}

void Source::Stop() {
  const absl::MutexLock lock(&mu_);
  stopped_ = true;
  for (grpc::ClientContext* const context : calls_) context->TryCancel();
}

std::string DescribeError(const absl::Status& status) {
  const std::string endpoint = client::EndpointOf(status);
  const std::string_view message = MessageOf(status);
  if (endpoint.empty()) return std::string(message);
  const bool denied =
      IsAuthRefusal(client::ErrorOf(status)) || IsError(status, client::ServerError::kLoginFailed);
  return fmt::format(
      "etcd at {}: {}{}", endpoint, message,
      denied ? " (--follow-etcd-user or --follow-etcd-cert must log in with the root role)" : "");
}

absl::Status CallConcurrently(std::size_t count, absl::FunctionRef<absl::Status(std::size_t)> call) {
  std::vector<absl::Status> results(std::min(count, kConcurrentCalls));
  std::atomic<std::size_t> next = 0;
  std::vector<Thread> threads;
  threads.reserve(results.size());
  for (absl::Status& result : results) {
    threads.emplace_back(Thread::kInheritedName, [&] {
      for (std::size_t i = next++; i < count && result.ok(); i = next++) result = call(i);
      next = count;
    });
  }
  threads.clear();  // Waits for the calls.
  for (const absl::Status& result : results) CAIRN_RETURN_IF_ERROR(result);
  return absl::OkStatus();
}

}  // namespace cairn::kv::etcd::takeover
