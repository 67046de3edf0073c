#include "kv/node/node_auth.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <set>

#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "kv/config/environment.h"
#include "kv/config/settings_text.h"
#include "kv/membership/join_credentials.h"
#include "kv/model/command.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

// The base64 text of each certificate in a port's CA file.
std::set<std::string> AuthoritiesOf(const std::optional<tls::Policy>& policy) {
  std::set<std::string> found;
  if (!policy || policy->ca_file.empty()) return found;
  std::string pem = files::ReadAll(policy->ca_file).value_or("");
  std::erase_if(pem, absl::ascii_isspace);
  const std::vector<std::string> parts = absl::StrSplit(pem, "-----");
  for (std::size_t i = 1; i < parts.size(); ++i) {
    if (parts[i - 1] == "BEGINCERTIFICATE") found.insert(parts[i]);
  }
  return found;
}

bool ClientsPassAsPeers(const Settings& settings) {
  const std::optional<tls::Policy>& peer = settings.peer_tls;
  if (!peer || !peer->allowed_common_names.empty() || !peer->allowed_hosts.empty()) return false;
  const std::set<std::string> of_clients = AuthoritiesOf(settings.client_tls);
  return std::ranges::any_of(AuthoritiesOf(peer),
                             [&](const std::string& each) { return of_clients.contains(each); });
}

}  // namespace

absl::Status NodeAuth::Open(const Settings& settings) {
  options_ = settings.auth;
  peers_are_verified_ = settings.peer_tls && !settings.peer_tls->ca_file.empty() &&
                        std::ranges::all_of(settings.listen_peer_urls, &Url::tls);
  clients_pass_as_peers_ = ClientsPassAsPeers(settings);
  std::optional<auth::JwtSigner> jwt;
  if (options_.jwt) {
    absl::StatusOr<auth::JwtSigner> opened = auth::JwtSigner::Open(*options_.jwt);
    if (!opened.ok()) return Annotate(opened.status(), "--auth-token");
    jwt = *std::move(opened);
  }
  tokens_ = std::make_unique<auth::Tokens>(options_.token_ttl, std::move(jwt));
  if (options_.audit_log_file.empty()) return absl::OkStatus();
  absl::StatusOr<std::unique_ptr<api::AuditLog>> log = api::AuditLog::Open(options_.audit_log_file);
  if (!log.ok()) return Annotate(log.status(), "--audit-log");
  audit_log_ = *std::move(log);
  return absl::OkStatus();
}

LoginListener NodeAuth::login_listener() {
  return [this](AppliedLogin login) {
    if (raft::AtLeastAsUpToDate(replayed_, login.entry)) return;
    tokens_->AddLogin(login.entry.index.value(), std::move(login.secret_digest), std::move(login.principal),
                      auth::Tokens::Time::Now());
  };
}

api::AuthDependencies NodeAuth::Dependencies(KvDatabase& database) const {
  return {.state = [&database] { return database.auth(); },
          .seek_leased_key = [&database](LeaseId id,
                                         std::string_view from) { return database.SeekLeasedKey(id, from); },
          .tokens = tokens_.get(),
          .audit_log = audit_log_.get(),
          .identify_by_certificate = options_.identify_by_certificate,
          .anonymous_member_list = options_.anonymous_member_list,
          .anonymous_lease_renewal = options_.anonymous_lease_renewal,
          .bcrypt_cost = options_.bcrypt_cost};
}

void NodeAuth::Step(const KvDatabase& database) {
  if (const ClusterVersion version = database.cluster_version();
      std::exchange(version_, version) != version) {
    LogInfo("cluster version in force", {{"version", std::to_string(version)}});
  }
  const bool enabled = database.auth()->enabled;
  if (std::exchange(enabled_, enabled) == enabled) return;
  LogInfo(enabled ? "authentication is enabled" : "authentication is disabled");
  if (enabled && !peers_are_verified_) {
    LogWarning(
        "the peer port requires no certificate, so any host that reaches it can bypass authentication: set "
        "--peer-trusted-ca-file and https:// peer URLs");
  } else if (enabled && clients_pass_as_peers_) {
    LogWarning(
        "clients and peers share a CA, so a client's certificate opens the peer port and can bypass "
        "authentication: set --peer-cert-allowed-cn, or give the peers their own CA");
  }
}

void NodeAuth::RevokeEmptyKeyPermissions(const KvDatabase& database, raft::Group& as_root) {
  const auto now = std::chrono::steady_clock::now();
  if (now < next_empty_key_check_ || !as_root.has_leader()) return;
  next_empty_key_check_ = now + std::chrono::seconds(5);
  const std::shared_ptr<const auth::State> state = database.auth();
  for (const auto& role : state->roles.all()) {
    for (const auth::Permission& permission : role->permissions) {
      if (!permission.key.empty()) break;  // Permissions are sorted by key.
      LogWarning("revoking an imported permission with an empty key, which allowed nothing in etcd",
                 {{"role", role->name}});
      v1::AuthChange change;
      change.set_kind(v1::AuthChange::REVOKE_PERMISSION);
      change.set_role(role->name);
      *change.mutable_permission() = auth::ToProto(permission);
      as_root.Propose(EncodeCommand(CommandKind::kAuthChange, change.SerializeAsString()),
                      [](const absl::StatusOr<std::unique_ptr<raft::ApplyResult>>& /*result*/) {});
    }
  }
}

absl::Status RequireRoot(const KvDatabase& database, const Principal& principal) {
  const std::shared_ptr<const auth::State> state = database.auth();
  CAIRN_ASSIGN_OR_RETURN(const auth::Rights rights, auth::Rights::Of(*state, principal));
  return rights.unrestricted() ? absl::OkStatus() : auth::PermissionDenied();
}

namespace {

// As in Bitnami's image, the file that NAME_FILE names takes precedence. Nullopt if the value is empty.
std::optional<bool> SwitchVariable(const std::string& name) {
  std::string text = Getenv(name).value_or("");
  if (const auto file = Getenv(name + "_FILE")) text = ReadSettingsFile(*file).value_or(text);
  text = absl::AsciiStrToLower(std::string(TrimQuotes(text)));
  if (text.empty()) return std::nullopt;
  return text == "yes" || text == "true" || text == "1";
}

bool RequiresCertificates(const std::optional<tls::Policy>& policy) {
  return policy && (policy->client_cert_auth || !policy->ca_file.empty());
}

absl::Status CheckCertificateVariables(const Settings& settings) {
  const auto reject = [](std::string_view variable, std::string_view flag) {
    return absl::FailedPreconditionError(
        fmt::format("{} asks for certificates, but is no setting of cairn; set up TLS with --{}, or unset it",
                    variable, flag));
  };
  if (!RequiresCertificates(settings.client_tls)) {
    for (const char* name : {"ETCD_CFG_CLIENT_CERT_AUTH", "ETCD_CFG_CLIENT_CLIENT_CERT_AUTH"}) {
      if (SwitchVariable(name) == true) return reject(name, "client-cert-auth");
    }
    if (Getenv("ETCD_CLIENT_CERT_AUTH_FILE") && SwitchVariable("ETCD_CLIENT_CERT_AUTH") == true)
      return reject("ETCD_CLIENT_CERT_AUTH_FILE", "client-cert-auth");
  }
  if (!RequiresCertificates(settings.peer_tls) && SwitchVariable("ETCD_CFG_PEER_CLIENT_CERT_AUTH") == true)
    return reject("ETCD_CFG_PEER_CLIENT_CERT_AUTH", "peer-client-cert-auth");
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::optional<std::string>> RootPasswordFromVariables(const Settings& settings) {
  const std::string file = Getenv("ETCD_ROOT_PASSWORD_FILE").value_or("");
  const std::string text = Getenv("ETCD_ROOT_PASSWORD").value_or("");
  if (!settings.root_password_file.empty() || (file.empty() && text.empty())) return std::nullopt;
  const absl::StatusOr<std::string> password =
      file.empty() ? auth::ParseRootPassword(text) : auth::ReadRootPassword(file);
  absl::Status usable = password.status();
  if (settings.self_managed) usable.Update(JoinCredentials(settings).CheckUsable(/*auth_enabled=*/true));
  CAIRN_RETURN_IF_ERROR(Annotate(usable, file.empty() ? "ETCD_ROOT_PASSWORD" : "ETCD_ROOT_PASSWORD_FILE"));
  return *password;
}

absl::Status CheckAuthVariables(const Settings& settings) {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string> password, RootPasswordFromVariables(settings));
  if (SwitchVariable("ALLOW_NONE_AUTHENTICATION") == false && !password &&
      settings.root_password_file.empty() && !RequiresCertificates(settings.client_tls)) {
    return absl::FailedPreconditionError(
        "ALLOW_NONE_AUTHENTICATION forbids a store without a password; set ETCD_ROOT_PASSWORD, or unset it");
  }
  return CheckCertificateVariables(settings);
}

}  // namespace cairn::kv::node
