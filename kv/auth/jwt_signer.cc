#include "kv/auth/jwt_signer.h"

#include <fmt/format.h>
#include <jwt.h>
#include <openssl/err.h>
#include <openssl/pem.h>

#include <cerrno>
#include <cstdlib>
#include <fstream>
#include <memory>
#include <system_error>

#include "raft/base/sabotage.h"
#include "raft/base/status.h"

namespace cairn::kv::auth {
namespace {

using OwnedJwt = std::unique_ptr<jwt_t, decltype(&jwt_free)>;
using OwnedBio = std::unique_ptr<BIO, decltype(&BIO_free)>;
using OwnedKey = std::unique_ptr<EVP_PKEY, decltype(&EVP_PKEY_free)>;

constexpr std::size_t kMaxKeyFileBytes = 64 << 10;

const unsigned char* KeyBytes(const std::string& key) {
  return reinterpret_cast<const unsigned char*>(key.data());
}

absl::StatusOr<std::string> ReadKeyFile(const std::string& path) {
  if (path.empty()) return "";
  std::ifstream file(path, std::ios::binary);
  if (!file)
    return absl::InvalidArgumentError(
        fmt::format("cannot read {}: {}", path, std::generic_category().message(errno)));
  std::string bytes(kMaxKeyFileBytes + 1, '\0');
  bytes.resize(static_cast<std::size_t>(file.read(bytes.data(), std::ssize(bytes)).gcount()));
  if (bytes.empty() || bytes.size() > kMaxKeyFileBytes) {
    return absl::InvalidArgumentError(
        fmt::format("{} must be a file of 1 to {} bytes", path, kMaxKeyFileBytes));
  }
  return bytes;
}

// etcd takes a public key or a certificate, or else the private key; libjwt takes only the first.
absl::StatusOr<std::string> PublicKeyIn(const std::string& path, const char* type) {
  CAIRN_ASSIGN_OR_RETURN(const std::string pem, ReadKeyFile(path));
  const auto read = [&pem](auto function) {
    const OwnedBio input(BIO_new_mem_buf(pem.data(), static_cast<int>(pem.size())), &BIO_free);
    return function(input.get(), nullptr, [](char*, int, int, void*) { return -1; }, nullptr);  // No prompt.
  };
  OwnedKey key(read(&PEM_read_bio_PUBKEY), &EVP_PKEY_free);
  if (key == nullptr) key.reset(read(&PEM_read_bio_PrivateKey));
  const std::unique_ptr<X509, decltype(&X509_free)> certificate(read(&PEM_read_bio_X509), &X509_free);
  if (key == nullptr && certificate != nullptr) key.reset(X509_get_pubkey(certificate.get()));
  ERR_clear_error();
  const OwnedBio output(BIO_new(BIO_s_mem()), &BIO_free);
  if (key == nullptr || EVP_PKEY_is_a(key.get(), type) != 1 ||
      PEM_write_bio_PUBKEY(output.get(), key.get()) != 1) {
    return absl::InvalidArgumentError(
        fmt::format("{} holds no unencrypted {} key in PEM format (ASCII or UTF-8)", path, type));
  }
  std::string text(BIO_ctrl_pending(output.get()), '\0');
  BIO_read(output.get(), text.data(), static_cast<int>(text.size()));
  return text;
}

}  // namespace

absl::StatusOr<JwtSigner> JwtSigner::Open(const JwtOptions& options) {
  const jwt_alg_t algorithm = jwt_str_alg(options.sign_method.c_str());
  if (algorithm == JWT_ALG_INVAL || algorithm == JWT_ALG_NONE) {
    return absl::InvalidArgumentError(fmt::format(
        "sign-method '{}' is not supported: use HS, RS or ES with 256, 384 or 512", options.sign_method));
  }
  JwtSigner signer;
  signer.method_ = jwt_alg_str(algorithm);
  CAIRN_ASSIGN_OR_RETURN(signer.signing_key_, ReadKeyFile(options.private_key_file));
  signer.verifying_key_ = signer.signing_key_;
  for (const std::string& path : {options.private_key_file, options.public_key_file}) {
    if (path.empty() || signer.method_.starts_with("HS")) continue;
    CAIRN_ASSIGN_OR_RETURN(signer.verifying_key_,
                           PublicKeyIn(path, signer.method_.starts_with("ES") ? "EC" : "RSA"));
  }
  if (signer.verifying_key_.empty()) return absl::InvalidArgumentError("priv-key is missing");
  if (signer.signing_key_.empty()) return signer;
  const absl::StatusOr<std::string> sample =
      signer.Sign({.principal = {.user = "sample", .login_revision = 1}, .expiry = {}});
  if (!sample.ok())
    return absl::InvalidArgumentError(options.private_key_file + " is no private key for " + signer.method_);
  if (!signer.Verify(*sample)) return absl::InvalidArgumentError("pub-key does not belong to priv-key");
  return signer;
}

absl::StatusOr<std::string> JwtSigner::Sign(const Claims& claims) const {
  if (signing_key_.empty()) return absl::UnknownError("auth: JWT signing attempted with verify-only key");
  // libjwt would cut the name there, and sign that of another user.
  if (claims.principal.user.find('\0') != std::string::npos) {
    return absl::InvalidArgumentError("auth: a user name with a zero byte cannot be put into a JWT");
  }
  jwt_t* jwt = nullptr;
  const bool made = jwt_new(&jwt) == 0;
  const OwnedJwt owner(jwt, &jwt_free);
  const bool filled =
      made && jwt_add_grant(jwt, "username", claims.principal.user.c_str()) == 0 &&
      jwt_add_grant_int(jwt, "revision", static_cast<std::int64_t>(claims.principal.login_revision)) == 0 &&
      jwt_add_grant_int(jwt, "exp", claims.expiry.time_since_epoch().count()) == 0 &&
      jwt_set_alg(jwt, jwt_str_alg(method_.c_str()), KeyBytes(signing_key_),
                  static_cast<int>(signing_key_.size())) == 0;
  const std::unique_ptr<char, decltype(&std::free)> token(filled ? jwt_encode_str(jwt) : nullptr, &std::free);
  ERR_clear_error();
  if (token == nullptr) return absl::InternalError("auth: cannot sign the token");
  return std::string(token.get());
}

std::optional<JwtSigner::Claims> JwtSigner::Verify(const std::string& token) const {
  jwt_t* jwt = nullptr;
  const int error =
      jwt_decode(&jwt, token.c_str(), KeyBytes(verifying_key_), static_cast<int>(verifying_key_.size()));
  ERR_clear_error();  // gRPC's TLS code on this thread would take them for its own.
  if (error != 0) return std::nullopt;
  const OwnedJwt owner(jwt, &jwt_free);
  // libjwt believes the token's header, which could name HMAC with our public key as the secret.
  if (jwt_get_alg(jwt) != jwt_str_alg(method_.c_str()) && !Sabotaged("auth-jwt-trusts-its-header"))
    return std::nullopt;
  const char* const user = jwt_get_grant(jwt, "username");
  const std::int64_t revision = jwt_get_grant_int(jwt, "revision");
  if (user == nullptr || revision <= 0) return std::nullopt;
  return Claims{.principal = {.user = user, .login_revision = static_cast<std::uint64_t>(revision)},
                .expiry = std::chrono::sys_seconds(std::chrono::seconds(jwt_get_grant_int(jwt, "exp")))};
}

}  // namespace cairn::kv::auth
