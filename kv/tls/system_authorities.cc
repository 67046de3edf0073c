#include "kv/tls/system_authorities.h"

#include <absl/strings/str_split.h>

#include <cstdlib>
#include <filesystem>
#include <set>

namespace cairn::kv::tls {
namespace {

constexpr char kBundles[] =
    "/etc/ssl/certs/ca-certificates.crt:/etc/pki/tls/certs/ca-bundle.crt:/etc/ssl/ca-bundle.pem:"
    "/etc/pki/tls/cacert.pem:/etc/pki/ca-trust/extracted/pem/tls-ca-bundle.pem:/etc/ssl/cert.pem";
constexpr char kDirectories[] = "/etc/ssl/certs:/etc/pki/tls/certs";

std::string VariableOr(const char* name, const char* fallback) {
  const char* const value = std::getenv(name);  // NOLINT(concurrency-mt-unsafe): we never set these.
  return value != nullptr && *value != '\0' ? value : fallback;
}

// A set, since a directory usually has each certificate under several names, and parsing is slow.
bool CollectCertificates(const std::string& path, std::set<std::string>& found) {
  std::error_code error;
  if (!std::filesystem::is_regular_file(path, error)) return false;
  const absl::StatusOr<std::string> content = ReadTlsFile(path);
  if (!content.ok()) return false;
  PemText text = SplitPem(*content);
  for (PemBlock& block : text.blocks) {
    if (block.label == "CERTIFICATE") found.insert(std::move(block.der));
  }
  return true;
}

}  // namespace

Certificates LoadSystemAuthorities() {
  using Paths = std::vector<std::string>;
  std::set<std::string> found;
  // gRPC's variable is the fallback, because users of a gRPC client may rely on it.
  const std::string file =
      VariableOr("SSL_CERT_FILE", VariableOr("GRPC_DEFAULT_SSL_ROOTS_FILE_PATH", "").c_str());
  const Paths distributed = absl::StrSplit(kBundles, ':');
  for (const std::string& bundle : file.empty() ? distributed : Paths{file}) {
    if (CollectCertificates(bundle, found)) break;
  }
  const Paths directories = absl::StrSplit(VariableOr("SSL_CERT_DIR", kDirectories), ':');
  for (const std::string& directory : directories) {
    std::error_code error;
    for (std::filesystem::directory_iterator entry(directory, error), end; !error && entry != end;
         entry.increment(error)) {
      CollectCertificates(entry->path(), found);
    }
  }
  Certificates authorities;
  for (const std::string& der : found) {
    if (Owned<X509> certificate = ParseDerCertificate(der)) authorities.push_back(std::move(certificate));
  }
  return authorities;
}

}  // namespace cairn::kv::tls
