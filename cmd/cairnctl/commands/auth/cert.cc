#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "kv/tls/certificate_directory.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// The flags that the cert commands share.
struct CertFlags {
  std::string directory = "certs";
  std::int64_t days = 365;

  void AddTo(FlagSet& flags) {
    flags.Add("dir", &directory, "the directory of the CA and the certificates")
        .Add("days", &days, "how many days member and client certificates are valid");
  }

  [[nodiscard]] absl::StatusOr<int> Days() const {
    if (!std::in_range<int>(days)) return BadArguments("--days is out of range");
    return static_cast<int>(days);
  }
};

// Standard output lists only the files, so `note` goes to standard error.
absl::Status PrintCertificates(CommandContext& context, const std::string& directory,
                               const kv::tls::WrittenPaths& written, std::string_view note,
                               std::string_view if_none = "has all certificates already") {
  if (absl::IsInvalidArgument(written.status()))
    return BadArguments(std::string(MessageOf(written.status())));
  CAIRN_RETURN_IF_ERROR(written.status());
  if (written->empty()) return context.Write(fmt::format("{} {}\n", directory, if_none));
  std::string text;
  for (const std::string& path : *written) text += fmt::format("Wrote {}\n", path);
  absl::Status shown = context.Out(text);
  context.Err(note);
  return shown;
}

constexpr Usage kCertInitUsage = {
    .path = "cert init",
    .arguments = "",
    .summary = "Writes a CA, and certificates for members and the user root",
    .details =
        "Writes ca.crt, root.crt and HOST.crt for each host, each with a .key file of mode 0600. root.crt\n"
        "identifies the user root, who may do everything; give applications certificates from `cert issue`.\n"
        "A host's certificate serves its client and peer ports, and is valid for localhost too.\n"
        "Nothing is overwritten: a CA that is in the directory signs what is missing.\n"
        "ca.crl is the empty list for `cert revoke`. Members need neither ca.key nor ca.issued.",
    .examples =
        "cairnctl cert init --hosts n1.example,n2.example,n3.example\n"
        "cairnctl cert init --hosts n4.example --days 90   one more member, signed by the same CA",
};

struct CertInitFlags {
  std::string hosts;
  CertFlags cert;

  void AddTo(FlagSet& flags) {
    flags.Add("hosts", &hosts, "host names or IP addresses of the members, separated by commas");
    cert.AddTo(flags);
  }
};

std::string NoteOnRoot(const std::vector<std::string>& written) {
  for (const std::string& path : written) {
    if (!path.ends_with("/root.crt")) continue;
    return "root.crt identifies the user root, who may do everything.\n"
           "For an application, make a limited certificate with `cairnctl cert issue NAME`.\n";
  }
  return "";
}

absl::Status RunCertInit(CommandContext& context, const Arguments& arguments, const CertInitFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const int days, flags.cert.Days());
  if (flags.hosts.empty() || !arguments.empty())
    return BadArguments("cert init needs --hosts, separated by commas, and takes no arguments");
  const kv::tls::WrittenPaths written =
      kv::tls::WriteClusterCertificates(flags.cert.directory, absl::StrSplit(flags.hosts, ','), days);
  return PrintCertificates(context, flags.cert.directory, written, written.ok() ? NoteOnRoot(*written) : "");
}

constexpr Usage kCertIssueUsage = {
    .path = "cert issue",
    .arguments = "<name>",
    .summary = "Writes a client certificate for one user",
    .details =
        "Writes NAME.crt and NAME.key, signed by the CA in the directory, and overwrites nothing. With\n"
        "authentication enabled, the certificate has the permissions of the user NAME, and none until that\n"
        "user exists. Without authentication, every accepted certificate has full access.",
    .examples =
        "cairnctl cert issue web\n"
        "cairnctl user add web --no-password && cairnctl user grant-role web app",
};

struct CertIssueFlags {
  std::string hosts;
  CertFlags cert;

  void AddTo(FlagSet& flags) {
    flags.Add("hosts", &hosts, "names or addresses for --client-cert-allowed-hostname, separated by commas");
    cert.AddTo(flags);
  }
};

std::string NoteOnUser(const std::string& user) {
  if (user == "root") return "It identifies the user root, who may do everything.\n";
  return fmt::format(
      "It identifies the user {}. Its access is limited only while authentication is enabled.\n", user);
}

absl::Status RunCertIssue(CommandContext& context, const Arguments& arguments, const CertIssueFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const int days, flags.cert.Days());
  if (arguments.size() != 1) return BadArguments("cert issue needs one argument, the name of a user");
  std::vector<std::string> hosts;
  if (!flags.hosts.empty()) hosts = absl::StrSplit(flags.hosts, ',');
  return PrintCertificates(context, flags.cert.directory,
                           kv::tls::WriteUserCertificate(flags.cert.directory, arguments[0], hosts, days),
                           NoteOnUser(arguments[0]));
}

constexpr Usage kCertRenewUsage = {
    .path = "cert renew",
    .arguments = "[name...]",
    .summary = "Extends the validity of certificates",
    .details =
        "Replaces NAME.crt, expired or not, with a certificate for the same key, names and usages. Without "
        "a\n"
        "name it renews all that the CA in the directory has issued. The name ca renews the CA itself, for "
        "at\n"
        "least ten years; what it has issued stays valid. A certificate that ca.crl lists is not renewed.\n"
        "The others keep their serial numbers, so one that another list revokes stays revoked.",
    .examples =
        "cairnctl cert renew\n"
        "cairnctl cert renew web n1.example --days 90",
};

absl::Status RunCertRenew(CommandContext& context, const Arguments& arguments, const CertFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const int days, flags.Days());
  return PrintCertificates(
      context, flags.directory, kv::tls::RenewCertificates(flags.directory, arguments, days),
      "Copy these over the old files; the keys are unchanged. Members load them without a restart.\n",
      "has no certificate that its CA issued");
}

constexpr Usage kCertRevokeUsage = {
    .path = "cert revoke",
    .arguments = "<name>...",
    .summary = "Adds certificates to the CA's revocation list",
    .details =
        "Adds every certificate that has had the name to ca.crl in the directory, also those whose files "
        "were\n"
        "deleted: ca.issued keeps their serial numbers. A member rejects them, and closes their "
        "connections,\n"
        "once the list is at its --client-crl-file and --peer-crl-file. The list is in DER form.\n"
        "For a new pair with the same name, remove NAME.crt and NAME.key, and issue it again.",
    .examples =
        "cairnctl cert revoke web\n"
        "cairnctl cert revoke web --keep-current   after the application has got its new pair",
};

struct CertRevokeFlags {
  std::string directory = CertFlags().directory;
  bool keep_current = false;

  void AddTo(FlagSet& flags) {
    flags.Add("dir", &directory, "the directory of the CA and the certificates")
        .Add("keep-current", &keep_current, "revoke only the certificates that NAME.crt has replaced");
  }
};

absl::Status RunCertRevoke(CommandContext& context, const Arguments& arguments,
                           const CertRevokeFlags& flags) {
  using enum kv::tls::RevocationScope;
  if (arguments.empty()) return BadArguments("cert revoke needs the name of a certificate");
  const absl::StatusOr<kv::tls::Revoked> revoked =
      kv::tls::RevokeCertificates(flags.directory, arguments, flags.keep_current ? kReplaced : kAll);
  if (!revoked.ok()) return PrintCertificates(context, flags.directory, revoked.status(), "");
  return PrintCertificates(context, flags.directory, std::vector{revoked->list_path},
                           fmt::format("It lists {} certificate{} of {}.\n"
                                       "Copy it to --client-crl-file and --peer-crl-file of every member; "
                                       "until then nothing is revoked.\n",
                                       revoked->certificates, revoked->certificates == 1 ? "" : "s",
                                       arguments.size() == 1 ? "this name" : "these names"));
}

}  // namespace

constexpr CliCommand kCertRevokeCommand = {kCertRevokeUsage, WithFlags<CertRevokeFlags, RunCertRevoke>};
constexpr CliCommand kCertInitCommand = {kCertInitUsage, WithFlags<CertInitFlags, RunCertInit>};
constexpr CliCommand kCertIssueCommand = {kCertIssueUsage, WithFlags<CertIssueFlags, RunCertIssue>};
constexpr CliCommand kCertRenewCommand = {kCertRenewUsage, WithFlags<CertFlags, RunCertRenew>};

}  // namespace cairn::ctl
