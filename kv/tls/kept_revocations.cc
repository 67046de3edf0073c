#include "kv/tls/kept_revocations.h"

#include <openssl/err.h>

#include <algorithm>
#include <string>
#include <vector>

#include "kv/tls/pem.h"

namespace cairn::kv::tls {
namespace {

using Lists = std::vector<Owned<X509_CRL>>;

// The name alone does not tell, since every CA of `cert init` has the same.
bool IsListOf(X509_CRL& list, const X509& authority) {
  const bool signed_by = DerOf(X509_CRL_get_issuer(&list)) == DerOf(X509_get_subject_name(&authority)) &&
                         X509_CRL_verify(&list, X509_get0_pubkey(&authority)) == 1;
  ERR_clear_error();
  return signed_by;
}

bool HaveEntriesOf(const Lists& lists, X509_CRL& other) {
  const STACK_OF(X509_REVOKED)* const entries = X509_CRL_get_REVOKED(&other);
  for (int i = 0; i < sk_X509_REVOKED_num(entries); ++i) {
    const ASN1_INTEGER* const serial = X509_REVOKED_get0_serialNumber(sk_X509_REVOKED_value(entries, i));
    const auto has = [serial](const Owned<X509_CRL>& list) {
      return X509_CRL_get0_by_serial(list.get(), nullptr, serial) != 0;
    };
    if (std::ranges::none_of(lists, has)) return false;
  }
  return true;
}

}  // namespace

FileContents WithKeptRevocations(const Policy& policy, const FileContents& before, FileContents next) {
  if (policy.crl_file.empty() || policy.ca_file.empty()) return next;
  std::string& bytes = next.at(policy.crl_file);
  if (bytes == before.at(policy.crl_file)) return next;
  const Lists lists = ParseRevocationLists(bytes).value_or(Lists());
  const Certificates authorities = ParseCertificates(next.at(policy.ca_file)).value_or(Certificates());
  std::string kept;
  for (const Owned<X509_CRL>& old : ParseRevocationLists(before.at(policy.crl_file)).value_or(Lists())) {
    const auto lost_it = [&](const Owned<X509>& authority) {
      return IsListOf(*old, *authority) && std::ranges::none_of(lists, [&](const Owned<X509_CRL>& list) {
               return IsListOf(*list, *authority);
             });
    };
    if (!HaveEntriesOf(lists, *old) && std::ranges::any_of(authorities, lost_it)) kept += ToDer(*old);
  }
  bytes.insert(0, kept);
  return next;
}

}  // namespace cairn::kv::tls
