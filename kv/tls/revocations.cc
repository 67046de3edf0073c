#include "kv/tls/revocations.h"

#include <algorithm>

#include "kv/tls/pem.h"
#include "raft/base/status.h"

namespace cairn::kv::tls {

absl::StatusOr<Revocations> Revocations::Parse(std::string_view pem_or_der) {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Owned<X509_CRL>> parsed, ParseRevocationLists(pem_or_der));
  Revocations revocations;
  for (const Owned<X509_CRL>& each : parsed) {
    List& list = revocations.lists_.emplace_back();
    list.issuer = DerOf(X509_CRL_get_issuer(each.get()));
    const STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(each.get());
    for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i)
      list.serials.emplace(BytesOf(X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i))));
  }
  return revocations;
}

bool Revocations::List::Has(const X509& certificate) const {
  return serials.contains(BytesOf(X509_get0_serialNumber(&certificate)));
}

bool Revocations::HasSerialOf(const X509& certificate) const {
  return std::ranges::any_of(lists_, [&](const List& list) { return list.Has(certificate); });
}

bool Revocations::RevokedByIssuer(const X509& certificate) const {
  return std::ranges::any_of(lists_, [&](const List& list) {
    return list.issuer == DerOf(X509_get_issuer_name(&certificate)) && list.Has(certificate);
  });
}

}  // namespace cairn::kv::tls
