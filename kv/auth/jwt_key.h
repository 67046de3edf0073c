#pragma once

#include <absl/status/statusor.h>
#include <openssl/types.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>

#include "kv/config/auth_options.h"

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

}  // namespace cairn::kv::auth
