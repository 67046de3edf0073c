#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>

#include "kv/api/access/access_control.h"
#include "kv/apply/authorize.h"
#include "kv/apply/database.h"
#include "kv/config/settings.h"
#include "raft/replica/group.h"

namespace cairn::kv::node {

// The parts of auth that are not replicated: this member's tokens and audit log.
class NodeAuth {
 public:
  absl::Status Open(const Settings& settings);
  void SetCluster(raft::ClusterId cluster) { tokens_->SetCluster(cluster); }

  // Replaying the log, which ends with `last`, must not revive tokens that had expired before the restart.
  void IgnoreLoginsUpTo(raft::EntryId last) { replayed_ = last; }
  [[nodiscard]] LoginListener login_listener();
  [[nodiscard]] api::AuthDependencies Dependencies(KvDatabase& database) const;
  // Whether, at the start, the peer port admitted the clients' certificates. Any thread.
  [[nodiscard]] bool clients_pass_as_peers() const { return clients_pass_as_peers_; }
  // Logs changes of the cluster version, and of whether auth is enabled.
  void Step(const KvDatabase& database);
  // An earlier release imported permissions with an empty key, which allow nothing in etcd and everything
  // from the lowest key here. Revoking them through the log keeps members of both versions equal.
  void RevokeEmptyKeyPermissions(const KvDatabase& database, raft::Group& as_root);

 private:
  AuthOptions options_;
  bool peers_are_verified_ = false;
  bool clients_pass_as_peers_ = false;
  std::unique_ptr<auth::Tokens> tokens_;
  std::unique_ptr<api::AuditLog> audit_log_;
  raft::EntryId replayed_;
  bool enabled_ = false;
  std::chrono::steady_clock::time_point next_empty_key_check_;
};

absl::Status RequireRoot(const KvDatabase& database, const Principal& principal);

// Proposes as root, for the member's background jobs. Thread-safe.
class RootGroup final : public raft::DelegatingGroup {
 public:
  RootGroup(raft::Group& group, const KvDatabase& database) : DelegatingGroup(group), database_(database) {}
  void Propose(Payload command, raft::ProposeDone done) override {
    next().Propose(AsRoot(*database_.auth(), std::move(command)), std::move(done));
  }

 private:
  const KvDatabase& database_;
};

// Root's password from ETCD_ROOT_PASSWORD_FILE or ETCD_ROOT_PASSWORD; nullopt if neither is set, or if
// --root-password-file is. Fails if the member cannot enable authentication with it. These variables of
// Bitnami's image also apply beside --config-file. No password is in Settings, or in an error.
absl::StatusOr<std::optional<std::string>> RootPasswordFromVariables(const Settings& settings);

}  // namespace cairn::kv::node
