#include <fmt/format.h>

#include <filesystem>

#include "cmd/cairnctl/commands/migrate_check/checks.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/auth/jwt_signer.h"
#include "kv/config/environment.h"
#include "kv/config/etcd_defaults.h"
#include "kv/config/make_settings.h"
#include "kv/datadir/member_folder.h"
#include "kv/tls/credentials.h"
#include "raft/base/files.h"

namespace cairn::ctl {
namespace {

void AddSettingsNotes(const std::vector<std::string>& notes, Readiness& report) {
  for (const std::string& note : notes) {
    report.findings.push_back({.check = "settings",
                               .severity = MigrationFinding::Severity::kNote,
                               .way = "swap",
                               .cause = note,
                               .advice = ""});
  }
}

absl::Status CheckKeyFiles(const kv::Settings& settings) {
  for (const std::optional<kv::tls::Policy>& policy : {settings.client_tls, settings.peer_tls}) {
    if (!policy || policy->self_signed) continue;
    CAIRN_ASSIGN_OR_RETURN(const kv::tls::FileContents contents, kv::tls::ReadPolicyFiles(*policy));
    CAIRN_RETURN_IF_ERROR(kv::tls::Credentials::Parse(*policy, contents).status());
  }
  return settings.auth.jwt ? kv::auth::JwtSigner::Open(*settings.auth.jwt).status() : absl::OkStatus();
}

void CheckSwapSpace(const std::string& directory, Readiness& report) {
  const std::uint64_t needed = report.estimate.swap_bytes;
  const std::uint64_t free = files::FreeBytes(directory).value_or(needed);
  if (free >= needed) return;
  report.findings.push_back({.check = "space",
                             .way = "swap",
                             .cause = fmt::format("{} has {} free, and may need {}", directory,
                                                  HumanBytes(free), HumanBytes(needed)),
                             .advice = "Free some space, or compact and defragment etcd."});
}

absl::Status TryEtcdSettings(std::span<const std::string> arguments, Readiness& report) {
  CAIRN_ASSIGN_OR_RETURN(kv::FlagValues flags, kv::ParseFlags(arguments, kv::ReadEnvironment()));
  AddSettingsNotes(flags.warnings(), report);
  AddSettingsNotes(flags.notices(), report);
  kv::UseEtcdDefaults(flags);
  CAIRN_ASSIGN_OR_RETURN(const kv::Settings settings,
                         kv::MakeSettings(flags, [](const std::string&) { return true; }));
  AddSettingsNotes(settings.warnings, report);
  if (std::error_code error; !std::filesystem::exists(settings.etcd_directory + "/member", error)) {
    AddSettingsNotes(
        {fmt::format("certificates and free space were not checked, since {} is not readable as etcd's "
                     "data directory: run this on etcd's host, as its user",
                     settings.etcd_directory)},
        report);
    return absl::OkStatus();
  }
  CheckSwapSpace(settings.etcd_directory, report);
  CAIRN_RETURN_IF_ERROR(kv::MemberFolder(settings.etcd_directory).CheckSameVolume());
  return CheckKeyFiles(settings);
}

}  // namespace

void CheckEtcdSettings(std::span<const std::string> arguments, Readiness& report) {
  if (!arguments.empty() && std::filesystem::path(arguments.front()).filename() == "etcd" &&
      !arguments.front().starts_with('-'))
    arguments = arguments.subspan(1);
  const absl::Status status = TryEtcdSettings(arguments, report);
  if (status.ok()) return;
  report.findings.push_back({.check = "settings",
                             .severity = MigrationFinding::Severity::kCritical,
                             .way = "swap",
                             .cause = fmt::format("cairnd would not start: {}", MessageOf(status)),
                             .advice = "Change that, and check again: only the first error is shown."});
}

}  // namespace cairn::ctl
