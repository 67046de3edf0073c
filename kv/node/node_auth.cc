#include "kv/node/node_auth.h"

#include <fmt/format.h>

#include "kv/auth/change.h"
#include "kv/auth/password.h"
#include "kv/config/environment.h"
#include "kv/membership/join_credentials.h"
#include "kv/model/command.h"
#include "kv/node/node_tls.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::node {

absl::Status NodeAuth::Open(const Settings& settings) {
  options_ = settings.auth;
  peers_are_verified_ = settings.peer_tls && !settings.peer_tls->ca_file.empty() &&
                        std::ranges::all_of(settings.listen_peer_urls, &Url::tls);
  clients_pass_as_peers_ = ClientsMayPassAsPeers(settings);
  std::optional<auth::JwtSigner> jwt;
  if (options_.jwt) {
    absl::StatusOr<auth::JwtSigner> opened = auth::JwtSigner::Open(*options_.jwt);
    if (!opened.ok()) return Annotate(opened.status(), "--auth-token");
    jwt = *std::move(opened);
  }
  tokens_ = std::make_unique<auth::Tokens>(options_.token_ttl, std::move(jwt));
  if (options_.audit_outputs.empty()) return absl::OkStatus();
  auto log = api::AuditLog::Open({.outputs = options_.audit_outputs, .prefixes = options_.audit_prefixes});
  if (!log.ok()) return Annotate(log.status(), "--audit-log");
  audit_log_ = *std::move(log);
  return absl::OkStatus();
}

LoginListener NodeAuth::login_listener() {
  return [this](AppliedLogin login) {
    if (login.skipped) return tokens_->EndAll();
    if (raft::AtLeastAsUpToDate(replayed_, login.entry)) return;
    if (!login.ended_digest.empty()) return tokens_->End(login.ended_digest);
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
  const bool enabled = database.auth()->enabled;
  if (std::exchange(enabled_, enabled) == enabled) return;
  LogInfo(enabled ? "authentication is enabled" : "authentication is disabled");
  if (enabled && !peers_are_verified_) {
    LogWarning(
        "the peer port requires no certificate, so any host that reaches it can bypass authentication: set "
        "--peer-trusted-ca-file and https:// peer URLs");
  } else if (enabled && clients_pass_as_peers_) {
    LogWarning(
        "clients and peers share a CA, so a client's certificate that resembles a member's opens the peer "
        "port and can bypass authentication: set --peer-cert-allowed-cn, or give the peers their own CA");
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

}  // namespace cairn::kv::node
