#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "kv/tls/certificate_directory.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

// The flags and the output that the cert commands share.
class CertCommand : public Command {
 public:
  void AddFlags(FlagSet& flags) override {
    flags.Add("dir", &directory_, "the directory of the CA and the certificates")
        .Add("days", &days_, "how many days member and client certificates are valid");
  }

  int Run(CommandContext& context, const FlagSet::Parsed& parsed) final {
    if (!std::in_range<int>(days_)) return context.Fail(BadArguments("--days is out of range"));
    const kv::tls::WrittenPaths written = Write(parsed.arguments, directory_, static_cast<int>(days_));
    if (absl::IsInvalidArgument(written.status()))
      return context.Fail(BadArguments(std::string(MessageOf(written.status()))));
    if (!written.ok()) return context.Fail(written.status());
    if (written->empty()) return context.Out(fmt::format("{} {}\n", directory_, NoChangeMessage()));
    std::string text;
    for (const std::string& path : *written) text += fmt::format("Wrote {}\n", path);
    const ExitCode code = context.Out(text);
    context.Err(Note(parsed.arguments, *written));
    return code;
  }

 private:
  using Words = std::vector<std::string>;

  virtual kv::tls::WrittenPaths Write(const Words& arguments, const std::string& directory, int days) = 0;
  // A note for standard error; standard output lists only the files.
  [[nodiscard]] virtual std::string Note(const Words& arguments, const Words& written) const = 0;
  [[nodiscard]] virtual const char* NoChangeMessage() const { return "has all certificates already"; }

  std::string directory_ = "certs";
  std::int64_t days_ = 365;
};

constexpr Usage kCertInitUsage = {
    .path = "cert init",
    .arguments = "",
    .summary = "Writes a CA, and certificates for members and the user root",
    .details =
        "Writes ca.crt, root.crt and HOST.crt for each host, each with a .key file of mode 0600. root.crt\n"
        "identifies the user root, who may do everything; so does client.crt. Give applications\n"
        "certificates from `cert issue` instead. A host's certificate serves its client and peer ports, and "
        "is\n"
        "valid for localhost too. Nothing is overwritten: a CA that is in the directory signs what is "
        "missing.\n"
        "Members do not need ca.key.",
    .examples =
        "cairnctl cert init --hosts n1.example,n2.example,n3.example\n"
        "cairnctl cert init --hosts n4.example --days 90   one more member, signed by the same CA",
};

class CertInitCommand final : public CertCommand {
 public:
  const Usage& usage() const override { return kCertInitUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("hosts", &hosts_, "host names or IP addresses of the members, separated by commas");
    CertCommand::AddFlags(flags);
  }

 private:
  kv::tls::WrittenPaths Write(const std::vector<std::string>& arguments, const std::string& directory,
                              int days) override {
    if (hosts_.empty() || !arguments.empty())
      return BadArguments("cert init needs --hosts, separated by commas, and takes no arguments");
    return kv::tls::WriteClusterCertificates(directory, absl::StrSplit(hosts_, ','), days);
  }

  std::string Note(const std::vector<std::string>& /*arguments*/,
                   const std::vector<std::string>& written) const override {
    for (const std::string& path : written) {
      if (!path.ends_with("/root.crt") && !path.ends_with("/client.crt")) continue;
      return "root.crt and client.crt identify the user root, who may do everything.\n"
             "For an application, make a limited certificate with `cairnctl cert issue NAME`.\n";
    }
    return "";
  }

  std::string hosts_;
};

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

class CertIssueCommand final : public CertCommand {
 public:
  const Usage& usage() const override { return kCertIssueUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("hosts", &hosts_, "names or addresses for --client-cert-allowed-hostname, separated by commas");
    CertCommand::AddFlags(flags);
  }

 private:
  kv::tls::WrittenPaths Write(const std::vector<std::string>& arguments, const std::string& directory,
                              int days) override {
    if (arguments.size() != 1) return BadArguments("cert issue needs one argument, the name of a user");
    std::vector<std::string> hosts;
    if (!hosts_.empty()) hosts = absl::StrSplit(hosts_, ',');
    return kv::tls::WriteUserCertificate(directory, arguments[0], hosts, days);
  }

  std::string Note(const std::vector<std::string>& arguments,
                   const std::vector<std::string>& /*written*/) const override {
    if (arguments[0] == "root") return "It identifies the user root, who may do everything.\n";
    return fmt::format(
        "It identifies the user {}. Its access is limited only while authentication is enabled.\n",
        arguments[0]);
  }

  std::string hosts_;
};

constexpr Usage kCertRenewUsage = {
    .path = "cert renew",
    .arguments = "[name...]",
    .summary = "Extends the validity of certificates",
    .details =
        "Replaces NAME.crt, expired or not, with a certificate for the same key, names and usages. Without "
        "a\n"
        "name it renews all that the CA in the directory has issued. The name ca renews the CA itself, for "
        "at\n"
        "least ten years; what it has issued stays valid. A renewed certificate has a new serial number, so\n"
        "remove revoked ones from the directory first.",
    .examples =
        "cairnctl cert renew\n"
        "cairnctl cert renew web n1.example --days 90",
};

class CertRenewCommand final : public CertCommand {
 public:
  const Usage& usage() const override { return kCertRenewUsage; }

 private:
  kv::tls::WrittenPaths Write(const std::vector<std::string>& arguments, const std::string& directory,
                              int days) override {
    return kv::tls::RenewCertificates(directory, arguments, days);
  }

  std::string Note(const std::vector<std::string>& /*arguments*/,
                   const std::vector<std::string>& /*written*/) const override {
    return "Copy these over the old files; the keys are unchanged. Members load them without a restart.\n";
  }

  const char* NoChangeMessage() const override { return "has no certificate that its CA issued"; }
};

}  // namespace

std::unique_ptr<Command> NewCertInitCommand() { return std::make_unique<CertInitCommand>(); }
std::unique_ptr<Command> NewCertIssueCommand() { return std::make_unique<CertIssueCommand>(); }
std::unique_ptr<Command> NewCertRenewCommand() { return std::make_unique<CertRenewCommand>(); }

}  // namespace cairn::ctl
