#pragma once

#include <absl/synchronization/mutex.h>

#include <atomic>
#include <cstdint>
#include <optional>
#include <string>

#include "kv/auth/state.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/etcd/takeover/local_cluster.h"
#include "kv/feature/etcd/takeover/source.h"
#include "kv/model/monotonic_time.h"

namespace cairn::kv::etcd::takeover {

// Keeps the replicated users and roles equal to etcd's. Any member may update them. Thread-safe.
class AuthMirror {
 public:
  AuthMirror(LocalGroup& local, Source& source) : local_(local), source_(source) {}

  // Copies all changes made before this call, except to passwords. Concurrent callers share the work.
  absl::Status Sync();
  // Also notices at once that etcd 3.4 has disabled auth.
  absl::Status SyncFully();
  // For reads: only with auth enabled, and not for etcd 3.4, where it would list every user and role.
  absl::Status SyncIfCheap();
  // Ensures that the copy gives this user no right that etcd had revoked before this call.
  absl::Status Confirm(const std::string& user);

  // The next two apply only at that version of the FollowState, so that none overwrites what a cut-over
  // copied. Copies the password hashes, and returns the snapshot's users and roles.
  absl::StatusOr<auth::State> CopyPasswords(Snapshot& snapshot, std::uint64_t version);
  // Invalidates the user's tokens after a change of the password.
  absl::Status ForgetPassword(const std::string& name, std::uint64_t version);
  // Whether etcd's auth revision has risen since this member's last CopyPasswords() or first Sync().
  [[nodiscard]] bool passwords_may_be_stale() const { return synced_source_revision_ > passwords_revision_; }

  // etcd's auth revision at the last Sync(); 0 for etcd 3.4, which does not tell it.
  [[nodiscard]] std::uint64_t source_revision() const { return synced_source_revision_; }

 private:
  absl::StatusOr<pb::AuthStatusResponse> ReadAuthStatus();
  absl::Status SyncOnce();
  absl::Status EnableAuth();
  absl::StatusOr<bool> IsEnabledWithoutStatus(const auth::State& copy, const auth::State& listed);
  absl::Status Replace(const auth::State& copy, const auth::State& next, std::uint64_t version);

  LocalGroup& local_;
  Source& source_;
  std::atomic<bool> has_status_ = true;
  std::atomic<bool> probe_wanted_ = false;
  std::atomic<std::uint64_t> synced_source_revision_ = 0;
  std::atomic<std::uint64_t> passwords_revision_ = 0;
  std::uint64_t synced_local_revision_ = 0;  // This and the next two belong to the running round.
  MonotonicTime next_probe_;
  bool versions_checked_ = false;

  absl::Mutex mu_;
  std::uint64_t started_rounds_ ABSL_GUARDED_BY(mu_) = 0;
  std::uint64_t finished_rounds_ ABSL_GUARDED_BY(mu_) = 0;
  absl::Status last_round_ ABSL_GUARDED_BY(mu_);
};

// Reads etcd's users and roles through its API, which does not reveal password hashes. Blocks; any thread.

// Lists users and roles; only their names, grants and permissions are set.
absl::StatusOr<auth::State> ListUsersAndRoles(Source& source);
// For etcd 3.4, which has no AuthStatus. If auth is enabled, etcd logs a failed login.
absl::StatusOr<bool> ProbeAuthEnabled(Source& source);
// Whether the user has the same rights in etcd as in `copy`.
absl::StatusOr<bool> HasSameRights(Source& source, const auth::State& copy, const std::string& name);

// Covers what the API reveals: whether auth is enabled, the users' roles, and the roles' permissions.
std::uint64_t FingerprintOf(const auth::State& state, std::uint64_t seed = 0);

}  // namespace cairn::kv::etcd::takeover
