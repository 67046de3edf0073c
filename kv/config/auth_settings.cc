#include "kv/config/auth_settings.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>

namespace cairn::kv {
namespace {

constexpr std::int64_t kLongestTokenTtlSeconds = std::int64_t{100} * 365 * 24 * 3600;

absl::Status ApplyJwtOptions(std::span<const std::string> pairs, Settings& settings) {
  std::map<std::string, std::string> options;
  for (const std::string& pair : pairs) {
    const std::size_t equals = pair.find('=');
    if (equals == std::string::npos ||
        !options.emplace(pair.substr(0, equals), pair.substr(equals + 1)).second) {
      return absl::InvalidArgumentError(
          "--auth-token: each option after 'jwt' must be NAME=VALUE, and given once");
    }
  }
  const auto take = [&options](const std::string& name, const std::string& fallback) {
    const auto option = options.extract(name);
    return option ? option.mapped() : fallback;
  };
  settings.auth.jwt = {.sign_method = take("sign-method", ""),
                       .private_key_file = take("priv-key", ""),
                       .public_key_file = take("pub-key", "")};
  const std::optional<std::int64_t> ttl = ParseMilliseconds(take("ttl", "5m"));
  if (!ttl || *ttl < 0) return absl::InvalidArgumentError("--auth-token: ttl must be a duration such as 10m");
  if (*ttl > 0)
    settings.auth.token_ttl =
        std::chrono::seconds(std::clamp<std::int64_t>(*ttl / 1000, 1, kLongestTokenTtlSeconds));
  for (const auto& [name, value] : options)
    settings.warnings.push_back("--auth-token: ignoring the unknown option " + name);
  return absl::OkStatus();
}

}  // namespace

absl::Status ApplyAuthFlags(const FlagValues& flags, Settings& settings) {
  AuthOptions& auth = settings.auth;
  auth.identify_by_certificate = flags.Switch("client-cert-auth");
  auth.anonymous_member_list = flags.Switch("anonymous-member-list");
  auth.anonymous_lease_renewal = flags.Switch("anonymous-lease-renewal");
  auth.audit_log_file = flags.Text("audit-log", "");
  settings.root_password_file = flags.Text("root-password-file", "");
  const std::int64_t cost = flags.Number("bcrypt-cost", auth.bcrypt_cost);
  if (cost >= 4 && cost <= 31) {
    auth.bcrypt_cost = static_cast<int>(cost);
  } else {
    settings.warnings.push_back(
        fmt::format("--bcrypt-cost {} is not within 4 to 31; using {}", cost, auth.bcrypt_cost));
  }
  const std::vector<std::string> parts = absl::StrSplit(flags.Text("auth-token", "simple"), ',');
  if (parts.front() == "jwt") return ApplyJwtOptions(std::span(parts).subspan(1), settings);
  if (parts.front() != "simple" && !parts.front().empty())
    return absl::InvalidArgumentError("--auth-token must begin with 'simple' or 'jwt'");
  const std::int64_t ttl = flags.Number("auth-token-ttl", 0);
  if (ttl > 0) auth.token_ttl = std::chrono::seconds(std::min(ttl, kLongestTokenTtlSeconds));
  return absl::OkStatus();
}

}  // namespace cairn::kv
