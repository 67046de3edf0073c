#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <utility>

#include "cmd/cairnctl/cli/command.h"
#include "kv/tls/issue.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kCertInitUsage = {
    .path = "cert init",
    .arguments = "",
    .summary = "Writes a CA, and certificates for members and a client",
    .details =
        "Writes ca.crt, client.crt and HOST.crt for each host, each with a .key file of mode 0600. A host's\n"
        "certificate serves its client and peer ports, and is valid for localhost too. Nothing is\n"
        "overwritten: a CA that is in the directory signs what is missing. Members do not need ca.key.",
    .examples =
        "cairnctl cert init --hosts 10.0.0.1,10.0.0.2,10.0.0.3\n"
        "cairnctl cert init --hosts n4.example.com --days 90   one more member, signed by the same CA",
};

class CertInitCommand final : public Command {
 public:
  const Usage& usage() const override { return kCertInitUsage; }
  void AddFlags(FlagSet& flags) override {
    flags.Add("hosts", &hosts_, "host names or IP addresses of the members, separated by commas")
        .Add("dir", &directory_, "the directory to write to")
        .Add("days", &days_, "how many days member and client certificates are valid");
  }

  int Run(Session& session, const FlagSet::Parsed& parsed) override {
    if (hosts_.empty() || !parsed.arguments.empty()) {
      return session.Fail(
          BadArguments("cert init needs --hosts, separated by commas, and takes no arguments"));
    }
    if (!std::in_range<int>(days_)) return session.Fail(BadArguments("--days is out of range"));
    const std::vector<std::string> hosts = absl::StrSplit(hosts_, ',');
    const absl::StatusOr<std::vector<std::string>> written =
        tls::WriteClusterCertificates(directory_, hosts, static_cast<int>(days_));
    if (absl::IsInvalidArgument(written.status())) {
      return session.Fail(BadArguments(std::string(MessageOf(written.status()))));
    }
    if (!written.ok()) return session.Fail(written.status());
    if (written->empty()) return session.Out(fmt::format("{} has all certificates already\n", directory_));
    std::string text;
    for (const std::string& path : *written) text += fmt::format("Wrote {}\n", path);
    return session.Out(text);
  }

 private:
  std::string hosts_;
  std::string directory_ = "certs";
  std::int64_t days_ = 365;
};

}  // namespace

std::unique_ptr<Command> NewCertInitCommand() { return std::make_unique<CertInitCommand>(); }

}  // namespace cairn::ctl
