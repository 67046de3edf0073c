#include "kv/auth/jwt_signer.h"

#include <absl/strings/escaping.h>

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <nlohmann/json.hpp>

#include "raft/base/status.h"

namespace cairn::kv::auth {
namespace {

using nlohmann::json;

// JSON cannot hold a name that is not UTF-8. Such a token has this claim and no "username".
constexpr const char* kEncodedUserClaim = "username_base64";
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

std::string DumpClaims(const json& claims) {
  return claims.dump(-1, ' ', false, json::error_handler_t::ignore);
}

}  // namespace

absl::StatusOr<JwtSigner> JwtSigner::Open(const JwtOptions& options) {
  CAIRN_ASSIGN_OR_RETURN(JwtKey key, JwtKey::Open(options));
  return JwtSigner(std::move(key));
}

absl::StatusOr<std::string> JwtSigner::Sign(const Principal& principal,
                                            std::chrono::sys_seconds expiry) const {
  if (!key_.can_sign()) return absl::UnknownError("auth: JWT signing attempted with verify-only key");
  json claims = {{"revision", principal.login_revision}, {"exp", expiry.time_since_epoch().count()}};
  if (json::parse(DumpClaims(principal.user), nullptr, false) == principal.user) {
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
  const json fields = json::parse(*header, nullptr, false);
  if (!fields.is_object() || fields.value("alg", json()) != std::string(key_.method())) return std::nullopt;
  return ParseClaims(*claims);
}

std::optional<JwtSigner::Claims> JwtSigner::ParseClaims(std::string_view text) {
  const json claims = json::parse(text, nullptr, false);
  if (!claims.is_object()) return std::nullopt;
  std::optional<std::string> user = UserClaim(claims);
  const auto revision = claims.find("revision");
  if (!user || revision == claims.end() || !revision->is_number() || revision->get<double>() < 1)
    return std::nullopt;
  const auto expiry = TimeClaim(claims, "exp", std::chrono::sys_seconds::max());
  const auto not_before = TimeClaim(claims, "nbf", std::chrono::sys_seconds::min());
  const auto issued = TimeClaim(claims, "iat", std::chrono::sys_seconds());
  if (!expiry || !not_before || !issued) return std::nullopt;
  const auto login_revision = static_cast<std::uint64_t>(std::min(revision->get<double>(), kMaxClaimNumber));
  return Claims{.principal = {.user = *std::move(user), .login_revision = login_revision},
                .not_before = std::max(*not_before, *issued - kIssuerClockSkew),
                .expiry = *expiry};
}

}  // namespace cairn::kv::auth
