// Certificates, their reload, and listeners without TLS.

#include <absl/time/time.h>
#include <fmt/format.h>

#include <filesystem>
#include <vector>

#include "kv/feature/diagnosis/checks/checks.h"
#include "kv/model/text.h"
#include "raft/base/join_text.h"

namespace cairn::kv::diagnosis {
namespace {

constexpr std::int64_t kDaySeconds = 86'400;
constexpr std::int64_t kExpiryWarningDays = 30;

bool IsBesideAuthority(const cairn::v1::MemberDetails::Certificate& certificate) {
  return !certificate.signing_directory().empty() && certificate.file().ends_with(".crt");
}

void CheckCertificates(const MemberReport& member, const Commands& commands, Findings& out) {
  const std::string name = DisplayName(member);
  const auto report = [&](const cairn::v1::MemberDetails::Certificate& certificate) {
    out.push_back(CertificateExpiry(name, certificate, commands));
    out.back().members = {name};
    // Another cluster's host may have its CA in a directory of the same name.
    if (IsBesideAuthority(certificate)) out.back().command = Commands::OnHostOf(member, out.back().command);
  };
  for (const auto& certificate : member.details().certificates()) {
    const std::int64_t warning = certificate.warning_seconds();
    if (certificate.seconds_left() < (warning > 0 ? warning : kExpiryWarningDays * kDaySeconds))
      report(certificate);
  }
  if (!member.has_details() && HasExpiredCertificate(member)) report(member.presented_certificate());
  if (member.details().failing_tls_reloads().empty()) return;
  out.push_back({.check = "tls-reload",
                 .members = {name},
                 .cause = name + " cannot reload its TLS files",
                 .summary = "Members cannot reload their TLS files",
                 .evidence = fmt::format("The previous {} credentials are still in use.",
                                         JoinText(member.details().failing_tls_reloads(), " and ")),
                 .advice = "Correct the files before its next restart, or wait until a new certificate is "
                           "valid. Its log names the error.",
                 .command = commands.Log(member)});
}

void CheckListeners(const MemberReport& member, Findings& out) {
  std::vector<std::string> listeners;
  for (const std::string& address : member.details().plaintext_client_listeners())
    listeners.push_back("clients on " + address);
  for (const std::string& address : member.details().plaintext_peer_listeners())
    listeners.push_back("peers on " + address);
  if (listeners.empty()) return;
  const std::string name = DisplayName(member);
  out.push_back({.check = "no-tls",
                 .members = {name},
                 .cause = name + " accepts network connections without TLS",
                 .summary = "Members accept network connections without TLS",
                 .evidence = fmt::format("It listens for {}.", JoinText(listeners, ", ")),
                 .advice = "Create certificates and use https:// URLs, or listen on loopback only.",
                 .command = "cairnctl cert init --help"});
}

// Only a note without quotas, because many clusters trust all holders of their certificates.
void CheckPeerAuthority(const MemberReport& member, const Commands& commands, Findings& out) {
  if (!member.details().clients_open_peer_port()) return;
  out.push_back({.check = "shared-ca",
                 .severity = member.details().quotas().empty() ? Severity::kNote : Severity::kWarning,
                 .members = {DisplayName(member)},
                 .cause = "A client's certificate may open the peer port of " + DisplayName(member),
                 .summary = "A client's certificate may open the members' peer ports",
                 .evidence = "Both ports trust one CA, and the peer port lists no names, so a client whose "
                             "certificate resembles a member's can bypass its permissions.",
                 .advice = "Set --peer-cert-allowed-cn on every member, or give the peers their own CA.",
                 .command = commands.Log(member)});
}

}  // namespace

Finding CertificateExpiry(const std::string& holder, const cairn::v1::MemberDetails::Certificate& certificate,
                          const Commands& commands) {
  const bool expired = certificate.seconds_left() <= 0;
  const std::int64_t days = certificate.seconds_left() / kDaySeconds + 1;
  Finding finding{
      .check = "certificate-expiry",
      .severity = expired ? Severity::kCritical : Severity::kWarning,
      .cause = fmt::format("A certificate of {} {}", holder,
                           expired     ? "has expired"
                           : days == 1 ? "expires within a day"
                                       : fmt::format("expires within {} days", days)),
      .summary = expired ? "Certificates have expired"
                         : fmt::format("Certificates expire within {} days", kExpiryWarningDays),
      .evidence = fmt::format(
          "{} {} valid until {}.",
          certificate.url().empty() ? certificate.file() : "The certificate at " + certificate.url(),
          expired ? "was" : "is",
          absl::FormatTime("%Y-%m-%d %H:%M UTC", absl::FromUnixSeconds(certificate.expiry()),
                           absl::UTCTimeZone())),
      .advice =
          "Renew it and overwrite the member's copy; it needs no restart, and its data is intact. With a CA "
          "from `cert init`, renew it where ca.key is.",
      .command = commands.RenewCertificates()};
  const std::filesystem::path file = certificate.file();
  if (IsBesideAuthority(certificate)) {
    finding.advice = "Renew it with the key of the CA, which is beside it. The member needs no restart.";
    if (certificate.authority()) finding.advice += " Give the new file to all members and clients.";
    finding.command =
        fmt::format("cairnctl cert renew --dir {} -- {}", ShellWord(certificate.signing_directory()),
                    ShellWord(file.stem().string()));
  } else if (certificate.authority()) {
    finding.advice =
        "It is a CA file. Renew the CA and give the new file to all members and clients; one from "
        "`cert init` is renewed where ca.key is. Or remove a CA that is no longer "
        "used.";
    finding.command = commands.RenewCertificates("ca");
  }
  return finding;
}

void CheckTls(const Reports& all, const Commands& commands, Findings& out) {
  for (const MemberReport& member : all) {
    CheckCertificates(member, commands, out);
    CheckListeners(member, out);
    CheckPeerAuthority(member, commands, out);
  }
}

}  // namespace cairn::kv::diagnosis
