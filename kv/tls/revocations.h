#pragma once

#include <absl/status/statusor.h>

#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/openssl.h"

namespace cairn::kv::tls {

// The entries of a CRL file. As in etcd, the file is trusted: signatures are not checked, and an expired list
// still applies.
class Revocations {
 public:
  static absl::StatusOr<Revocations> Parse(std::string_view pem_or_der);

  // Whether any list has the serial number. etcd applies this test to each certificate that a client sends.
  [[nodiscard]] bool HasSerialOf(const X509& certificate) const;
  // Whether the issuer's own list has the serial number. Different CAs often use the same numbers.
  [[nodiscard]] bool RevokedByIssuer(const X509& certificate) const;

 private:
  struct List {
    std::string issuer;
    std::set<std::string, std::less<>> serials;

    [[nodiscard]] bool Has(const X509& certificate) const;
  };
  std::vector<List> lists_;
};

}  // namespace cairn::kv::tls
