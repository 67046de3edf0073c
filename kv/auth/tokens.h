#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <atomic>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <list>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <utility>

#include "kv/auth/jwt_signer.h"
#include "kv/auth/state.h"
#include "kv/model/command.h"
#include "raft/base/types.h"

namespace cairn::kv::auth {

// Maps tokens to principals on one member; Rights::Of() checks that the user is still valid. Thread-safe.
//
// A simple token is "<secret>.<log index of the login>" and expires when it goes unused for the TTL. A JWT is
// verified once and then cached.
class Tokens {
 public:
  struct Time {
    static Time Now();

    std::chrono::steady_clock::time_point steady;
    std::chrono::sys_seconds wall;
  };
  static constexpr std::size_t kCapacity = 200'000;  // Beyond it the least recently used token is dropped.

  Tokens(std::chrono::seconds ttl, std::optional<JwtSigner> jwt) : ttl_(ttl), jwt_(std::move(jwt)) {}

  void SetCluster(raft::ClusterId cluster);  // Call before the first request.

  [[nodiscard]] bool uses_jwt() const { return jwt_.has_value(); }
  // A JWT, or the secret of a simple token, which is valid once its login is applied. May take milliseconds.
  // `password_hash` is the one that the password has matched, or empty if etcd has checked the password.
  [[nodiscard]] absl::StatusOr<std::string> Issue(const Principal& principal, std::string_view password_hash,
                                                  Time now) const;
  static std::string DigestOf(std::string_view secret);
  static std::string SimpleToken(std::string_view secret, std::uint64_t index);

  void AddLogin(std::uint64_t index, std::string secret_digest, Principal principal, Time now);
  // The digest of a simple token's secret; empty for any other token.
  static std::string SecretDigestOf(std::string_view token);
  void End(const std::string& secret_digest);
  void EndAll();  // JWTs stay valid.

  // For a stream, which outlives its token's TTL but not a logout. The flag is set once End() or EndAll() has
  // ended this simple token; it is null for any other token.
  using LogoutFlag = std::shared_ptr<const std::atomic<bool>>;
  [[nodiscard]] LogoutFlag WatchLogout(std::string_view token);
  [[nodiscard]] std::uint64_t watched_logouts() const { return watched_logouts_; }  // Counts the flags set.

  std::optional<Principal> Find(std::string_view token, const State& state, Time now);
  // Whether `token` is a simple token whose login this member may still have to apply.
  [[nodiscard]] bool MayBePending(std::string_view token) const;

 private:
  struct Entry {
    std::string digest;
    Principal principal;
    std::string password = {};  // JwtScope::password.
    std::uint64_t index = 0;
    std::chrono::steady_clock::time_point used;
    std::chrono::sys_seconds expiry = std::chrono::sys_seconds::max();
  };

  std::optional<Principal> Lookup(const std::string& digest, std::uint64_t index, const State& state,
                                  Time now) ABSL_LOCKS_EXCLUDED(mu_);
  void Insert(Entry entry) ABSL_EXCLUSIVE_LOCKS_REQUIRED(mu_);
  void SetLogoutFlag(const std::weak_ptr<std::atomic<bool>>& watched);

  const std::chrono::seconds ttl_;
  const std::optional<JwtSigner> jwt_;
  std::string cluster_;  // JwtScope::cluster.
  mutable absl::Mutex mu_;
  std::uint64_t newest_index_ ABSL_GUARDED_BY(mu_) = 0;
  std::list<Entry> by_use_ ABSL_GUARDED_BY(mu_);  // Least recently used first.
  std::unordered_map<std::string_view, std::list<Entry>::iterator> by_digest_ ABSL_GUARDED_BY(mu_);
  std::unordered_map<std::string, std::weak_ptr<std::atomic<bool>>> logout_flags_ ABSL_GUARDED_BY(mu_);
  std::size_t prune_flags_at_ ABSL_GUARDED_BY(mu_) = 0;  // The size at which unused flags are removed.
  std::atomic<std::uint64_t> watched_logouts_ = 0;
};

}  // namespace cairn::kv::auth
