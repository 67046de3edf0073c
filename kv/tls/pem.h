#pragma once

#include <absl/status/statusor.h>

#include <string>
#include <string_view>
#include <vector>

#include "kv/tls/openssl.h"

namespace cairn::tls {

using Certificates = std::vector<Owned<X509>>;

// A regular file of at most 16 MiB. Errors name the file.
absl::StatusOr<std::string> ReadTlsFile(const std::string& path);

// Each returns at least one item, or InvalidArgument. A truncated or damaged block fails the whole text.
absl::StatusOr<Certificates> ParseCertificates(std::string_view pem);
absl::StatusOr<Owned<EVP_PKEY>> ParsePrivateKey(std::string_view pem);
absl::StatusOr<std::vector<Owned<X509_CRL>>> ParseRevocationLists(std::string_view pem_or_der);

std::string ToPem(const X509& certificate);
std::string ToPem(const EVP_PKEY& private_key);

}  // namespace cairn::tls
