#include "kv/tls/path.h"

#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <ctime>
#include <set>

#include "kv/tls/names.h"

namespace cairn::kv::tls {
namespace {

using Covers = bool (*)(const std::string& constraint, const std::string& name);

bool IsWellFormedDomain(const std::string& name) {
  return !name.starts_with('.') && !name.ends_with('.') && !name.contains("..") &&
         std::ranges::all_of(name, [](char c) { return c > ' ' && c <= '~'; });
}

// "a.test" covers itself and its subdomains, ".a.test" only the subdomains, and "" everything.
bool CoversDomain(const std::string& constraint, const std::string& name) {
  const std::string domain = LowerCase(constraint);
  const std::string lower = LowerCase(name);
  return domain.empty() || lower == domain ||
         lower.ends_with(domain.starts_with('.') ? domain : "." + domain);
}

// Excluding "b.a.test" also excludes "*.a.test", which would match it.
bool ExcludesDomain(const std::string& constraint, const std::string& name) {
  const auto parent = [](const std::string& domain) {
    return LowerCase(domain.substr(std::min(domain.find('.'), domain.size())));
  };
  return CoversDomain(constraint, name) ||
         (name.starts_with('*') && !parent(name).empty() && parent(name) == parent(constraint));
}

// The constraint is an address followed by its mask.
bool CoversAddress(const std::string& constraint, const std::string& address) {
  if (constraint.size() != 2 * address.size()) return false;
  for (std::size_t i = 0; i < address.size(); ++i) {
    if (((constraint[i] ^ address[i]) & constraint[address.size() + i]) != 0) return false;
  }
  return true;
}

std::string DomainOfEmail(const std::string& email) { return email.substr(email.rfind('@') + 1); }

bool CoversEmail(const std::string& constraint, const std::string& email) {
  const std::size_t at = constraint.rfind('@');
  if (at == std::string::npos) return CoversDomain(constraint, DomainOfEmail(email));
  return at == email.rfind('@') && email.starts_with(constraint.substr(0, at)) &&
         LowerCase(DomainOfEmail(constraint)) == LowerCase(DomainOfEmail(email));
}

// Empty unless the host is a name.
std::string DomainOfUri(const std::string& uri) {
  const std::size_t colon = uri.find(':');
  if (colon == std::string::npos || uri.compare(colon, 3, "://") != 0) return "";
  std::string host = uri.substr(colon + 3);
  host = host.substr(0, host.find_first_of("/?#"));
  host = host.substr(host.rfind('@') + 1);
  host = host.substr(0, host.find(':'));
  return host.starts_with('[') || IsIpAddress(host) ? "" : host;
}

}  // namespace

std::optional<NameConstraints> NameConstraints::Of(const X509& authority) {
  const auto extension = ExtensionOf<NAME_CONSTRAINTS>(authority, NID_name_constraints);
  if (extension == nullptr) return std::nullopt;
  NameConstraints constraints;
  const auto add = [&constraints](const STACK_OF(GENERAL_SUBTREE) * subtrees, AlternativeNames & names) {
    for (int i = 0; i < sk_GENERAL_SUBTREE_num(subtrees); ++i) {
      if (!names.Add(*sk_GENERAL_SUBTREE_value(subtrees, i)->base)) constraints.has_unknown_kinds_ = true;
    }
  };
  add(extension->permittedSubtrees, constraints.permitted_);
  add(extension->excludedSubtrees, constraints.excluded_);
  return constraints;
}

bool NameConstraints::hosts_only() const {
  return !has_unknown_kinds_ && permitted_.emails.empty() && excluded_.emails.empty() &&
         permitted_.uris.empty() && excluded_.uris.empty();
}

bool NameConstraints::Permit(const AlternativeNames& names) const {
  using Kind = std::vector<std::string> AlternativeNames::*;
  const auto allowed = [this](Kind kind, const std::string& name, Covers permits, Covers excludes) {
    const auto any = [&name](const std::vector<std::string>& constraints, Covers covers) {
      return std::ranges::any_of(constraints, [&](const std::string& each) { return covers(each, name); });
    };
    return ((permitted_.*kind).empty() || any(permitted_.*kind, permits)) && !any(excluded_.*kind, excludes);
  };
  const auto dns = [&](const std::string& name) {
    return IsWellFormedDomain(name) && allowed(&AlternativeNames::dns, name, CoversDomain, ExcludesDomain);
  };
  const auto address = [&](const std::string& name) {
    return allowed(&AlternativeNames::addresses, name, CoversAddress, CoversAddress);
  };
  const auto email = [&](const std::string& name) {
    return name.contains('@') && IsWellFormedDomain(DomainOfEmail(name)) &&
           allowed(&AlternativeNames::emails, name, CoversEmail, CoversEmail);
  };
  const auto uri = [&](const std::string& name) {
    if (permitted_.uris.empty() && excluded_.uris.empty()) return true;
    const std::string domain = DomainOfUri(name);
    return !domain.empty() && IsWellFormedDomain(domain) &&
           allowed(&AlternativeNames::uris, domain, CoversDomain, ExcludesDomain);
  };
  return std::ranges::all_of(names.dns, dns) && std::ranges::all_of(names.addresses, address) &&
         std::ranges::all_of(names.emails, email) && std::ranges::all_of(names.uris, uri);
}

namespace {

// The extensions that Go processes. It rejects any other that is critical.
constexpr std::array kHandledExtensions = {
    NID_key_usage,       NID_basic_constraints,    NID_subject_alt_name,        NID_name_constraints,
    NID_ext_key_usage,   NID_certificate_policies, NID_crl_distribution_points, NID_policy_constraints,
    NID_policy_mappings, NID_inhibit_any_policy};
constexpr std::array kNameConstraintErrors = {X509_V_ERR_PERMITTED_VIOLATION,
                                              X509_V_ERR_EXCLUDED_VIOLATION,
                                              X509_V_ERR_SUBTREE_MINMAX,
                                              X509_V_ERR_UNSUPPORTED_CONSTRAINT_TYPE,
                                              X509_V_ERR_UNSUPPORTED_CONSTRAINT_SYNTAX,
                                              X509_V_ERR_UNSUPPORTED_NAME_SYNTAX};

PathRejection RejectionOf(int error) {
  return {.error = error, .reason = X509_verify_cert_error_string(error)};
}

PathRejection AtDepth(const Path& path, std::size_t depth, PathRejection rejection) {
  if (depth > 0) {
    rejection.reason =
        fmt::format("its CA {}: {}", Quoted(X509_get_subject_name(path[depth])), rejection.reason);
  }
  return rejection;
}

std::string DateText(const ASN1_TIME* time) {
  std::tm fields{};
  if (ASN1_TIME_to_tm(time, &fields) != 1) return "a malformed date";
  return absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromTimeT(::timegm(&fields)), absl::UTCTimeZone());
}

// The level in the system's OpenSSL configuration, which also applies to the member's own certificates.
int SecurityLevel() {
  static const int level = [] {
    const Owned<SSL_CTX> context(SSL_CTX_new(TLS_method()));
    return context != nullptr ? SSL_CTX_get_security_level(context.get()) : 2;
  }();
  return level;
}

// One run of X509_verify_cert() on a path of our choice. OpenSSL's own search follows key IDs, tries one
// issuer, and stops at a certificate that looks self-signed. So it gets no CA, and when it reports that it
// found no issuer, the callback supplies the path. All of its checks come after that.
class OpenSslValidation {
 public:
  explicit OpenSslValidation(const Path& path) : path_(path) {}

  std::optional<PathRejection> Run(VerifyMode check) {
    const Owned<STACK_OF(X509)> none(sk_X509_new_null());
    const Owned<X509_STORE_CTX> context(X509_STORE_CTX_new());
    if (none == nullptr || context == nullptr ||
        X509_STORE_CTX_init(context.get(), nullptr, path_.front(), nullptr) != 1 ||
        X509_STORE_CTX_set_app_data(context.get(), this) != 1) {
      return RejectionOf(X509_V_ERR_OUT_OF_MEM);
    }
    X509_STORE_CTX_set0_trusted_stack(context.get(), none.get());
    X509_STORE_CTX_set_verify_cb(context.get(), &OnResult);
    X509_VERIFY_PARAM* const parameters = X509_STORE_CTX_get0_param(context.get());
    X509_VERIFY_PARAM_set_auth_level(parameters, SecurityLevel());
    X509_VERIFY_PARAM_set_hostflags(parameters, X509_CHECK_FLAG_NEVER_CHECK_SUBJECT);
    X509_VERIFY_PARAM_add0_policy(parameters, OBJ_nid2obj(NID_any_policy));
    X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_PARTIAL_CHAIN | X509_V_FLAG_POLICY_CHECK);
    if (check == VerifyMode::kOpenConnection)
      X509_VERIFY_PARAM_set_flags(parameters, X509_V_FLAG_NO_CHECK_TIME);
    // The count shows that OpenSSL checked every link of this path.
    if (X509_verify_cert(context.get()) == 1 && links_verified_ == path_.size()) return std::nullopt;

    const int error = X509_STORE_CTX_get_error(context.get());
    const std::size_t depth = DepthOf(*context);
    const bool is_date = error == X509_V_ERR_CERT_HAS_EXPIRED || error == X509_V_ERR_CERT_NOT_YET_VALID;
    const PathRejection plain = RejectionOf(error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error);
    return AtDepth(path_, depth, is_date ? CheckDates(*path_[depth]).value_or(plain) : plain);
  }

 private:
  static int OnResult(int verified, X509_STORE_CTX* context) {
    auto& self = *static_cast<OpenSslValidation*>(X509_STORE_CTX_get_app_data(context));
    if (verified == 1) {
      if (X509_STORE_CTX_get_current_cert(context) == self.path_[self.DepthOf(*context)])
        ++self.links_verified_;
      return 1;
    }
    if (!(self.supplied_ ? self.GoAccepts(*context) : self.SupplyPath(*context))) return 0;
    X509_STORE_CTX_set_error(context, X509_V_OK);
    return 1;
  }

  [[nodiscard]] std::size_t DepthOf(const X509_STORE_CTX& context) const {
    const auto depth = static_cast<std::size_t>(std::max(0, X509_STORE_CTX_get_error_depth(&context)));
    return std::min(depth, path_.size() - 1);
  }

  bool SupplyPath(X509_STORE_CTX& context) {
    const int error = X509_STORE_CTX_get_error(&context);
    if (error != X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY &&
        error != X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT)
      return false;
    X509_STORE_CTX_set0_verified_chain(&context, sk_X509_new_null());
    STACK_OF(X509)* const chain = X509_STORE_CTX_get0_chain(&context);
    supplied_ = chain != nullptr && std::ranges::all_of(path_, [chain](X509* each) {
                  return X509_add_cert(chain, each, X509_ADD_FLAG_UP_REF) == 1;
                });
    return supplied_;
  }

  [[nodiscard]] bool GoAccepts(const X509_STORE_CTX& context) const {
    const int error = X509_STORE_CTX_get_error(&context);
    // A trusted version 1 certificate has no CA flag, and need not be self-signed.
    if (error == X509_V_ERR_INVALID_CA)
      return DepthOf(context) == path_.size() - 1 && X509_get_version(path_.back()) != X509_VERSION_3;
    // OpenSSL and Go differ on constraints other than hosts; CheckAsIssuer() applies Go's rules.
    return std::ranges::count(kNameConstraintErrors, error) > 0 &&
           std::ranges::any_of(path_, [](const X509* each) {
             const std::optional<NameConstraints> constraints = NameConstraints::Of(*each);
             return constraints && !constraints->hosts_only();
           });
  }

  const Path& path_;
  bool supplied_ = false;
  std::size_t links_verified_ = 0;
};

bool HasSupportedKey(const X509& certificate) {
  const EVP_PKEY* const key = X509_get0_pubkey(&certificate);
  if (key == nullptr) return false;
  const int type = EVP_PKEY_get_base_id(key);
  if (type != EVP_PKEY_EC) return type == EVP_PKEY_RSA || type == EVP_PKEY_ED25519;
  std::array<char, 64> group{};
  if (EVP_PKEY_get_group_name(key, group.data(), group.size(), nullptr) != 1) return false;
  const int curve = OBJ_sn2nid(group.data());
  return curve == NID_secp224r1 || curve == NID_X9_62_prime256v1 || curve == NID_secp384r1 ||
         curve == NID_secp521r1;
}

bool HasSupportedSignature(X509& certificate) {
  int digest = NID_undef;
  int key = NID_undef;
  std::uint32_t flags = 0;
  if (X509_get_signature_info(&certificate, &digest, &key, nullptr, &flags) != 1) return false;
  if (key == NID_ED25519) return true;
  // For RSA-PSS the flag says that the salt is as long as the digest, which Go requires.
  return (digest == NID_sha256 || digest == NID_sha384 || digest == NID_sha512) &&
         (flags & X509_SIG_INFO_TLS) != 0;
}

bool HasWellFormedNames(const AlternativeNames& names) {
  const auto ascii = [](const std::string& name) {
    return std::ranges::all_of(name, [](unsigned char c) { return c < 0x80; });
  };
  const auto whole = [](const std::string& address) { return address.size() == 4 || address.size() == 16; };
  return std::ranges::all_of(names.dns, ascii) && std::ranges::all_of(names.emails, ascii) &&
         std::ranges::all_of(names.uris, ascii) && std::ranges::all_of(names.addresses, whole);
}

std::optional<PathRejection> CheckExtensions(X509& certificate) {
  const AlternativeNames names = AlternativeNamesOf(certificate);
  if ((X509_get_extension_flags(&certificate) & EXFLAG_INVALID) != 0 || !HasWellFormedNames(names))
    return RejectionOf(X509_V_ERR_INVALID_EXTENSION);
  std::set<std::string_view> seen;
  for (int i = 0; i < X509_get_ext_count(&certificate); ++i) {
    X509_EXTENSION* const extension = X509_get_ext(&certificate, i);
    const ASN1_OBJECT* const id = X509_EXTENSION_get_object(extension);
    if (!seen.emplace(reinterpret_cast<const char*>(OBJ_get0_data(id)), OBJ_length(id)).second)
      return RejectionOf(X509_V_ERR_INVALID_EXTENSION);
    if (X509_EXTENSION_get_critical(extension) == 0) continue;
    const int nid = OBJ_obj2nid(id);
    bool handled = std::ranges::count(kHandledExtensions, nid) > 0;
    if (nid == NID_subject_alt_name)
      handled = names.has_hosts() || !names.emails.empty() || !names.uris.empty();
    if (nid == NID_name_constraints) {
      const std::optional<NameConstraints> constraints = NameConstraints::Of(certificate);
      handled = constraints && !constraints->has_unknown_kinds();
    }
    if (!handled) return RejectionOf(X509_V_ERR_UNHANDLED_CRITICAL_EXTENSION);
  }
  return std::nullopt;
}

std::optional<PathRejection> CheckAsIssuer(const Path& path, std::size_t depth) {
  X509* const issuer = path[depth];
  // For a trusted certificate, OpenSSL accepts key usage in place of basic constraints.
  if (X509_get_version(issuer) == X509_VERSION_3 && (X509_get_extension_flags(issuer) & EXFLAG_CA) == 0)
    return RejectionOf(X509_V_ERR_INVALID_CA);
  // OpenSSL exempts intermediates that have their issuer's name from both of these.
  if (const long limit = X509_get_pathlen(issuer); limit >= 0 && static_cast<long>(depth) - 1 > limit)
    return RejectionOf(X509_V_ERR_PATH_LENGTH_EXCEEDED);
  const std::optional<NameConstraints> constraints = NameConstraints::Of(*issuer);
  for (std::size_t below = 0; constraints && below < depth; ++below) {
    if (constraints->Permit(AlternativeNamesOf(*path[below]))) continue;
    return PathRejection{.error = X509_V_ERR_PERMITTED_VIOLATION,
                         .reason = "its name constraints do not permit a subject alternative name"};
  }
  return std::nullopt;
}

// Applies the checks that Go makes and that OpenSSL omits when no purpose is set.
std::optional<PathRejection> CheckGoRules(const Path& path, std::size_t depth, Purpose purpose) {
  X509& certificate = *path[depth];
  if (std::optional<PathRejection> rejection = CheckExtensions(certificate)) return rejection;
  if (!HasSupportedKey(certificate)) {
    return PathRejection{.error = X509_V_ERR_CERT_REJECTED,
                         .reason = "the key is not RSA, Ed25519 or ECDSA on a NIST curve"};
  }
  if (depth + 1 < path.size() && !HasSupportedSignature(certificate))
    return PathRejection{.error = X509_V_ERR_CERT_REJECTED,
                         .reason = "the signature algorithm is not supported"};
  if (!AllowsPurpose(certificate, purpose)) {
    return PathRejection{.error = X509_V_ERR_INVALID_PURPOSE,
                         .reason = fmt::format("wrong purpose: the extended key usage lacks {}",
                                               purpose == Purpose::kClient ? "clientAuth" : "serverAuth")};
  }
  return depth > 0 ? CheckAsIssuer(path, depth) : std::nullopt;
}

}  // namespace

absl::Status PathRejection::ToStatus(const X509& leaf) const {
  return absl::PermissionDeniedError(fmt::format("certificate {}{}: {}",
                                                 CommonNameOf(leaf).empty() ? "" : "with CN ",
                                                 Quoted(X509_get_subject_name(&leaf)), reason));
}

std::optional<PathRejection> ValidatePath(const Path& path, Purpose purpose, VerifyMode check) {
  if (std::optional<PathRejection> rejection = OpenSslValidation(path).Run(check)) return rejection;
  for (std::size_t depth = 0; depth < path.size(); ++depth) {
    if (std::optional<PathRejection> rejection = CheckGoRules(path, depth, purpose))
      return AtDepth(path, depth, *std::move(rejection));
  }
  return std::nullopt;
}

std::optional<PathRejection> CheckDates(const X509& certificate) {
  if (const ASN1_TIME* const end = X509_get0_notAfter(&certificate); X509_cmp_current_time(end) < 0) {
    return PathRejection{.error = X509_V_ERR_CERT_HAS_EXPIRED,
                         .reason = fmt::format("certificate has expired (valid until {})", DateText(end))};
  }
  if (const ASN1_TIME* const start = X509_get0_notBefore(&certificate); X509_cmp_current_time(start) > 0) {
    return PathRejection{
        .error = X509_V_ERR_CERT_NOT_YET_VALID,
        .reason = fmt::format("certificate is not yet valid (valid from {})", DateText(start))};
  }
  return std::nullopt;
}

// Go ignores the key usage and the Netscape type, which OpenSSL's purposes include.
bool AllowsPurpose(const X509& certificate, Purpose purpose) {
  const auto usages = ExtensionOf<EXTENDED_KEY_USAGE>(certificate, NID_ext_key_usage);
  const int count = sk_ASN1_OBJECT_num(usages.get());
  for (int i = 0; i < count; ++i) {
    const int usage = OBJ_obj2nid(sk_ASN1_OBJECT_value(usages.get(), i));
    if (usage == NID_anyExtendedKeyUsage ||
        usage == (purpose == Purpose::kClient ? NID_client_auth : NID_server_auth))
      return true;
  }
  return count <= 0;
}

}  // namespace cairn::kv::tls
