#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "kv/auth/jwt_key.h"
#include "kv/config/auth_options.h"
#include "kv/model/user_command.h"

namespace cairn::kv::auth {

// JSON Web Tokens (RFC 7519) with etcd's claims: username, revision and exp. Thread-safe.
class JwtSigner {
 public:
  struct Claims {
    Principal principal;
    // Valid from `not_before` on, and before `expiry`.
    std::chrono::sys_seconds not_before = std::chrono::sys_seconds::min();
    std::chrono::sys_seconds expiry = std::chrono::sys_seconds::max();
  };

  static absl::StatusOr<JwtSigner> Open(const JwtOptions& options);

  [[nodiscard]] absl::StatusOr<std::string> Sign(const Principal& principal,
                                                 std::chrono::sys_seconds expiry) const;
  // Checks the signature and its method, but not the times.
  [[nodiscard]] std::optional<Claims> Verify(std::string_view token) const;

  static std::optional<Claims> ParseClaims(std::string_view json);

 private:
  explicit JwtSigner(JwtKey key) : key_(std::move(key)) {}

  JwtKey key_;
};

}  // namespace cairn::kv::auth
