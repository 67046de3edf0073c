#include "kv/auth/jwt_signer.h"

#include <absl/cleanup/cleanup.h>
#include <absl/strings/escaping.h>
#include <absl/strings/match.h>
#include <fmt/format.h>
#include <openssl/ec.h>
#include <openssl/err.h>
#include <openssl/evp.h>
#include <openssl/pem.h>
#include <openssl/rsa.h>

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "raft/base/errno_text.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::kv::auth {

struct JwtKey::Method {
  std::string_view name;
  const char* key_type;
  const char* digest;

  [[nodiscard]] bool is_hmac() const { return name.starts_with("HS"); }
  [[nodiscard]] bool is_ecdsa() const { return name.starts_with("ES"); }
};

namespace {

constexpr auto kJwtMethods = std::to_array<JwtKey::Method>({
    {"HS256", "HMAC", "SHA256"},
    {"HS384", "HMAC", "SHA384"},
    {"HS512", "HMAC", "SHA512"},
    {"RS256", "RSA", "SHA256"},
    {"RS384", "RSA", "SHA384"},
    {"RS512", "RSA", "SHA512"},
    {"PS256", "RSA", "SHA256"},
    {"PS384", "RSA", "SHA384"},
    {"PS512", "RSA", "SHA512"},
    {"ES256", "EC", "SHA256"},
    {"ES384", "EC", "SHA384"},
    {"ES512", "EC", "SHA512"},
    {"EdDSA", "ED25519", nullptr},
});
constexpr std::size_t kMaxKeyFileBytes = 64 << 10;

using DigestContext = std::unique_ptr<EVP_MD_CTX, decltype(&EVP_MD_CTX_free)>;
using EcdsaSignature = std::unique_ptr<ECDSA_SIG, decltype(&ECDSA_SIG_free)>;

const unsigned char* UnsignedBytes(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}
unsigned char* WritableBytesOf(std::string& text) { return reinterpret_cast<unsigned char*>(text.data()); }

absl::StatusOr<std::string> ReadKeyFile(const std::string& path) {
  const files::FileHead file = files::ReadHead(path, kMaxKeyFileBytes + 1);
  if (!file.opened)
    return absl::InvalidArgumentError(fmt::format("cannot read {}: {}", path, ErrnoText(file.error)));
  if (file.error != 0 || file.bytes.empty() || file.bytes.size() > kMaxKeyFileBytes) {
    return absl::InvalidArgumentError(
        fmt::format("{} must be a file of 1 to {} bytes", path, kMaxKeyFileBytes));
  }
  return file.bytes;
}

enum class KeyHalf : std::uint8_t { kPrivate, kPublic };

// The public half may come from a public key, a certificate or a private key.
absl::StatusOr<std::shared_ptr<EVP_PKEY>> LoadKey(const std::string& path, const JwtKey::Method& method,
                                                  KeyHalf half) {
  CAIRN_ASSIGN_OR_RETURN(const std::string bytes, ReadKeyFile(path));
  const auto read = [&bytes](auto function) {
    const std::unique_ptr<BIO, decltype(&BIO_free)> input(
        BIO_new_mem_buf(bytes.data(), static_cast<int>(bytes.size())), &BIO_free);
    return function(input.get(), nullptr, [](char*, int, int, void*) { return -1; }, nullptr);  // No prompt.
  };
  EVP_PKEY* key = method.is_hmac() ? EVP_PKEY_new_raw_private_key(EVP_PKEY_HMAC, nullptr,
                                                                  UnsignedBytes(bytes), bytes.size())
                                   : read(&PEM_read_bio_PrivateKey);
  if (key == nullptr && half == KeyHalf::kPublic) key = read(&PEM_read_bio_PUBKEY);
  if (key == nullptr && half == KeyHalf::kPublic) {
    const std::unique_ptr<X509, decltype(&X509_free)> certificate(read(&PEM_read_bio_X509), &X509_free);
    if (certificate != nullptr) key = X509_get_pubkey(certificate.get());
  }
  ERR_clear_error();
  std::shared_ptr<EVP_PKEY> owned(key, &EVP_PKEY_free);
  if (key == nullptr || EVP_PKEY_is_a(key, method.key_type) != 1) {
    return absl::InvalidArgumentError(
        fmt::format("{} holds no unencrypted {} key in PEM format (ASCII or UTF-8){}", path, method.key_type,
                    half == KeyHalf::kPrivate ? " that can sign" : ""));
  }
  return owned;
}

// `init` is EVP_DigestSignInit_ex or EVP_DigestVerifyInit_ex. Null on failure.
template <typename Init>
DigestContext NewDigestContext(Init init, const JwtKey::Method& method, EVP_PKEY& key, int pss_salt_length) {
  DigestContext context(EVP_MD_CTX_new(), &EVP_MD_CTX_free);
  EVP_PKEY_CTX* options = nullptr;
  bool ok = context != nullptr &&
            init(context.get(), &options, method.digest, nullptr, nullptr, &key, nullptr) == 1;
  if (ok && method.name.starts_with("PS")) {
    ok = EVP_PKEY_CTX_set_rsa_padding(options, RSA_PKCS1_PSS_PADDING) == 1 &&
         EVP_PKEY_CTX_set_rsa_pss_saltlen(options, pss_salt_length) == 1;
  }
  if (!ok) context.reset();
  return context;
}

int EcdsaWidth(const EVP_PKEY& key) { return (EVP_PKEY_get_bits(&key) + 7) / 8; }

// OpenSSL encodes an ECDSA signature in DER; a JWT has its two numbers side by side, at a fixed width.
std::optional<std::string> EcdsaFromDer(std::string_view der, int width) {
  const unsigned char* input = UnsignedBytes(der);
  const EcdsaSignature signature(d2i_ECDSA_SIG(nullptr, &input, std::ssize(der)), &ECDSA_SIG_free);
  std::string fixed(2 * static_cast<std::size_t>(width), '\0');
  if (signature == nullptr ||
      BN_bn2binpad(ECDSA_SIG_get0_r(signature.get()), WritableBytesOf(fixed), width) < 0 ||
      BN_bn2binpad(ECDSA_SIG_get0_s(signature.get()), WritableBytesOf(fixed) + width, width) < 0) {
    return std::nullopt;
  }
  return fixed;
}

// Empty on failure.
std::string EcdsaToDer(std::string_view fixed, int width) {
  const EcdsaSignature signature(ECDSA_SIG_new(), &ECDSA_SIG_free);
  if (std::ssize(fixed) != 2 * std::ptrdiff_t{width} || signature == nullptr ||
      ECDSA_SIG_set0(signature.get(), BN_bin2bn(UnsignedBytes(fixed), width, nullptr),
                     BN_bin2bn(UnsignedBytes(fixed) + width, width, nullptr)) != 1) {
    return "";
  }
  std::string der(static_cast<std::size_t>(std::max(0, i2d_ECDSA_SIG(signature.get(), nullptr))), '\0');
  unsigned char* output = WritableBytesOf(der);
  return !der.empty() && i2d_ECDSA_SIG(signature.get(), &output) > 0 ? der : "";
}

}  // namespace

absl::StatusOr<JwtKey> JwtKey::Open(const JwtOptions& options) {
  const auto method = std::ranges::find_if(kJwtMethods, [&options](const Method& one) {
    return absl::EqualsIgnoreCase(std::string(one.name), options.sign_method);
  });
  if (method == kJwtMethods.end()) {
    return absl::InvalidArgumentError(
        fmt::format("sign-method '{}' is not supported: use HS, RS, PS or ES with 256, 384 or 512, or EdDSA",
                    options.sign_method));
  }
  JwtKey key;
  key.method_ = &*method;
  key.can_sign_ = !options.private_key_file.empty();
  if (key.can_sign_) {
    CAIRN_ASSIGN_OR_RETURN(key.key_, LoadKey(options.private_key_file, *method, KeyHalf::kPrivate));
  }
  if (!options.public_key_file.empty() && !method->is_hmac()) {
    CAIRN_ASSIGN_OR_RETURN(const auto given, LoadKey(options.public_key_file, *method, KeyHalf::kPublic));
    if (!key.can_sign_) key.key_ = given;
    if (EVP_PKEY_eq(key.key_.get(), given.get()) != 1)
      return absl::InvalidArgumentError("pub-key does not belong to priv-key");
  }
  if (key.key_ == nullptr) return absl::InvalidArgumentError("priv-key is missing");
  if (key.can_sign_ && !key.Sign("sample")) {
    return absl::InvalidArgumentError(
        fmt::format("{} is no private key for {}", options.private_key_file, method->name));
  }
  return key;
}

std::string_view JwtKey::method() const { return method_->name; }

std::optional<std::string> JwtKey::Sign(std::string_view text) const {
  // gRPC's TLS code on this thread would take the errors for its own.
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const DigestContext context =
      NewDigestContext(&EVP_DigestSignInit_ex, *method_, *key_, RSA_PSS_SALTLEN_DIGEST);
  std::size_t size = 0;
  if (context == nullptr ||
      EVP_DigestSign(context.get(), nullptr, &size, UnsignedBytes(text), text.size()) != 1)
    return std::nullopt;
  std::string signature(size, '\0');
  if (EVP_DigestSign(context.get(), WritableBytesOf(signature), &size, UnsignedBytes(text), text.size()) != 1)
    return std::nullopt;
  signature.resize(size);
  if (method_->is_ecdsa()) return EcdsaFromDer(signature, EcdsaWidth(*key_));
  return signature;
}

bool JwtKey::Verify(std::string_view text, std::string_view signature) const {
  if (method_->is_hmac()) {
    const std::optional<std::string> expected = Sign(text);
    return expected && expected->size() == signature.size() &&
           CRYPTO_memcmp(expected->data(), signature.data(), signature.size()) == 0;
  }
  const absl::Cleanup clear_errors = [] { ERR_clear_error(); };
  const std::string encoded =
      method_->is_ecdsa() ? EcdsaToDer(signature, EcdsaWidth(*key_)) : std::string(signature);
  // etcd verifies PSS with any salt length.
  const DigestContext context =
      NewDigestContext(&EVP_DigestVerifyInit_ex, *method_, *key_, RSA_PSS_SALTLEN_AUTO);
  return context != nullptr && EVP_DigestVerify(context.get(), UnsignedBytes(encoded), encoded.size(),
                                                UnsignedBytes(text), text.size()) == 1;
}

namespace {

using nlohmann::json;

// JSON cannot hold a name that is not UTF-8. Such a token has this claim and no "username".
constexpr const char* kEncodedUserClaim = "username_base64";
constexpr const char* kClusterClaim = "cairn_cluster";
constexpr const char* kPasswordClaim = "cairn_password";
// etcd up to 3.5 rejects a token that was issued in the future; later versions ignore "iat".
constexpr std::chrono::seconds kIssuerClockSkew{60};
constexpr double kMaxClaimNumber = 9e18;

std::optional<std::string> FromBase64Url(std::string_view text) {
  // Abseil would skip white space and padding, which RFC 7515 forbids.
  if (text.find_first_of("=. \t\n\v\f\r") != std::string_view::npos) return std::nullopt;
  std::string bytes;
  if (!absl::WebSafeBase64Unescape({text.data(), text.size()}, &bytes)) return std::nullopt;
  return bytes;
}

// A fraction of a second is rounded towards the shorter validity.
std::optional<std::chrono::sys_seconds> TimeClaim(const json& claims, const char* name,
                                                  std::chrono::sys_seconds if_absent) {
  const auto claim = claims.find(name);
  if (claim == claims.end()) return if_absent;
  if (!claim->is_number()) return std::nullopt;
  const double seconds = std::clamp(claim->get<double>(), -kMaxClaimNumber, kMaxClaimNumber);
  const bool is_expiry = if_absent == std::chrono::sys_seconds::max();
  return std::chrono::sys_seconds(
      std::chrono::seconds(static_cast<std::int64_t>(is_expiry ? std::floor(seconds) : std::ceil(seconds))));
}

std::optional<std::string> UserClaim(const json& claims) {
  if (const auto name = claims.find("username"); name != claims.end())
    return name->is_string() ? std::optional(name->get<std::string>()) : std::nullopt;
  const auto encoded = claims.find(kEncodedUserClaim);
  if (encoded == claims.end() || !encoded->is_string()) return std::nullopt;
  return FromBase64Url(encoded->get<std::string>());
}

std::optional<JwtScope> ScopeClaims(const json& claims) {
  const json cluster = claims.value(kClusterClaim, json(""));
  const json password = claims.value(kPasswordClaim, json(""));
  if (!cluster.is_string() || !password.is_string()) return std::nullopt;
  return JwtScope{.cluster = cluster.get<std::string>(), .password = password.get<std::string>()};
}

std::string DumpClaims(const json& claims) {
  return DumpJson(claims, {.invalid_utf8 = json::error_handler_t::ignore});
}

}  // namespace

absl::StatusOr<JwtSigner> JwtSigner::Open(const JwtOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(JwtKey key, JwtKey::Open(options));
  return JwtSigner(std::move(key));
}

absl::StatusOr<std::string> JwtSigner::Sign(const Principal& principal, const JwtScope& scope,
                                            std::chrono::sys_seconds expiry) const {
  if (!key_.can_sign()) return absl::UnknownError("auth: JWT signing attempted with verify-only key");
  json claims = {{"revision", principal.login_revision},
                 {"exp", expiry.time_since_epoch().count()},
                 {kClusterClaim, scope.cluster},
                 {kPasswordClaim, scope.password}};
  if (ParseJson(DumpClaims(principal.user)) == principal.user) {
    claims["username"] = principal.user;
  } else {
    claims[kEncodedUserClaim] = absl::WebSafeBase64Escape(principal.user);
  }
  const json header = {{"alg", key_.method()}, {"typ", "JWT"}};
  const std::string text =
      absl::WebSafeBase64Escape(DumpClaims(header)) + "." + absl::WebSafeBase64Escape(DumpClaims(claims));
  const std::optional<std::string> signature = key_.Sign(text);
  if (!signature) return absl::InternalError("auth: cannot sign the token");
  return text + "." + absl::WebSafeBase64Escape(*signature);
}

std::optional<JwtSigner::Claims> JwtSigner::Verify(std::string_view token) const {
  const std::size_t first = token.find('.');
  const std::size_t last = token.rfind('.');
  if (first == last) return std::nullopt;
  const std::optional<std::string> header = FromBase64Url(token.substr(0, first));
  const std::optional<std::string> claims = FromBase64Url(token.substr(first + 1, last - first - 1));
  const std::optional<std::string> signature = FromBase64Url(token.substr(last + 1));
  if (!header || !claims || !signature) return std::nullopt;
  // The configured method decides, and no JSON is parsed before the signature is known to be good.
  if (!key_.Verify(token.substr(0, last), *signature)) return std::nullopt;
  const json fields = ParseJson(*header);
  if (!fields.is_object() || fields.value("alg", json()) != std::string(key_.method())) return std::nullopt;
  return ParseClaims(*claims);
}

std::optional<JwtSigner::Claims> JwtSigner::ParseClaims(std::string_view text) {
  const json claims = ParseJson(text);
  if (!claims.is_object()) return std::nullopt;
  std::optional<std::string> user = UserClaim(claims);
  const auto revision = claims.find("revision");
  if (!user || revision == claims.end() || !revision->is_number() || revision->get<double>() < 1)
    return std::nullopt;
  const auto expiry = TimeClaim(claims, "exp", std::chrono::sys_seconds::max());
  const auto not_before = TimeClaim(claims, "nbf", std::chrono::sys_seconds::min());
  const auto issued = TimeClaim(claims, "iat", std::chrono::sys_seconds());
  std::optional<JwtScope> scope = ScopeClaims(claims);
  if (!expiry || !not_before || !issued || !scope) return std::nullopt;
  const auto login_revision = static_cast<std::uint64_t>(std::min(revision->get<double>(), kMaxClaimNumber));
  return Claims{.principal = {.user = *std::move(user), .login_revision = login_revision},
                .scope = *std::move(scope),
                .not_before = std::max(*not_before, *issued - kIssuerClockSkew),
                .expiry = *expiry};
}

}  // namespace cairn::kv::auth
