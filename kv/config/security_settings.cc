#include "kv/config/security_settings.h"

#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <map>

#include "kv/config/urls.h"
#include "raft/base/status.h"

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

namespace {

// The names of one port's flags; empty where it has no such flag.
struct PortFlags {
  std::string_view port, certificate, key, outbound_certificate, outbound_key, ca, require, crl, allowed_cn,
      allowed_host, automatic;
};
constexpr PortFlags kClientFlags = {.port = "client",
                                    .certificate = "cert-file",
                                    .key = "key-file",
                                    .outbound_certificate = "",
                                    .outbound_key = "",
                                    .ca = "trusted-ca-file",
                                    .require = "client-cert-auth",
                                    .crl = "client-crl-file",
                                    .allowed_cn = "",
                                    .allowed_host = "client-cert-allowed-hostname",
                                    .automatic = "auto-tls"};
constexpr PortFlags kPeerFlags = {.port = "peer",
                                  .certificate = "peer-cert-file",
                                  .key = "peer-key-file",
                                  .outbound_certificate = "peer-client-cert-file",
                                  .outbound_key = "peer-client-key-file",
                                  .ca = "peer-trusted-ca-file",
                                  .require = "peer-client-cert-auth",
                                  .crl = "peer-crl-file",
                                  .allowed_cn = "peer-cert-allowed-cn",
                                  .allowed_host = "peer-cert-allowed-hostname",
                                  .automatic = "peer-auto-tls"};

bool IsGiven(const FlagValues& flags, const PortFlags& names, std::string_view flag) {
  return flag == names.require || flag == names.automatic ? flags.Switch(flag)
                                                          : !flags.Text(flag, "").empty();
}

absl::StatusOr<std::vector<std::string>> NameList(const FlagValues& flags, std::string_view flag) {
  const std::string text = flags.Text(flag, "");
  std::vector<std::string> names = SplitAtCommas(text);
  // An empty list would allow everything.
  if (names.empty() && !text.empty())
    return absl::InvalidArgumentError(fmt::format("--{} lists no name", flag));
  return names;
}

absl::StatusOr<tls::Version> VersionOf(const FlagValues& flags, std::string_view flag,
                                       tls::Version fallback) {
  const std::string text = flags.Text(flag, "");
  if (text.empty()) return fallback;
  if (text == "TLS1.2") return tls::Version::k12;
  if (text == "TLS1.3") return tls::Version::k13;
  return absl::InvalidArgumentError(fmt::format("--{} is '{}'; it is either TLS1.2 or TLS1.3", flag, text));
}

absl::Status ApplyProtocolFlags(const FlagValues& flags, tls::Policy& policy) {
  CAIRN_ASSIGN_OR_RETURN(policy.min_version, VersionOf(flags, "tls-min-version", policy.min_version));
  CAIRN_ASSIGN_OR_RETURN(policy.max_version, VersionOf(flags, "tls-max-version", policy.max_version));
  CAIRN_ASSIGN_OR_RETURN(policy.cipher_suites, NameList(flags, "cipher-suites"));
  if (policy.min_version > policy.max_version)
    return absl::InvalidArgumentError("--tls-min-version is above --tls-max-version");
  if (policy.min_version == tls::Version::k13 && !policy.cipher_suites.empty()) {
    return absl::InvalidArgumentError("--cipher-suites applies to TLS 1.2, which --tls-min-version excludes");
  }
  return absl::OkStatus();
}

absl::Status CheckCombination(const FlagValues& flags, const PortFlags& names, bool listens) {
  const auto given = [&](std::string_view flag) { return IsGiven(flags, names, flag); };
  for (const auto& [flag, needed] : {std::pair{names.certificate, names.key},
                                     {names.key, names.certificate},
                                     {names.outbound_certificate, names.outbound_key},
                                     {names.outbound_key, names.outbound_certificate}}) {
    if (given(flag) && !given(needed))
      return absl::InvalidArgumentError(fmt::format("--{} needs --{}", flag, needed));
  }
  // The system's CAs apply if there is no CA file. They sign for anybody, so only allowed names make them a
  // restriction. With automatic TLS they would reject every member.
  const bool allows_names = given(names.allowed_cn) || given(names.allowed_host);
  const bool verifies = given(names.ca) || (given(names.require) && given(names.certificate) && allows_names);
  for (const std::string_view flag : {names.require, names.crl, names.allowed_cn, names.allowed_host}) {
    if (given(flag) && !verifies)
      return absl::InvalidArgumentError(fmt::format("--{} needs --{}", flag, names.ca));
  }
  if (given(names.allowed_cn) && given(names.allowed_host)) {
    return absl::InvalidArgumentError(
        fmt::format("give either --{} or --{}", names.allowed_cn, names.allowed_host));
  }
  if (listens) {
    if (given(names.certificate) || given(names.automatic)) return absl::OkStatus();
    return absl::InvalidArgumentError(fmt::format("an https:// {} URL needs --{} and --{}, or --{}",
                                                  names.port, names.certificate, names.key, names.automatic));
  }
  // While a cluster moves to TLS, a member that listens in plaintext dials others with its certificate and
  // CA.
  std::vector<std::string_view> unenforced = {names.require, names.allowed_cn, names.allowed_host};
  if (&names == &kClientFlags)
    unenforced.insert(unenforced.end(), {names.certificate, names.automatic, names.ca});
  const auto flag = std::ranges::find_if(unenforced, given);
  if (flag == unenforced.end()) return absl::OkStatus();
  return absl::InvalidArgumentError(
      fmt::format("--{} would protect nothing: --listen-{}-urls has no https:// URL", *flag, names.port));
}

absl::StatusOr<std::optional<tls::Policy>> PolicyOf(const FlagValues& flags, const PortFlags& names,
                                                    bool listens, const std::string& data_directory) {
  CAIRN_RETURN_IF_ERROR(CheckCombination(flags, names, listens));
  tls::Policy policy;
  policy.certificate_file = flags.Text(names.certificate, "");
  policy.key_file = flags.Text(names.key, "");
  policy.outbound_certificate_file = flags.Text(names.outbound_certificate, "");
  policy.outbound_key_file = flags.Text(names.outbound_key, "");
  policy.ca_file = flags.Text(names.ca, "");
  policy.client_cert_auth = flags.Switch(names.require);
  policy.crl_file = flags.Text(names.crl, "");
  CAIRN_ASSIGN_OR_RETURN(policy.allowed_common_names, NameList(flags, names.allowed_cn));
  CAIRN_ASSIGN_OR_RETURN(policy.allowed_hosts, NameList(flags, names.allowed_host));
  // As in etcd, an explicit certificate overrides automatic TLS.
  policy.self_signed = flags.Switch(names.automatic) && policy.certificate_file.empty();
  if (policy.self_signed) {
    policy.certificate_file = fmt::format("{}/fixtures/{}.crt", data_directory, names.port);
    policy.key_file = fmt::format("{}/fixtures/{}.key", data_directory, names.port);
  }
  if (policy.certificate_file.empty() && policy.outbound_certificate_file.empty() && policy.ca_file.empty())
    return std::nullopt;
  CAIRN_RETURN_IF_ERROR(ApplyProtocolFlags(flags, policy));
  return policy;
}

bool HasHttps(const std::vector<Url>& urls) { return std::ranges::any_of(urls, &Url::tls); }

// TLS on the metrics or HTTP URLs alone would leave gRPC unauthenticated.
absl::Status CheckGrpcIsProtected(const FlagValues& flags, const Settings& settings) {
  for (const std::string_view flag : {kClientFlags.require, kClientFlags.allowed_host}) {
    if (!IsGiven(flags, kClientFlags, flag) || HasHttps(settings.listen_client_urls)) continue;
    return absl::InvalidArgumentError(
        fmt::format("--{} would not protect the data: --listen-client-urls has no https:// URL", flag));
  }
  return absl::OkStatus();
}

}  // namespace

absl::Status ApplyTlsFlags(const FlagValues& flags, Settings& settings) {
  const bool clients = HasHttps(settings.listen_client_urls) || HasHttps(settings.listen_client_http_urls) ||
                       HasHttps(settings.listen_metrics_urls);
  CAIRN_ASSIGN_OR_RETURN(settings.client_tls,
                         PolicyOf(flags, kClientFlags, clients, settings.data_directory));
  CAIRN_ASSIGN_OR_RETURN(settings.peer_tls, PolicyOf(flags, kPeerFlags, HasHttps(settings.listen_peer_urls),
                                                     settings.data_directory));
  CAIRN_RETURN_IF_ERROR(CheckGrpcIsProtected(flags, settings));
  if (!settings.client_tls && !settings.peer_tls) {
    // Only a warning, because etcd starts with these flags.
    for (const std::string_view flag : {"cipher-suites", "tls-min-version", "tls-max-version"}) {
      if (flags.Has(flag))
        settings.warnings.push_back(fmt::format("--{} has no effect without an https:// listener", flag));
    }
  }
  if (settings.peer_tls) {
    if (settings.peer_tls->self_signed && !settings.peer_tls->ca_file.empty()) {
      return absl::InvalidArgumentError(
          "--peer-trusted-ca-file cannot verify the self-signed certificates of --peer-auto-tls");
    }
    settings.peer_tls->check_client_address = !flags.Switch("peer-skip-client-san-verification");
  }
  if (!flags.Switch("auto-tls") && !flags.Switch("peer-auto-tls")) return absl::OkStatus();
  const std::int64_t years = ParseNumber(flags.Text("self-signed-cert-validity", "1")).value_or(0);
  if (years < 1 || years > 100)
    return absl::InvalidArgumentError("--self-signed-cert-validity is a number of years from 1 to 100");
  settings.self_signed_days = 365 * static_cast<int>(years);
  return absl::OkStatus();
}

void FindOpenAccess(const FlagValues& flags, Settings& settings) {
  if (!settings.root_password_file.empty() || flags.has_password_variable() ||
      flags.allows_open_store() == true)
    return;
  const std::optional<tls::Policy>& tls = settings.client_tls;
  const bool verifies = tls && (tls->client_cert_auth || !tls->ca_file.empty());
  settings.forbids_open_store = flags.allows_open_store() == false && !verifies;
  if (!settings.follow || settings.follow->cert_file.empty()) return;
  for (const auto* urls : {&settings.listen_client_http_urls, &settings.listen_client_urls}) {
    for (const Url& url : *urls) {
      if (url.path.empty() && !(url.tls && verifies)) settings.open_follower_url = url.text;
    }
  }
}

absl::Status CheckOpenStoreAllowed(const Settings& settings) {
  if (!settings.forbids_open_store) return absl::OkStatus();
  return absl::InvalidArgumentError(
      "ALLOW_NONE_AUTHENTICATION forbids a store without a password; set ETCD_ROOT_PASSWORD, or unset it");
}

}  // namespace cairn::kv
