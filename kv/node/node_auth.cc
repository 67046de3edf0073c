#include "kv/node/node_auth.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_split.h>

#include <set>

#include "kv/auth/change.h"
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

}  // namespace cairn::kv::node
