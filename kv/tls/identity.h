#pragma once

#include <absl/status/statusor.h>

#include <functional>
#include <memory>
#include <string>
#include <string_view>

#include "kv/tls/pem.h"

namespace cairn::kv::tls {

// A TLS identity: a certificate, any intermediates, and the matching private key.
struct Identity {
  Certificates chain;
  Owned<EVP_PKEY> key;

  // The paths are for messages. InvalidArgument names the file that is malformed, mismatched or too weak.
  static absl::StatusOr<Identity> Parse(const std::string& certificate_file, std::string_view certificate_pem,
                                        const std::string& key_file, std::string_view key_pem);

  // False leaves the reason in OpenSSL's error queue.
  [[nodiscard]] bool InstallIn(SSL_CTX& context) const;
  [[nodiscard]] KeyPair ToKeyPair() const { return {.certificate = ToPem(chain), .key = ToPem(*key)}; }
};

// Returns the identity to present now, or null for none. Thread-safe.
using IdentitySource = std::function<std::shared_ptr<const Identity>()>;

}  // namespace cairn::kv::tls
