#pragma once

#include <absl/status/statusor.h>
#include <openssl/types.h>

#include <chrono>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/config/settings.h"
#include "kv/model/command.h"

namespace cairn::kv::auth {

// A key and one signature method of RFC 7518 or RFC 8037, on OpenSSL. Thread-safe.
class JwtKey {
 public:
  // Reads the keys, and checks that they fit the method and each other.
  static absl::StatusOr<JwtKey> Open(const JwtOptions& options);

  [[nodiscard]] std::string_view method() const;
  [[nodiscard]] bool can_sign() const { return can_sign_; }
  [[nodiscard]] std::optional<std::string> Sign(std::string_view text) const;
  [[nodiscard]] bool Verify(std::string_view text, std::string_view signature) const;

  struct Method;

 private:
  JwtKey() = default;

  const Method* method_ = nullptr;
  std::shared_ptr<EVP_PKEY> key_;
  bool can_sign_ = false;
};

// What a JWT was issued for. A restored copy has the original's key, users and auth revisions, so etcd's
// claims do not tell their tokens apart. An empty field is not checked, as in the tokens of other issuers.
struct JwtScope {
  std::string cluster = {};
  std::string password = {};  // A digest of the user's salted hash, for clusters that have the same ID.
};

// JSON Web Tokens (RFC 7519) with etcd's claims (username, revision and exp) and a JwtScope. Thread-safe.
class JwtSigner {
 public:
  struct Claims {
    Principal principal;
    JwtScope scope = {};
    // Valid from `not_before` on, and before `expiry`.
    std::chrono::sys_seconds not_before = std::chrono::sys_seconds::min();
    std::chrono::sys_seconds expiry = std::chrono::sys_seconds::max();
  };

  static absl::StatusOr<JwtSigner> Open(const JwtOptions& options);

  [[nodiscard]] absl::StatusOr<std::string> Sign(const Principal& principal, const JwtScope& scope,
                                                 std::chrono::sys_seconds expiry) const;
  // Checks the signature and its method, but not the times.
  [[nodiscard]] std::optional<Claims> Verify(std::string_view token) const;

  static std::optional<Claims> ParseClaims(std::string_view json);

 private:
  explicit JwtSigner(JwtKey key) : key_(std::move(key)) {}

  JwtKey key_;
};

}  // namespace cairn::kv::auth
