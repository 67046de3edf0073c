#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/output/doctor_report.h"
#include "cmd/cairnctl/support/collect_reports.h"
#include "kv/diagnosis/rules.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDoctorUsage = {
    .path = "doctor",
    .arguments = "",
    .summary = "Finds problems in the cluster and says what to do",
    .details =
        "Checks quorum, peer links, disks, lag, elections, alarms, certificates, versions, watchers and TLS\n"
        "on all members. One endpoint is enough. Changes nothing, and ends within 10 s whatever the timeout "
        "flags.\n"
        "Exit code 0: no problem. 7: at least one. 1: the cluster could not be examined.",
    .examples =
        "cairnctl doctor\n"
        "cairnctl doctor -w json",
};

class DoctorCommand final : public Command {
 public:
  const Usage& usage() const override { return kDoctorUsage; }
  void AddFlags(FlagSet&) override {}

  int Run(Session& session, const FlagSet::Parsed& parsed) override {
    if (!parsed.arguments.empty())
      return session.Fail(BadArguments("doctor takes no arguments; name members with --endpoints"));
    const std::string& format = session.options().format;
    if (format != "simple" && format != "json")
      return session.Fail(BadFeature("doctor supports the output formats simple and json"));
    if (absl::Status status = session.PrepareClient(); !status.ok()) return session.Fail(status);
    const absl::StatusOr<v1::DiagnoseResponse> cluster = CollectReports(session);
    if (!cluster.ok()) return session.Fail(cluster.status());
    const ExitCode shown = session.Out(format == "json" ? DoctorJson(*cluster) : DoctorText(*cluster));
    return shown != kSuccess || kv::diagnosis::IsHealthy(*cluster) ? shown : kProblemsFound;
  }
};

}  // namespace

std::unique_ptr<Command> NewDoctorCommand() { return std::make_unique<DoctorCommand>(); }

}  // namespace cairn::ctl
