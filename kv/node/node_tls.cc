#include "kv/node/node_tls.h"

#include <absl/time/clock.h>
#include <fmt/format.h>
#include <openssl/x509v3.h>

#include <algorithm>
#include <filesystem>

#include "kv/telemetry/log/log.h"
#include "kv/tls/certificate_directory.h"
#include "kv/tls/dial_credentials.h"
#include "kv/tls/dial_protocol.h"
#include "kv/tls/pem.h"
#include "kv/tls/policy.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::node {

absl::StatusOr<std::shared_ptr<PeerCredentials>> PeerCredentials::Make(
    std::shared_ptr<tls::CredentialsSource> source) {
  CAIRN_ASSIGN_OR_RETURN(const tls::Protocol protocol, tls::ProtocolOf(source->current()->policy()));
  CAIRN_ASSIGN_OR_RETURN(std::string carrier, tls::MakeProtocolCarrier(protocol));
  return std::shared_ptr<PeerCredentials>(new PeerCredentials(std::move(source), std::move(carrier)));
}

std::shared_ptr<grpc::ChannelCredentials> PeerCredentials::For(const raft::PeerUrl& url) {
  return tls::MakeDialCredentials(
      source_->current()->outbound(), protocol_carrier_,
      [self = shared_from_this(), url](const std::string& /*host*/, const std::string& chain_pem) {
        return self->Verify(url, chain_pem);
      });
}

absl::Status PeerCredentials::Verify(const raft::PeerUrl& url, std::string chain_pem) {
  absl::Status status;
  {
    // Under the lock, so that LostTrust() sees every certificate accepted with older credentials.
    const absl::MutexLock lock(&mu_);
    status = source_->current()->VerifyServer(chain_pem, url.host, tls::VerifyMode::kHandshake);
    if (status.ok() && accepted_.size() < kMaxAccepted) accepted_.emplace(url.host, std::move(chain_pem));
  }
  if (!status.ok()) source_->RecordFailure(url.host_and_port(), MessageOf(status));
  return status;
}

bool PeerCredentials::LostTrust() {
  const absl::MutexLock lock(&mu_);
  const std::shared_ptr<const tls::Credentials> current = source_->current();
  bool lost = accepted_.size() >= kMaxAccepted;  // Some were not recorded.
  for (const auto& [host, chain_pem] : accepted_) {
    lost = lost || !current->VerifyServer(chain_pem, host, tls::VerifyMode::kOpenConnection).ok();
  }
  if (lost) accepted_.clear();
  return lost;
}

namespace {

constexpr std::chrono::milliseconds kReloadInterval{500};
constexpr std::chrono::hours kExpiryWarningInterval{12};

bool ExpiresSoon(const tls::Expiry& expiry) { return absl::FromTimeT(expiry.warning) < absl::Now(); }

// Empty if the file is unusable, which opening the port reports.
tls::Certificates AuthoritiesOf(const std::optional<tls::Policy>& policy) {
  if (!policy || policy->ca_file.empty()) return {};
  return tls::ParseCertificates(files::ReadAll(policy->ca_file).value_or("")).value_or(tls::Certificates());
}

// Whether the peer port trusts a CA of the clients, or its issuer, and allows every name.
bool SharesAuthorityWithClients(const Settings& settings) {
  const std::optional<tls::Policy>& peer = settings.peer_tls;
  if (!peer || !peer->allowed_common_names.empty() || !peer->allowed_hosts.empty()) return false;
  const tls::Certificates of_peers = AuthoritiesOf(peer);
  return std::ranges::any_of(AuthoritiesOf(settings.client_tls), [&](const auto& of_clients) {
    return std::ranges::any_of(of_peers, [&](const auto& each) {
      return X509_cmp(each.get(), of_clients.get()) == 0 ||
             X509_check_issued(each.get(), of_clients.get()) == X509_V_OK;
    });
  });
}

absl::Status EnsureSelfSigned(const tls::Policy& policy, const std::vector<std::string>& advertised,
                              int days) {
  tls::Policy pair;
  pair.certificate_file = policy.certificate_file;
  pair.key_file = policy.key_file;
  if (const auto files = tls::ReadPolicyFiles(pair); files.ok()) {
    const auto kept = tls::Credentials::Parse(pair, *files);
    if (kept.ok() && !ExpiresSoon((*kept)->expiries().at(pair.certificate_file))) return absl::OkStatus();
  }
  tls::CertificateRequest request{.common_name = "cairn", .hosts = {"localhost", "127.0.0.1"}, .days = days};
  for (const std::string& text : advertised) {
    CAIRN_ASSIGN_OR_RETURN(const Url url, ParseUrl(text));
    if (!url.host.empty()) request.hosts.push_back(url.host);
  }
  CAIRN_ASSIGN_OR_RETURN(const tls::KeyPair issued, tls::IssueCertificate(request, nullptr));
  LogInfo("writing a self-signed certificate", {{"file", policy.certificate_file}});
  std::filesystem::path stem = std::filesystem::path(policy.certificate_file).replace_extension();
  // This may be what creates the data directory, which only its owner may read.
  for (const std::filesystem::path& directory : {stem.parent_path().parent_path(), stem.parent_path()})
    CAIRN_RETURN_IF_ERROR(files::MakeDirectory(directory));
  return tls::WriteKeyPair(stem, issued);
}

absl::Status RenewSelfSignedFiles(const Settings& settings) {
  const auto renew = [&](const std::optional<tls::Policy>& policy,
                         const std::vector<std::string>& advertised) {
    return policy && policy->self_signed ? EnsureSelfSigned(*policy, advertised, settings.self_signed_days)
                                         : absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(renew(settings.client_tls, settings.advertise_client_urls));
  return renew(settings.peer_tls, settings.advertise_peer_urls);
}

void WarnOfSetup(const tls::CredentialsSource& source) {
  const std::shared_ptr<const tls::Credentials> current = source.current();
  const tls::Policy& policy = current->policy();
  for (const std::string& suite : policy.cipher_suites) {
    if (tls::IsWeakCipherSuite(suite))
      LogWarning("skipping an insecure cipher suite", {{"port", source.port()}, {"suite", suite}});
  }
  for (const auto& [file, count] : current->damaged_blocks()) {
    LogWarning("skipping PEM blocks that are truncated or damaged",
               {{"port", source.port()}, {"file", file}, {"blocks", fmt::to_string(count)}});
  }
}

absl::StatusOr<std::shared_ptr<tls::CredentialsSource>> OpenSource(const std::string& port,
                                                                   const tls::Policy& policy) {
  auto source = tls::CredentialsSource::Open(port, policy, [port](const tls::HandshakeFailure& failure) {
    LogWarning("rejected a TLS connection", {{"port", port},
                                             {"peer", failure.peer},
                                             {"cause", failure.cause},
                                             {"suppressed", fmt::to_string(failure.suppressed)}});
  });
  if (!source.ok()) return Annotate(source.status(), fmt::format("TLS of the {} port", port));
  WarnOfSetup(**source);
  return source;
}

void WarnOfPlainListeners(const std::vector<Url>& urls) {
  for (const Url& url : urls) {
    if (!url.tls) LogWarning("this listener has no TLS and checks no certificate", {{"url", url.text}});
  }
}

void WarnOfExpiry(const tls::CredentialsSource* source) {
  if (source == nullptr) return;
  const std::shared_ptr<const tls::Credentials> current = source->current();
  for (const auto& [file, expiry] : current->expiries()) {
    if (!ExpiresSoon(expiry)) continue;
    const absl::Time at = absl::FromTimeT(expiry.end);
    LogWarning(
        at < absl::Now() ? "a certificate has expired; replace it" : "a certificate expires soon; replace it",
        {{"port", source->port()}, {"file", file}, {"expiry", absl::FormatTime(at, absl::UTCTimeZone())}});
  }
}

bool Reload(tls::CredentialsSource* source) {
  if (source == nullptr) return false;
  const absl::StatusOr<bool> changed = source->Reload();
  if (!changed.ok()) {
    LogWarning("cannot reload the TLS files; the previous ones stay in force",
               {{"port", source->port()}, {"cause", std::string(MessageOf(changed.status()))}});
  }
  if (!changed.value_or(false)) return false;
  LogInfo("reloaded the TLS files", {{"port", source->port()}});
  if (source->keeps_revocations()) {
    LogWarning(
        "the new file lacks the revocation list of a CA that is still trusted; that list stays in force only "
        "until a restart, so append it to the file",
        {{"port", source->port()}, {"file", source->current()->policy().crl_file}});
  }
  WarnOfExpiry(source);
  return true;
}

}  // namespace

bool ClientsMayPassAsPeers(const Settings& settings) {
  if (!settings.peer_tls || !SharesAuthorityWithClients(settings)) return false;
  const auto files = tls::ReadPolicyFiles(*settings.peer_tls);
  const auto credentials = files.ok() ? tls::Credentials::Parse(*settings.peer_tls, *files) : files.status();
  return !credentials.ok() || !(*credentials)->has_member_name();
}

absl::StatusOr<NodeTls> NodeTls::Open(const Settings& settings) {
  CAIRN_RETURN_IF_ERROR(RenewSelfSignedFiles(settings));
  NodeTls node;
  if (settings.client_tls) {
    CAIRN_ASSIGN_OR_RETURN(node.client_, OpenSource("client", *settings.client_tls));
    WarnOfPlainListeners(settings.listen_client_urls);
    WarnOfPlainListeners(settings.listen_client_http_urls);
  }
  if (settings.peer_tls) {
    tls::Policy policy = *settings.peer_tls;
    policy.excludes_clients = SharesAuthorityWithClients(settings);
    CAIRN_ASSIGN_OR_RETURN(node.peer_, OpenSource("peer", policy));
    WarnOfPlainListeners(settings.listen_peer_urls);
  }
  std::shared_ptr<tls::CredentialsSource> dialling = node.peer_;
  if (dialling == nullptr) {  // Other members may still have https:// URLs.
    tls::Policy policy;
    if (settings.client_tls) {
      policy.min_version = settings.client_tls->min_version;
      policy.max_version = settings.client_tls->max_version;
      policy.cipher_suites = settings.client_tls->cipher_suites;
    }
    CAIRN_ASSIGN_OR_RETURN(dialling, OpenSource("peer", policy));
  }
  CAIRN_ASSIGN_OR_RETURN(node.outbound_, PeerCredentials::Make(std::move(dialling)));
  return node;
}

absl::Status NodeTls::RenewSelfSigned(const Settings& settings) {
  CAIRN_RETURN_IF_ERROR(RenewSelfSignedFiles(settings));
  for (tls::CredentialsSource* const source : {client_.get(), peer_.get()}) {
    if (source == nullptr || !source->current()->policy().self_signed) continue;
    // A source loads files only once it has read them twice. These are complete already.
    if (!Reload(source)) Reload(source);
  }
  return absl::OkStatus();
}

absl::Status NodeTls::OpenOther(const std::string& name, const tls::Policy& policy) {
  CAIRN_ASSIGN_OR_RETURN(other_, OpenSource(name, policy));
  return absl::OkStatus();
}

raft::TlsCredentialsFor NodeTls::outbound() const {
  if (outbound_ == nullptr) return nullptr;
  return [outbound = outbound_](const raft::PeerUrl& url) { return outbound->For(url); };
}

bool NodeTls::Step(std::chrono::steady_clock::time_point now) {
  if (now >= warn_at_) {
    warn_at_ = now + kExpiryWarningInterval;
    WarnOfExpiry(client_.get());
    WarnOfExpiry(peer_.get());
    WarnOfExpiry(other_.get());
  }
  if (now < reload_at_) return false;
  reload_at_ = now + kReloadInterval;
  Reload(client_.get());
  Reload(other_.get());
  return Reload(peer_.get()) && outbound_->LostTrust();
}

}  // namespace cairn::kv::node
