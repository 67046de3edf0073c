#pragma once

#include <optional>
#include <string>

#include "kv/tls/names.h"

namespace cairn::kv::tls {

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
