#include "kv/tls/name_constraints.h"

#include <algorithm>

namespace cairn::kv::tls {
namespace {

using Covers = bool (*)(const std::string& constraint, const std::string& name);

bool IsWellFormedDomain(const std::string& name) {
  return !name.starts_with('.') && !name.ends_with('.') && name.find("..") == std::string::npos &&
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
    return name.find('@') != std::string::npos && IsWellFormedDomain(DomainOfEmail(name)) &&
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

}  // namespace cairn::kv::tls
