#include <fmt/format.h>
#include <fmt/ranges.h>

#include <filesystem>
#include <map>

#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/commands/diagnose/collect_reports.h"
#include "cmd/cairnctl/output/doctor_report.h"
#include "kv/model/text.h"
#include "kv/telemetry/diagnosis/rules.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kDoctorUsage = {
    .path = "doctor",
    .arguments = "",
    .summary = "Finds problems in the cluster and says what to do",
    .details =
        "Checks quorum, peer links, lost data, disks, lag, elections, alarms, backups, certificates, "
        "versions,\n"
        "load, watchers and TLS on all members. One endpoint is enough. Changes nothing, and ends within 10 "
        "s\n"
        "whatever the timeout flags.\n"
        "Exit code 0: no problem. 7: at least one. 1: the cluster could not be examined.",
    .examples =
        "cairnctl doctor\n"
        "cairnctl doctor -w json",
};

// The flags that identify the cluster and the user, by name. Excludes the password.
std::map<std::string, std::string> ConnectionSettings(const FlagSet& flags) {
  std::map<std::string, std::string> settings;
  for (const FlagSet::Flag& flag : flags.flags()) {
    for (const char* name :
         {"endpoints", "cacert", "cert", "key", "user", "insecure-transport", "insecure-skip-tls-verify"}) {
      if (flag.name != name) continue;
      const auto* const text = std::get_if<std::string*>(&flag.target);
      settings[name] = text != nullptr ? **text : fmt::to_string(*std::get<bool*>(flag.target));
    }
  }
  settings["user"] = settings["user"].substr(0, settings["user"].find(':'));
  return settings;
}

// `doctor` has no flags of its own, but notes what the environment gave the global ones.
struct DoctorFlags {
  std::map<std::string, std::string> from_environment;  // Captured before the command line is parsed.

  void AddTo(FlagSet& flags) { from_environment = ConnectionSettings(flags); }
};

// Suggested commands need these flags, or they would fail or act on another cluster.
kv::diagnosis::ConnectionFlags CommandLineFlags(const CommandContext& context, const DoctorFlags& flags) {
  kv::diagnosis::ConnectionFlags given;
  std::vector<std::string> others;
  for (const auto& [name, value] : ConnectionSettings(context.flags())) {
    if (value == flags.from_environment.at(name)) continue;
    (name == "endpoints" ? given.endpoints : others.emplace_back()) =
        fmt::format("--{}={}", name, kv::ShellWord(value));
  }
  given.others = fmt::to_string(fmt::join(others, " "));
  const std::filesystem::path ca_file = context.options().tls.options.ca_file;
  std::error_code error;
  const std::filesystem::path directory = std::filesystem::absolute(ca_file, error).parent_path();
  if (!ca_file.empty() && std::filesystem::exists(directory / "ca.key", error))
    given.signing_directory = directory.string();
  return given;
}

absl::Status RunDoctor(CommandContext& context, const Arguments& arguments, const DoctorFlags& flags) {
  if (!arguments.empty()) return BadArguments("doctor takes no arguments; name members with --endpoints");
  const std::string& format = context.options().format;
  if (format != "simple" && format != "json")
    return BadFeature("doctor supports the output formats simple and json");
  CAIRN_RETURN_IF_ERROR(context.PrepareClient());
  CAIRN_ASSIGN_OR_RETURN(const v1::DiagnoseResponse cluster,
                         CollectReports(context, CommandLineFlags(context, flags)));
  CAIRN_RETURN_IF_ERROR(context.Write(format == "json" ? DoctorJson(cluster) : DoctorText(cluster)));
  return kv::diagnosis::IsHealthy(cluster) ? absl::OkStatus() : ExitWith(kProblemsFound);
}

}  // namespace

constexpr CliCommand kDoctorCommand = {kDoctorUsage, WithFlags<DoctorFlags, RunDoctor>};

}  // namespace cairn::ctl
