#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/openssl.h"

namespace cairn::kv::tls {

using Certificates = std::vector<Owned<X509>>;

// A certificate and its private key in PEM form. Intermediates may follow the certificate.
struct KeyPair {
  std::string certificate;
  std::string key;
};

// Reads a file or pipe of at most 16 MiB. Errors name the file.
absl::StatusOr<std::string> ReadTlsFile(const std::string& path);

struct PemBlock {
  std::string label;
  std::string der;
  bool encrypted = false;
};
struct PemText {
  std::vector<PemBlock> blocks;
  int damaged = 0;  // Blocks left out because they are truncated or not base64.
};
// Like Go's decoder, skips damaged blocks and any text around blocks.
PemText SplitPem(std::string_view text);

// Null unless `der` is exactly one certificate.
Owned<X509> ParseDerCertificate(std::string_view der);

// Each returns at least one item, or InvalidArgument.
absl::StatusOr<Certificates> ParseCertificates(std::string_view pem);
absl::StatusOr<Owned<EVP_PKEY>> ParsePrivateKey(std::string_view pem);
// Lists in both forms may follow each other. Damage is an error here, since skipping it would lose
// revocations.
absl::StatusOr<std::vector<Owned<X509_CRL>>> ParseRevocationLists(std::string_view pem_or_der);

std::string ToPem(const X509& certificate);
std::string ToPem(const Certificates& certificates);
std::string ToPem(const EVP_PKEY& private_key);
std::string ToDer(const X509_CRL& list);

}  // namespace cairn::kv::tls
