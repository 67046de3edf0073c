#include <absl/strings/str_split.h>
#include <gmock/gmock.h>

#include "kv/config/make_settings.h"

namespace cairn::kv {
namespace {

absl::StatusOr<Settings> SettingsOfLine(const std::string& line) {
  const std::vector<std::string> arguments = absl::StrSplit(line, ' ', absl::SkipEmpty());
  return MakeSettings(ParseFlags(arguments, {}).value());
}

TEST(TlsSettings, AFlagThatCannotBeEnforcedIsRejected) {
  const std::string client = "--listen-client-urls=https://h:1 --cert-file=c --key-file=k ";
  const std::string peer = "--listen-peer-urls=https://h:2 --peer-cert-file=c --peer-key-file=k ";
  const std::vector<std::pair<std::string, std::string>> cases = {
      {"--listen-client-urls=https://h:1", "needs --cert-file"},
      {"--listen-metrics-urls=https://h:1", "needs --cert-file"},
      {"--listen-client-http-urls=https://h:1", "needs --cert-file"},
      {"--listen-peer-urls=https://h:1", "needs --peer-cert-file"},
      {"--cert-file=c", "needs --key-file"},
      {"--cert-file=c --key-file=k", "would protect nothing"},
      {"--trusted-ca-file=a", "would protect nothing"},
      {"--auto-tls", "would protect nothing"},
      {"--peer-client-cert-auth --peer-trusted-ca-file=a", "would protect nothing"},
      {"--listen-client-urls=https://h:1 --auto-tls --client-cert-auth", "needs --trusted-ca-file"},
      {client + "--client-cert-auth", "needs --trusted-ca-file"},
      {peer + "--peer-client-cert-auth --peer-crl-file=r", "needs --peer-trusted-ca-file"},
      {client + "--client-crl-file=r", "needs --trusted-ca-file"},
      {client + "--client-cert-allowed-hostname=h", "needs --trusted-ca-file"},
      {client + "--tls-min-version=TLS1.1", "either TLS1.2 or TLS1.3"},
      {client + "--tls-min-version=TLS1.3 --tls-max-version=TLS1.2", "is above"},
      {client + "--tls-min-version=TLS1.3 --cipher-suites=x", "applies to TLS 1.2"},
      {peer + "--peer-cert-allowed-cn=n", "needs --peer-trusted-ca-file"},
      {peer + "--peer-trusted-ca-file=a --peer-cert-allowed-cn=,", "lists no name"},
      {peer + "--peer-trusted-ca-file=a --peer-cert-allowed-cn=n --peer-cert-allowed-hostname=h", "either"},
      {"--listen-metrics-urls=https://h:1 --auto-tls --trusted-ca-file=a --client-cert-auth",
       "would not protect the data"},
      {"--peer-auto-tls --peer-trusted-ca-file=a", "self-signed"}};
  for (const auto& [line, error] : cases) {
    EXPECT_THAT(SettingsOfLine(line).status().ToString(), testing::HasSubstr(error)) << line;
  }
}

TEST(TlsSettings, CertificatesOfAllowedNamesCanBeRequiredWithoutACaFile) {
  const Settings settings = SettingsOfLine(
                                "--listen-peer-urls=https://h:2 --peer-cert-file=c --peer-key-file=k "
                                "--peer-client-cert-auth --peer-cert-allowed-cn=n")
                                .value();
  EXPECT_TRUE(settings.peer_tls->client_cert_auth);
}

TEST(TlsSettings, APlaintextMemberStillTakesTheFlagsThatItTookBefore) {
  const Settings settings = SettingsOfLine(
                                "--client-cert-auth=false --cert-file= --cipher-suites=x --tls-min-version=x "
                                "--self-signed-cert-validity=x")
                                .value();
  EXPECT_FALSE(settings.client_tls);
  EXPECT_FALSE(settings.peer_tls);
  EXPECT_EQ(settings.warnings.size(), 2U);
}

}  // namespace
}  // namespace cairn::kv
