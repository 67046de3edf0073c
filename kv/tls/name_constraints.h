#pragma once

#include <optional>
#include <string>

#include "kv/tls/names.h"

namespace cairn::tls {

// A CA's name constraints as Go applies them: to subject alternative names alone, with email and URI
// constraints that cover subdomains too.
class NameConstraints {
 public:
  // Nothing if the certificate has none.
  static std::optional<NameConstraints> Of(const X509& authority);

  // Whether some constraints are of a kind that Go does not know, such as directory names.
  [[nodiscard]] bool has_unknown_kinds() const { return has_unknown_kinds_; }
  // Whether all are on host names and IP addresses.
  [[nodiscard]] bool hosts_only() const;
  [[nodiscard]] bool Permit(const AlternativeNames& names) const;

 private:
  AlternativeNames permitted_;
  AlternativeNames excluded_;
  bool has_unknown_kinds_ = false;
};

}  // namespace cairn::tls
