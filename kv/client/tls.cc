#include "kv/client/tls.h"

#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <mutex>
#include <optional>
#include <string_view>

#include "kv/client/tls_identity.h"
#include "kv/tls/dial_credentials.h"
#include "kv/tls/dial_protocol.h"
#include "kv/tls/identity.h"
#include "kv/tls/trust_store.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

// Null: the system's.
absl::StatusOr<std::shared_ptr<const tls::TrustStore>> LoadAuthorities(const TlsOptions& options) {
  if (options.ca_file.empty()) return std::shared_ptr<const tls::TrustStore>();
  CAIRN_ASSIGN_OR_RETURN(const std::string pem, tls::ReadTlsFile(options.ca_file));
  absl::StatusOr<tls::Certificates> authorities = tls::ParseCertificates(pem);
  if (!authorities.ok()) return Annotate(authorities.status(), options.ca_file);
  return std::make_shared<const tls::TrustStore>(*std::move(authorities));
}

absl::StatusOr<std::shared_ptr<const tls::Identity>> LoadClientIdentity(const TlsOptions& options) {
  if (options.cert_file.empty() != options.key_file.empty()) {
    return absl::InvalidArgumentError(
        fmt::format("{}{}: a client certificate and its key must be given together", options.cert_file,
                    options.key_file));
  }
  if (options.cert_file.empty()) return std::shared_ptr<const tls::Identity>();
  CAIRN_ASSIGN_OR_RETURN(const std::string certificate, tls::ReadTlsFile(options.cert_file));
  CAIRN_ASSIGN_OR_RETURN(const std::string key, tls::ReadTlsFile(options.key_file));
  CAIRN_ASSIGN_OR_RETURN(tls::Identity identity,
                         tls::Identity::Parse(options.cert_file, certificate, options.key_file, key));
  return std::make_shared<const tls::Identity>(std::move(identity));
}

// The last usable contents of the files. Thread-safe.
class ClientTlsFiles {
 public:
  struct Contents {
    std::shared_ptr<const tls::Identity> identity;
    std::shared_ptr<const tls::TrustStore> authorities;
  };

  explicit ClientTlsFiles(TlsOptions options) : options_(std::move(options)) {}

  absl::Status LoadIfChanged() {
    const std::lock_guard lock(mutex_);
    const Times times = {TimeOf(options_.ca_file), TimeOf(options_.cert_file), TimeOf(options_.key_file)};
    // A pipe can be read only once.
    if (times_ && (times == *times_ || std::ranges::count(times, std::optional<Time>()) > 0))
      return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(auto identity, LoadClientIdentity(options_));
    CAIRN_ASSIGN_OR_RETURN(auto authorities, LoadAuthorities(options_));
    // Files outside their dates would fail every handshake. The next call reads them again, since they may
    // have become valid.
    const bool identity_waits = IsCurrent(contents_.identity) && !IsCurrent(identity);
    const bool authorities_wait = IsCurrent(contents_.authorities) && !IsCurrent(authorities);
    if (!identity_waits) contents_.identity = std::move(identity);
    if (!authorities_wait) contents_.authorities = std::move(authorities);
    if (!identity_waits && !authorities_wait) times_ = times;
    return absl::OkStatus();
  }

  Contents Current() {
    LoadIfChanged().IgnoreError();  // A renewal replaces one file after the other.
    ERR_clear_error();              // The handshake on this thread would take the error for its own.
    const std::lock_guard lock(mutex_);
    return contents_;
  }

  absl::Status CheckServer(const std::string& host, const std::string& chain_pem) {
    if (options_.insecure_skip_verify) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const tls::Certificates chain, tls::ParseCertificates(chain_pem));
    const std::shared_ptr<const tls::TrustStore> own = Current().authorities;
    const tls::TrustVerdict verdict =
        (own != nullptr ? *own : tls::TrustStore::System())
            .VerifyServer(tls::AsPresented(chain), options_.server_name.empty() ? host : options_.server_name,
                          tls::VerifyMode::kHandshake);
    if (!verdict.rejection) return absl::OkStatus();
    return absl::PermissionDeniedError(
        fmt::format("the server's {}", MessageOf(verdict.rejection->ToStatus(*chain.front()))));
  }

 private:
  using Time = std::filesystem::file_time_type;
  using Times = std::array<std::optional<Time>, 3>;

  static bool IsCurrent(const std::shared_ptr<const tls::Identity>& identity) {
    return identity != nullptr && !tls::CheckDates(*identity->chain.front());
  }
  static bool IsCurrent(const std::shared_ptr<const tls::TrustStore>& authorities) {
    return authorities != nullptr && authorities->HasValidDates();
  }

  // Nothing unless `path` is empty or a regular file.
  static std::optional<Time> TimeOf(const std::string& path) {
    std::error_code error;
    if (!path.empty() && !std::filesystem::is_regular_file(path, error)) return std::nullopt;
    return std::filesystem::last_write_time(path, error);
  }

  const TlsOptions options_;
  std::mutex mutex_;
  std::optional<Times> times_;  // Of `contents_`.
  Contents contents_;
};

}  // namespace

absl::StatusOr<TlsCredentials> LoadTls(const TlsOptions& options) {
  const auto files = std::make_shared<ClientTlsFiles>(options);
  CAIRN_RETURN_IF_ERROR(files->LoadIfChanged());
  const auto identity =
      std::make_shared<const tls::IdentitySource>([files] { return files->Current().identity; });
  // gRPC keeps the check for as long as a channel can dial, and so keeps `identity` alive.
  tls::ServerCheck check = [files, identity](const std::string& host, const std::string& chain_pem) {
    return files->CheckServer(host, chain_pem);
  };
  CAIRN_ASSIGN_OR_RETURN(const std::string carrier, tls::MakeProtocolCarrier({}, identity));
  CAIRN_ASSIGN_OR_RETURN(TlsCredentials credentials,
                         WithIdentity(tls::MakeDialCredentials({}, carrier, check), *identity));
  if (auto* const loaded = std::get_deleter<LoadedTls>(credentials)) loaded->check_server = std::move(check);
  return credentials;
}

}  // namespace cairn::kv::client
