#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <string>
#include <vector>

#include "kv/tls/names.h"
#include "kv/tls/openssl.h"

namespace cairn::kv::tls {

// A certification path: a leaf, then each issuer in turn, up to a trusted one. Does not own them.
using Path = std::vector<X509*>;

enum class Purpose : std::uint8_t { kClient, kServer };

// As in etcd, an open connection survives the expiry of its certificate. It does not survive a loss of trust.
enum class VerifyMode : std::uint8_t { kHandshake, kOpenConnection };

struct PathRejection {
  int error;  // An X509_V_ERR_ code, which selects the TLS alert.
  std::string reason;

  // PermissionDenied, naming the certificate.
  [[nodiscard]] absl::Status ToStatus(const X509& leaf) const;
};

// OpenSSL validates exactly this path: signatures, dates, CA flags, constraints, policies and key strength.
// Where Go's crypto/x509 decides differently, its rule applies. REQUIRES: `path` is not empty.
std::optional<PathRejection> ValidatePath(const Path& path, Purpose purpose, VerifyMode check);

// Rejects a certificate that is expired or not yet valid, naming the date.
std::optional<PathRejection> CheckDates(const X509& certificate);
// Whether the certificate's extended key usage, if it has one, allows the purpose.
bool AllowsPurpose(const X509& certificate, Purpose purpose);

// A CA's name constraints as Go applies them: to subject alternative names alone, with email and URI
// constraints that cover subdomains too.
class NameConstraints {
 public:
  // Returns nullopt if the certificate has no name constraints.
  static std::optional<NameConstraints> Of(const X509& authority);

  // Whether some constraints are of a kind that Go does not know, such as directory names.
  [[nodiscard]] bool has_unknown_kinds() const { return has_unknown_kinds_; }
  // Whether only host names and IP addresses are constrained.
  [[nodiscard]] bool hosts_only() const;
  [[nodiscard]] bool Permit(const AlternativeNames& names) const;

 private:
  AlternativeNames permitted_;
  AlternativeNames excluded_;
  bool has_unknown_kinds_ = false;
};

}  // namespace cairn::kv::tls
