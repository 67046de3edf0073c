#include "kv/tls/issue.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <openssl/err.h>

#include <algorithm>
#include <map>
#include <memory>
#include <set>

#include "kv/tls/path.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::kv::tls {
namespace {

using Use = CertificateRequest::Use;

constexpr long kClockSkewSeconds = 3600;
constexpr std::size_t kMaxHostBytes = 240;  // A host becomes a file name.

// The check keeps a host from being read as OpenSSL's extension syntax, or as a path.
absl::StatusOr<std::string> AlternativeNamesText(const std::vector<std::string>& hosts) {
  const auto in_name = [](unsigned char c) {
    return absl::ascii_isalnum(c) || c == '.' || c == '-' || c == '_';
  };
  std::set<std::string> names;
  for (const std::string& host : hosts) {
    const bool is_address = IsIpAddress(host);
    if (!is_address && (host.empty() || host.size() > kMaxHostBytes || host[0] == '.' || host[0] == '-' ||
                        !std::ranges::all_of(host, in_name))) {
      return absl::InvalidArgumentError(
          fmt::format("'{}' is neither a host name nor an IP address; give it without scheme and port",
                      absl::CEscape(host)));
    }
    names.insert((is_address ? "IP:" : "DNS:") + host);
  }
  return JoinText(names, ",");
}

bool AddExtension(X509* certificate, X509* issuer, int nid, const char* value) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const Owned<X509_EXTENSION> extension(X509V3_EXT_conf_nid(nullptr, &context, nid, value));
  return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
}

bool AddExtensions(X509* certificate, X509* issuer, Use use, const std::string& alternative_names) {
  const auto add = [&](int nid, const char* value) { return AddExtension(certificate, issuer, nid, value); };
  if (!add(NID_subject_key_identifier, "hash")) return false;
  if (issuer != certificate && !add(NID_authority_key_identifier, "keyid,issuer")) return false;
  if (use == Use::kAuthority) {
    return add(NID_basic_constraints, "critical,CA:TRUE") &&
           add(NID_key_usage, "critical,keyCertSign,cRLSign");
  }
  return add(NID_basic_constraints, "critical,CA:FALSE") && add(NID_key_usage, "critical,digitalSignature") &&
         add(NID_ext_key_usage, use == Use::kClient ? "clientAuth" : "serverAuth,clientAuth") &&
         (alternative_names.empty() || add(NID_subject_alt_name, alternative_names.c_str()));
}

bool SetSerialAndValidity(X509* certificate, int days) {
  const Owned<BIGNUM> serial(BN_new());
  return serial != nullptr && BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr &&
         X509_set_version(certificate, X509_VERSION_3) == 1 &&
         X509_gmtime_adj(X509_getm_notBefore(certificate), -kClockSkewSeconds) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), days, 0, nullptr) != nullptr;
}

bool SetCommonName(X509* certificate, const std::string& name) {
  return X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8,
                                    reinterpret_cast<const unsigned char*>(name.c_str()), -1, -1, 0) == 1;
}

struct Signer {
  Certificates all;  // During a rotation the file holds more than one CA.
  X509* certificate = nullptr;
  Owned<EVP_PKEY> key;
};

absl::StatusOr<Signer> SignerOf(const KeyPair& authority) {
  Signer signer;
  CAIRN_ASSIGN_OR_RETURN(signer.all, ParseCertificates(authority.certificate));
  CAIRN_ASSIGN_OR_RETURN(signer.key, ParsePrivateKey(authority.key));
  for (const Owned<X509>& each : signer.all) {
    if (X509_check_private_key(each.get(), signer.key.get()) != 1) continue;
    if (signer.certificate == nullptr || CheckDates(*signer.certificate)) signer.certificate = each.get();
  }
  ERR_clear_error();
  if (signer.certificate == nullptr)
    return absl::InvalidArgumentError("the CA's key does not match its certificate");
  return signer;
}

absl::Status CheckCanSign(const Signer& signer) {
  const std::optional<PathRejection> dates = CheckDates(*signer.certificate);
  if (!dates || dates->error != X509_V_ERR_CERT_HAS_EXPIRED) return absl::OkStatus();
  return absl::FailedPreconditionError(fmt::format("the CA's {}; renew it first", dates->reason));
}

bool IsIssuedByOneOf(X509& certificate, const Certificates& authorities) {
  const bool issued = std::ranges::any_of(authorities, [&](const Owned<X509>& each) {
    return X509_verify(&certificate, X509_get0_pubkey(each.get())) == 1;
  });
  ERR_clear_error();
  return issued;
}

absl::StatusOr<Certificates> ParseIssuedLeaf(std::string_view pem, const Signer& signer) {
  CAIRN_ASSIGN_OR_RETURN(Certificates chain, ParseCertificates(pem));
  if (IsIssuedByOneOf(*chain.front(), signer.all) && X509_check_ca(chain.front().get()) == 0) return chain;
  return absl::NotFoundError("it is not a member or client certificate of this CA");
}

using Entries = std::map<std::string, Owned<X509_REVOKED>>;  // By the bytes of the serial number.

bool AddEntry(Owned<X509_REVOKED> entry, Entries& entries) {
  if (entry == nullptr) return false;
  std::string serial(BytesOf(X509_REVOKED_get0_serialNumber(entry.get())));
  entries.try_emplace(std::move(serial), std::move(entry));
  return true;
}

// Null if it fails.
Owned<X509_REVOKED> NewEntry(const std::string& serial, ASN1_TIME& now) {
  const std::unique_ptr<ASN1_INTEGER, decltype(&ASN1_INTEGER_free)> number(
      s2i_ASN1_INTEGER(nullptr, ("0x" + serial).c_str()), &ASN1_INTEGER_free);
  Owned<X509_REVOKED> entry(X509_REVOKED_new());
  const bool made = number != nullptr && entry != nullptr &&
                    X509_REVOKED_set_serialNumber(entry.get(), number.get()) == 1 &&
                    X509_REVOKED_set_revocationDate(entry.get(), &now) == 1;
  return made ? std::move(entry) : nullptr;
}

// A copy of `old` with new dates, signed by `signer`. Only a CA gets a new serial number: a revocation list
// names a certificate by that number, so a new one would make a revoked key valid again.
absl::StatusOr<Owned<X509>> Reissued(const X509& old, const Signer& signer, int days) {
  Owned<X509> renewed(X509_new());
  X509* const raw = renewed.get();
  bool made = raw != nullptr && SetSerialAndValidity(raw, days) &&
              X509_set_subject_name(raw, X509_get_subject_name(&old)) == 1 &&
              X509_set_issuer_name(raw, X509_get_subject_name(signer.certificate)) == 1 &&
              X509_set_pubkey(raw, X509_get0_pubkey(&old)) == 1;
  for (int i = 0; made && i < X509_get_ext_count(&old); ++i) {
    X509_EXTENSION* const extension = X509_get_ext(&old, i);
    if (OBJ_obj2nid(X509_EXTENSION_get_object(extension)) != NID_authority_key_identifier)
      made = X509_add_ext(raw, extension, -1) == 1;
  }
  if (made && &old != signer.certificate) {
    made = ASN1_STRING_copy(X509_get_serialNumber(raw), X509_get0_serialNumber(&old)) == 1 &&
           AddExtension(raw, signer.certificate, NID_authority_key_identifier, "keyid,issuer");
  }
  if (!made || X509_sign(raw, signer.key.get(), nullptr) <= 0)
    return absl::InternalError("cannot renew a certificate: " + TakeOpenSslError());
  return renewed;
}

}  // namespace

absl::Status CheckHosts(const std::vector<std::string>& hosts) {
  return AlternativeNamesText(hosts).status();
}

absl::StatusOr<KeyPair> IssueCertificate(const CertificateRequest& request, const KeyPair* authority) {
  CAIRN_ASSIGN_OR_RETURN(const std::string names, AlternativeNamesText(request.hosts));
  Signer signer;
  if (authority != nullptr) {
    CAIRN_ASSIGN_OR_RETURN(signer, SignerOf(*authority));
    CAIRN_RETURN_IF_ERROR(CheckCanSign(signer));
  }
  const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Owned<X509> certificate(X509_new());
  if (certificate != nullptr && !SetCommonName(certificate.get(), request.common_name)) {
    ERR_clear_error();
    return absl::InvalidArgumentError("a certificate's name has 1 to 64 characters in UTF-8");
  }
  X509* const issuer = authority != nullptr ? signer.certificate : certificate.get();
  const bool issued =
      key != nullptr && certificate != nullptr && SetSerialAndValidity(certificate.get(), request.days) &&
      X509_set_pubkey(certificate.get(), key.get()) == 1 &&
      X509_set_issuer_name(certificate.get(), X509_get_subject_name(issuer)) == 1 &&
      AddExtensions(certificate.get(), issuer, request.use, names) &&
      X509_sign(certificate.get(), authority != nullptr ? signer.key.get() : key.get(), nullptr) > 0;
  if (!issued) return absl::InternalError("cannot issue a certificate: " + TakeOpenSslError());
  return KeyPair{.certificate = ToPem(*certificate), .key = ToPem(*key)};
}

absl::StatusOr<std::string> RenewCertificate(std::string_view pem, const KeyPair& authority, int days) {
  CAIRN_ASSIGN_OR_RETURN(const Signer signer, SignerOf(authority));
  CAIRN_ASSIGN_OR_RETURN(Certificates chain, ParseIssuedLeaf(pem, signer));
  CAIRN_RETURN_IF_ERROR(CheckCanSign(signer));
  CAIRN_ASSIGN_OR_RETURN(chain.front(), Reissued(*chain.front(), signer, days));
  return ToPem(chain);
}

absl::StatusOr<std::string> RenewAuthority(const KeyPair& authority, int days) {
  CAIRN_ASSIGN_OR_RETURN(Signer signer, SignerOf(authority));
  if (X509_self_signed(signer.certificate, 1) != 1) {
    ERR_clear_error();
    return absl::FailedPreconditionError("it is not self-signed; the CA that issued it has to renew it");
  }
  const auto own = std::ranges::find(signer.all, signer.certificate, &Owned<X509>::get);
  CAIRN_ASSIGN_OR_RETURN(*own, Reissued(*signer.certificate, signer, days));
  return ToPem(signer.all);
}

absl::Status CheckIssuedBy(std::string_view pem, const KeyPair& authority) {
  CAIRN_ASSIGN_OR_RETURN(const Signer signer, SignerOf(authority));
  const absl::Status issued = ParseIssuedLeaf(pem, signer).status();
  return issued.ok() ? issued : absl::InvalidArgumentError(issued.message());
}

std::string SerialOf(std::string_view pem) {
  const absl::StatusOr<Certificates> chain = ParseCertificates(pem);
  if (!chain.ok()) return "";
  return absl::BytesToHexString(std::string(BytesOf(X509_get0_serialNumber(chain->front().get()))));
}

absl::StatusOr<std::string> ExtendRevocationList(std::string_view lists, const std::set<std::string>& serials,
                                                 const KeyPair& authority) {
  CAIRN_ASSIGN_OR_RETURN(const Signer signer, SignerOf(authority));
  const X509_NAME* const issuer = X509_get_subject_name(signer.certificate);
  std::vector<Owned<X509_CRL>> before;
  if (!lists.empty()) {
    CAIRN_ASSIGN_OR_RETURN(before, ParseRevocationLists(lists));
  }
  const Owned<X509_CRL> list(X509_CRL_new());
  const Owned<ASN1_TIME> now(X509_gmtime_adj(nullptr, -kClockSkewSeconds));
  // Nothing renews the list, so it lasts as long as its CA.
  bool made = list != nullptr && now != nullptr &&
              X509_CRL_set_version(list.get(), X509_CRL_VERSION_2) == 1 &&
              X509_CRL_set_issuer_name(list.get(), issuer) == 1 &&
              X509_CRL_set1_lastUpdate(list.get(), now.get()) == 1 &&
              X509_CRL_set1_nextUpdate(list.get(), X509_get0_notAfter(signer.certificate)) == 1;
  // etcd reads only the first list of a file, so that one also gets the entries of an earlier CA.
  Entries entries;
  std::string of_others;
  for (const Owned<X509_CRL>& each : before) {
    const STACK_OF(X509_REVOKED)* const old = X509_CRL_get_REVOKED(each.get());
    for (int i = 0; made && i < sk_X509_REVOKED_num(old); ++i)
      made = AddEntry(Owned<X509_REVOKED>(X509_REVOKED_dup(sk_X509_REVOKED_value(old, i))), entries);
    if (DerOf(X509_CRL_get_issuer(each.get())) != DerOf(issuer)) of_others += ToDer(*each);
  }
  for (const std::string& serial : serials) made = made && AddEntry(NewEntry(serial, *now), entries);
  for (auto& [serial, entry] : entries)
    made = made && X509_CRL_add0_revoked(list.get(), entry.release()) == 1;
  if (!made || X509_CRL_sort(list.get()) != 1 || X509_CRL_sign(list.get(), signer.key.get(), nullptr) <= 0)
    return absl::InternalError("cannot sign the revocation list: " + TakeOpenSslError());
  return ToDer(*list) + of_others;
}

}  // namespace cairn::kv::tls
