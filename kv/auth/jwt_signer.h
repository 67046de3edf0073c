#pragma once

#include <absl/status/statusor.h>

#include <chrono>
#include <optional>
#include <string>

#include "kv/auth/options.h"
#include "kv/model/user_command.h"

namespace cairn::kv::auth {

// JSON Web Tokens with etcd's claims (username, revision, exp), by libjwt. Thread-safe.
class JwtSigner {
 public:
  struct Claims {
    Principal principal;
    std::chrono::sys_seconds expiry;
  };

  // Reads the keys, and checks that they fit the method and each other.
  static absl::StatusOr<JwtSigner> Open(const JwtOptions& options);

  [[nodiscard]] absl::StatusOr<std::string> Sign(const Claims& claims) const;
  // Checks the signature and its method, but not the expiry.
  [[nodiscard]] std::optional<Claims> Verify(const std::string& token) const;

 private:
  JwtSigner() = default;

  std::string method_;
  std::string signing_key_;
  std::string verifying_key_;
};

}  // namespace cairn::kv::auth
