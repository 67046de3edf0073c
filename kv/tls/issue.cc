#include "kv/tls/issue.h"

#include <absl/strings/ascii.h>
#include <absl/strings/escaping.h>
#include <fmt/format.h>
#include <fmt/ranges.h>
#include <sys/stat.h>
#include <unistd.h>

#include <algorithm>
#include <cstdlib>
#include <filesystem>
#include <map>
#include <set>

#include "kv/tls/pem.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"

namespace cairn::tls {
namespace {

using Use = CertificateRequest::Use;

constexpr long kClockSkewSeconds = 3600;
constexpr int kAuthorityDays = 3650;
constexpr int kMaxDays = 36500;
constexpr std::size_t kMaxHostBytes = 240;  // It becomes a file name.

// The check keeps a host from being read as OpenSSL's extension syntax, or as a path.
absl::StatusOr<std::string> AlternativeNames(const std::vector<std::string>& hosts) {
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
  return fmt::format("{}", fmt::join(names, ","));
}

bool AddExtensions(X509* certificate, X509* issuer, Use use, const std::string& alternative_names) {
  X509V3_CTX context{};
  X509V3_set_ctx(&context, issuer, certificate, nullptr, nullptr, 0);
  const auto add = [&](int nid, const char* value) {
    const Owned<X509_EXTENSION> extension(X509V3_EXT_conf_nid(nullptr, &context, nid, value));
    return extension != nullptr && X509_add_ext(certificate, extension.get(), -1) == 1;
  };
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

bool SetSubjectAndValidity(X509* certificate, const CertificateRequest& request) {
  const Owned<BIGNUM> serial(BN_new());
  const auto* const name = reinterpret_cast<const unsigned char*>(request.common_name.c_str());
  return serial != nullptr && BN_rand(serial.get(), 127, BN_RAND_TOP_ONE, BN_RAND_BOTTOM_ANY) == 1 &&
         BN_to_ASN1_INTEGER(serial.get(), X509_get_serialNumber(certificate)) != nullptr &&
         X509_set_version(certificate, X509_VERSION_3) == 1 &&
         X509_gmtime_adj(X509_getm_notBefore(certificate), -kClockSkewSeconds) != nullptr &&
         X509_time_adj_ex(X509_getm_notAfter(certificate), request.days, 0, nullptr) != nullptr &&
         X509_NAME_add_entry_by_txt(X509_get_subject_name(certificate), "CN", MBSTRING_UTF8, name, -1, -1,
                                    0) == 1;
}

absl::Status WriteWithMode(const std::string& path, const std::string& content, mode_t mode) {
  std::string temporary = path + ".XXXXXX";
  const int fd = ::mkstemp(temporary.data());
  if (fd >= 0) errno = ENOSPC;  // A short write sets none.
  const bool written = fd >= 0 && ::fchmod(fd, mode) == 0 &&
                       ::write(fd, content.data(), content.size()) == std::ssize(content) &&
                       ::fsync(fd) == 0 && ::rename(temporary.c_str(), path.c_str()) == 0;
  const int error = errno;
  if (fd >= 0) ::close(fd);
  if (written) return absl::OkStatus();
  if (fd >= 0) ::unlink(temporary.c_str());
  return absl::FailedPreconditionError(fmt::format("cannot write {}: {}", path, ErrnoText(error)));
}

absl::StatusOr<bool> HasKeyPair(const std::string& stem) {
  std::error_code error;
  const bool has_certificate = std::filesystem::exists(stem + ".crt", error);
  if (has_certificate == std::filesystem::exists(stem + ".key", error)) return has_certificate;
  return absl::FailedPreconditionError(
      fmt::format("only one of {0}.crt and {0}.key exists; bring back the other, or move it away", stem));
}

}  // namespace

absl::StatusOr<KeyPair> IssueCertificate(const CertificateRequest& request, const KeyPair* authority) {
  CAIRN_ASSIGN_OR_RETURN(const std::string names, AlternativeNames(request.hosts));
  Certificates issuers;
  Owned<EVP_PKEY> issuer_key;
  if (authority != nullptr) {
    CAIRN_ASSIGN_OR_RETURN(issuers, ParseCertificates(authority->certificate));
    CAIRN_ASSIGN_OR_RETURN(issuer_key, ParsePrivateKey(authority->key));
    // During a rotation the file holds more than one CA.
    std::erase_if(issuers, [&](const Owned<X509>& each) {
      return X509_check_private_key(each.get(), issuer_key.get()) != 1;
    });
    if (issuers.empty()) return absl::InvalidArgumentError("the CA's key does not match its certificate");
  }
  const Owned<EVP_PKEY> key(EVP_PKEY_Q_keygen(nullptr, nullptr, "EC", "P-256"));
  const Owned<X509> certificate(X509_new());
  X509* const issuer = authority != nullptr ? issuers.front().get() : certificate.get();
  const bool issued =
      key != nullptr && certificate != nullptr && SetSubjectAndValidity(certificate.get(), request) &&
      X509_set_pubkey(certificate.get(), key.get()) == 1 &&
      X509_set_issuer_name(certificate.get(), X509_get_subject_name(issuer)) == 1 &&
      AddExtensions(certificate.get(), issuer, request.use, names) &&
      X509_sign(certificate.get(), authority != nullptr ? issuer_key.get() : key.get(), nullptr) > 0;
  if (!issued) return absl::InternalError("cannot issue a certificate: " + TakeOpenSslError());
  return KeyPair{.certificate = ToPem(*certificate), .key = ToPem(*key)};
}

absl::Status WriteKeyPair(const std::string& stem, const KeyPair& pair) {
  std::error_code error;  // Writing reports it.
  std::filesystem::create_directories(std::filesystem::path(stem).parent_path(), error);
  CAIRN_RETURN_IF_ERROR(WriteWithMode(stem + ".key", pair.key, 0600));
  return WriteWithMode(stem + ".crt", pair.certificate, 0644);
}

absl::StatusOr<std::vector<std::string>> WriteClusterCertificates(const std::string& directory,
                                                                  const std::vector<std::string>& hosts,
                                                                  int days) {
  if (directory.empty()) return absl::InvalidArgumentError("the directory has no name");
  if (hosts.empty()) return absl::InvalidArgumentError("no host is given");
  if (days < 1 || days > kMaxDays) {
    return absl::InvalidArgumentError(
        fmt::format("a certificate is valid for 1 to {} days, not {}", kMaxDays, days));
  }
  CAIRN_RETURN_IF_ERROR(AlternativeNames(hosts).status());
  std::map<std::string, CertificateRequest> requests;
  requests["client"] = {.common_name = "root", .use = Use::kClient, .days = days};
  for (const std::string& host : hosts) {
    if (host == "ca" || host == "client") {
      return absl::InvalidArgumentError(
          fmt::format("the file name '{}' is reserved; give the host's full name", host));
    }
    requests[host] = {.common_name = std::string(kMemberCommonName),
                      .hosts = {host, "localhost", "127.0.0.1", "::1"},
                      .days = days};
  }

  std::vector<std::pair<std::string, KeyPair>> missing;
  const std::string ca = directory + "/ca";
  KeyPair authority;
  CAIRN_ASSIGN_OR_RETURN(const bool has_authority, HasKeyPair(ca));
  if (has_authority) {
    CAIRN_ASSIGN_OR_RETURN(authority.certificate, ReadTlsFile(ca + ".crt"));
    CAIRN_ASSIGN_OR_RETURN(authority.key, ReadTlsFile(ca + ".key"));
  } else {
    const CertificateRequest request{
        .common_name = "cairn CA", .use = Use::kAuthority, .days = std::max(days, kAuthorityDays)};
    CAIRN_ASSIGN_OR_RETURN(authority, IssueCertificate(request, nullptr));
    missing.emplace_back(ca, authority);
  }
  for (const auto& [name, request] : requests) {
    const std::string stem = fmt::format("{}/{}", directory, name);
    CAIRN_ASSIGN_OR_RETURN(const bool exists, HasKeyPair(stem));
    if (exists && !has_authority) {
      return absl::FailedPreconditionError(
          fmt::format("{}.crt exists without its CA, {}.crt; use another directory", stem, ca));
    }
    if (exists) continue;
    absl::StatusOr<KeyPair> pair = IssueCertificate(request, &authority);
    if (!pair.ok()) return Annotate(pair.status(), fmt::format("signing with {0}.crt and {0}.key", ca));
    missing.emplace_back(stem, *std::move(pair));
  }
  std::vector<std::string> written;
  for (const auto& [stem, pair] : missing) {
    CAIRN_RETURN_IF_ERROR(WriteKeyPair(stem, pair));
    written.insert(written.end(), {stem + ".crt", stem + ".key"});
  }
  return written;
}

}  // namespace cairn::tls
