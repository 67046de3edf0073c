#include "kv/client/tls.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/str_replace.h>
#include <fmt/format.h>
#include <grpcpp/security/tls_credentials_options.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/ssl.h>

#include <cerrno>
#include <cstdio>
#include <string_view>
#include <system_error>
#include <vector>

#include "raft/base/status.h"

// Files are parsed here first: given a bad one, gRPC 1.51 aborts, or fails every call without naming the
// file.
namespace cairn::kv::client {
namespace {

constexpr std::size_t kMaxPemBytes = 4 << 20;  // Debian's bundle of all public CAs is about 200 KB.

struct OpenSslFree {
  void operator()(BIO* bio) const { BIO_free(bio); }
  void operator()(X509* certificate) const { X509_free(certificate); }
  void operator()(EVP_PKEY* key) const { EVP_PKEY_free(key); }
  void operator()(SSL_CTX* context) const { SSL_CTX_free(context); }
};

template <typename Object>
using OpenSslPtr = std::unique_ptr<Object, OpenSslFree>;

absl::Status BadTlsFile(const std::string& path, std::string_view why) {
  return absl::InvalidArgumentError(fmt::format("cannot use {}: {}", path, why));
}

// Without a callback OpenSSL would prompt on the terminal.
int NoPassphrase(char* /*buffer*/, int /*size*/, int /*writing*/, void* /*data*/) { return -1; }

OpenSslPtr<BIO> PemReader(const std::string& pem) {
  return OpenSslPtr<BIO>(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())));
}

absl::StatusOr<std::string> ReadPemFile(const std::string& path) {
  std::FILE* const file = std::fopen(path.c_str(), "rbe");
  if (file == nullptr) return BadTlsFile(path, std::generic_category().message(errno));
  const absl::Cleanup close_file = [file] { std::fclose(file); };
  std::string text;
  char buffer[4096];
  while (std::feof(file) == 0) {
    const std::size_t count = std::fread(buffer, 1, sizeof buffer, file);
    if (std::ferror(file) != 0) return BadTlsFile(path, std::generic_category().message(errno));
    text.append(buffer, count);
    if (text.size() > kMaxPemBytes) return BadTlsFile(path, "it is too large for a PEM file");
  }
  // gRPC takes C strings, and would not see what follows a NUL.
  if (text.find('\0') != std::string::npos) return BadTlsFile(path, "it is binary or UTF-16, not PEM text");
  // A bundle of concatenated files may have a byte order mark before each certificate.
  return absl::StrReplaceAll(text, {{"\xEF\xBB\xBF", ""}, {"\r\n", "\n"}});
}

// Validates all certificates of the file, and returns the first.
absl::StatusOr<OpenSslPtr<X509>> ParseCertificates(const std::string& path, const std::string& pem) {
  const OpenSslPtr<BIO> reader = PemReader(pem);
  OpenSslPtr<X509> first;
  ERR_clear_error();
  while (OpenSslPtr<X509> next{PEM_read_bio_X509_AUX(reader.get(), nullptr, NoPassphrase, nullptr)}) {
    if (first == nullptr) first = std::move(next);
  }
  if (ERR_GET_REASON(ERR_peek_last_error()) != PEM_R_NO_START_LINE) {
    return BadTlsFile(path, "a PEM certificate in it is damaged or truncated");
  }
  if (first == nullptr) return BadTlsFile(path, "it contains no PEM certificate");
  return first;
}

absl::Status CheckKeyPair(const TlsOptions& options, const grpc::SslCredentialsOptions& pem) {
  CAIRN_ASSIGN_OR_RETURN(const OpenSslPtr<X509> certificate,
                         ParseCertificates(options.cert_file, pem.pem_cert_chain));
  const OpenSslPtr<EVP_PKEY> key(
      PEM_read_bio_PrivateKey(PemReader(pem.pem_private_key).get(), nullptr, NoPassphrase, nullptr));
  if (key == nullptr) return BadTlsFile(options.key_file, "it contains no unencrypted PEM private key");
  if (X509_check_private_key(certificate.get(), key.get()) != 1) {
    return BadTlsFile(options.key_file, "the key does not match the certificate " + options.cert_file);
  }
  // The system's security level refuses short keys and weak signatures.
  const OpenSslPtr<SSL_CTX> context(SSL_CTX_new(TLS_client_method()));
  if (context == nullptr || SSL_CTX_use_certificate(context.get(), certificate.get()) != 1) {
    const char* const reason = ERR_reason_error_string(ERR_peek_last_error());
    return BadTlsFile(options.cert_file, reason != nullptr ? reason : "OpenSSL refuses it");
  }
  return absl::OkStatus();
}

// Only gRPC's experimental API can turn verification off.
TlsCredentials WithoutVerification(const grpc::SslCredentialsOptions& pem) {
  namespace api = grpc::experimental;
  api::TlsChannelCredentialsOptions options;
  options.set_verify_server_certs(false);
  options.set_certificate_verifier(std::make_shared<api::NoOpCertificateVerifier>());
  options.set_check_call_host(false);
  if (!pem.pem_cert_chain.empty()) {
    const std::vector<api::IdentityKeyCertPair> identity = {
        {.private_key = pem.pem_private_key, .certificate_chain = pem.pem_cert_chain}};
    options.set_certificate_provider(std::make_shared<api::StaticDataCertificateProvider>(identity));
    options.watch_identity_key_cert_pairs();
  }
  return api::TlsCredentials(options);
}

}  // namespace

absl::StatusOr<TlsCredentials> LoadTls(const TlsOptions& options) {
  if (options.cert_file.empty() != options.key_file.empty()) {
    return BadTlsFile(options.cert_file + options.key_file,
                      "a client certificate and its key must be given together");
  }
  // Errors left in this thread's queue would be taken for those of its next TLS read.
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  grpc::SslCredentialsOptions pem;
  if (!options.ca_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(pem.pem_root_certs, ReadPemFile(options.ca_file));
    CAIRN_RETURN_IF_ERROR(ParseCertificates(options.ca_file, pem.pem_root_certs).status());
  }
  if (!options.cert_file.empty()) {
    CAIRN_ASSIGN_OR_RETURN(pem.pem_cert_chain, ReadPemFile(options.cert_file));
    CAIRN_ASSIGN_OR_RETURN(pem.pem_private_key, ReadPemFile(options.key_file));
    CAIRN_RETURN_IF_ERROR(CheckKeyPair(options, pem));
  }
  TlsCredentials credentials =
      options.insecure_skip_verify ? WithoutVerification(pem) : grpc::SslCredentials(pem);
  if (credentials == nullptr) return absl::InternalError("gRPC refused the TLS options");
  return credentials;
}

}  // namespace cairn::kv::client
