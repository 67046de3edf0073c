#include "kv/node/auth_variables.h"

#include <absl/strings/ascii.h>
#include <fmt/format.h>

#include "kv/auth/password.h"
#include "kv/config/environment.h"
#include "kv/config/settings_text.h"
#include "kv/membership/join_credentials.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

// As in Bitnami's image, the file that NAME_FILE names takes precedence. Nullopt if the value is empty.
std::optional<bool> SwitchVariable(const std::string& name) {
  std::string text = Getenv(name).value_or("");
  if (const auto file = Getenv(name + "_FILE")) text = ReadSettingsFile(*file).value_or(text);
  text = absl::AsciiStrToLower(std::string(TrimQuotes(text)));
  if (text.empty()) return std::nullopt;
  return text == "yes" || text == "true" || text == "1";
}

bool RequiresCertificates(const std::optional<tls::Policy>& policy) {
  return policy && (policy->client_cert_auth || !policy->ca_file.empty());
}

absl::Status CheckCertificateVariables(const Settings& settings) {
  const auto reject = [](std::string_view variable, std::string_view flag) {
    return absl::FailedPreconditionError(
        fmt::format("{} asks for certificates, but is no setting of cairn; set up TLS with --{}, or unset it",
                    variable, flag));
  };
  if (!RequiresCertificates(settings.client_tls)) {
    for (const char* name : {"ETCD_CFG_CLIENT_CERT_AUTH", "ETCD_CFG_CLIENT_CLIENT_CERT_AUTH"}) {
      if (SwitchVariable(name) == true) return reject(name, "client-cert-auth");
    }
    if (Getenv("ETCD_CLIENT_CERT_AUTH_FILE") && SwitchVariable("ETCD_CLIENT_CERT_AUTH") == true)
      return reject("ETCD_CLIENT_CERT_AUTH_FILE", "client-cert-auth");
  }
  if (!RequiresCertificates(settings.peer_tls) && SwitchVariable("ETCD_CFG_PEER_CLIENT_CERT_AUTH") == true)
    return reject("ETCD_CFG_PEER_CLIENT_CERT_AUTH", "peer-client-cert-auth");
  return absl::OkStatus();
}

}  // namespace

absl::StatusOr<std::optional<std::string>> RootPasswordFromVariables(const Settings& settings) {
  const std::string file = Getenv("ETCD_ROOT_PASSWORD_FILE").value_or("");
  const std::string text = Getenv("ETCD_ROOT_PASSWORD").value_or("");
  if (!settings.root_password_file.empty() || (file.empty() && text.empty())) return std::nullopt;
  const absl::StatusOr<std::string> password =
      file.empty() ? auth::ParseRootPassword(text) : auth::ReadRootPassword(file);
  absl::Status usable = password.status();
  if (settings.self_managed) usable.Update(JoinCredentials(settings).CheckUsable(/*auth_enabled=*/true));
  CAIRN_RETURN_IF_ERROR(Annotate(usable, file.empty() ? "ETCD_ROOT_PASSWORD" : "ETCD_ROOT_PASSWORD_FILE"));
  return *password;
}

absl::Status CheckAuthVariables(const Settings& settings) {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<std::string> password, RootPasswordFromVariables(settings));
  if (SwitchVariable("ALLOW_NONE_AUTHENTICATION") == false && !password &&
      settings.root_password_file.empty() && !RequiresCertificates(settings.client_tls)) {
    return absl::FailedPreconditionError(
        "ALLOW_NONE_AUTHENTICATION forbids a store without a password; set ETCD_ROOT_PASSWORD, or unset it");
  }
  return CheckCertificateVariables(settings);
}

}  // namespace cairn::kv::node
