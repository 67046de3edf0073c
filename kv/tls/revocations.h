#pragma once

#include <absl/status/statusor.h>

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/openssl.h"

namespace cairn::tls {

// The entries of a revocation file. As in etcd, the operator vouches for the file: signatures are not
// checked, and a list past its date still revokes.
class Revocations {
 public:
  static absl::StatusOr<Revocations> Parse(std::string_view pem_or_der);

  // In any list. This is etcd's test, for each certificate that a client sends.
  [[nodiscard]] bool HasSerialOf(const X509& certificate) const;
  // In a list of the certificate's own issuer. Different CAs often use the same serial numbers.
  [[nodiscard]] bool RevokedByIssuer(const X509& certificate) const;

 private:
  struct List {
    std::string issuer;
    std::set<std::string, std::less<>> serials;

    [[nodiscard]] bool Has(const X509& certificate) const;
  };
  std::vector<List> lists_;
};

}  // namespace cairn::tls
