#include "kv/etcd/takeover/source_connection.h"

#include <fmt/format.h>

#include <filesystem>
#include <utility>

#include "kv/auth/password.h"
#include "kv/client/tls_identity.h"
#include "kv/telemetry/log/log.h"
#include "kv/tls/dial_credentials.h"
#include "kv/tls/dial_protocol.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd::takeover {
namespace {

absl::StatusOr<std::string> ReadPassword(const std::string& path) {
  if (path.empty()) return std::string();
  const absl::StatusOr<std::string> text = files::ReadAll(path);
  if (!text.ok()) return Annotate(text.status(), "--follow-etcd-password-file");
  return auth::PasswordIn(*text);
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
  return client::WithIdentity(tls::MakeDialCredentials(own, carrier, verify), std::move(identity));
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

}  // namespace cairn::kv::etcd::takeover
