#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <string>

#include "kv/tls/identity.h"
#include "kv/tls/policy.h"

namespace cairn::kv::tls {

// gRPC 1.51 dials with TLS 1.2 or 1.3, AES-GCM and P-256, and has no setting for any of them. It does put the
// root certificates that it is given into its OpenSSL context. This returns, in PEM form, a certificate that
// carries `protocol`, and installs a hook in OpenSSL: a client session whose only root is such a certificate
// gets that protocol before its first message. Other sessions of the process are unchanged.
//
// While `identity` lives, such a session also presents its result. gRPC must then have no certificate.
//
// The certificate has signed nothing, and its key is discarded. Thread-safe.
absl::StatusOr<std::string> MakeProtocolCarrier(const Protocol& protocol,
                                                const std::weak_ptr<const IdentitySource>& identity = {});

}  // namespace cairn::kv::tls
