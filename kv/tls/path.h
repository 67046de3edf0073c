#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/tls/openssl.h"

namespace cairn::tls {

// A certificate, then the issuer of each in turn, up to a trusted one. Does not own them.
using Path = std::vector<X509*>;

enum class Purpose : std::uint8_t { kClient, kServer };

// An open connection outlives the expiry of its certificate, as in etcd, but not a loss of trust.
enum class Check : std::uint8_t { kHandshake, kOpenConnection };

struct Rejection {
  int error;  // An X509_V_ERR_ code, which selects the TLS alert.
  std::string reason;

  // PermissionDenied, naming the certificate.
  [[nodiscard]] absl::Status ToStatus(const X509& leaf) const;
};

// OpenSSL validates exactly this path: signatures, dates, CA flags, constraints, policies and key strength.
// Where Go's crypto/x509 decides differently, its rule applies. REQUIRES: `path` is not empty.
std::optional<Rejection> ValidatePath(const Path& path, Purpose purpose, Check check);

// Why the certificate is not valid now, with the date; nothing if it is.
std::optional<Rejection> CheckDates(const X509& certificate);
// Whether its extended key usage, if it has one, allows the purpose.
bool AllowsPurpose(const X509& certificate, Purpose purpose);

}  // namespace cairn::tls
