#include <absl/status/statusor.h>
#include <fmt/format.h>

#include <filesystem>
#include <optional>
#include <string>
#include <vector>

#include "cmd/cairnctl/commands/migrate/readiness.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/assembly/preflight/preflight.h"
#include "kv/config/environment.h"
#include "kv/config/make_settings.h"
#include "kv/config/pod_manifest.h"
#include "kv/config/program_name.h"
#include "kv/config/settings.h"
#include "kv/membership/join_credentials.h"
#include "raft/base/files.h"

namespace cairn::ctl {
namespace {

std::vector<std::string*> InputPathsOf(kv::Settings& settings) {
  std::vector<std::string*> paths = {&settings.data_directory, &settings.etcd_directory,
                                     &settings.log_directory, &settings.join_secret_file,
                                     &settings.archive_key_file};
  for (std::optional<kv::tls::Policy>* const port : {&settings.client_tls, &settings.peer_tls}) {
    if (!port->has_value()) continue;
    kv::tls::Policy& tls = **port;
    paths.insert(paths.end(), {&tls.certificate_file, &tls.key_file, &tls.outbound_certificate_file,
                               &tls.outbound_key_file, &tls.ca_file, &tls.crl_file});
  }
  if (auto& jwt = settings.auth.jwt)
    paths.insert(paths.end(), {&jwt->private_key_file, &jwt->public_key_file});
  return paths;
}

// Translates the paths in a pod's settings to those of its host. Omits the outputs and listeners that exist
// only inside the pod. NotFound if a directory or an input is on no hostPath volume.
absl::StatusOr<kv::Settings> SettingsOnHost(const kv::EtcdPod& pod, kv::Settings settings) {
  for (std::string* const path : InputPathsOf(settings)) {
    if (path->empty()) continue;
    const std::optional<std::string> on_host = pod.HostPath(*path);
    if (!on_host) return absl::NotFoundError(*path + " is on no hostPath volume");
    *path = *on_host;
  }
  for (std::vector<std::string>* const outputs : {&settings.log.outputs, &settings.auth.audit_outputs}) {
    for (std::string& output : *outputs)
      output = output.starts_with('/') ? pod.HostPath(output).value_or("stderr") : "stderr";
  }
  for (std::vector<kv::Url>* const urls : {&settings.listen_client_urls, &settings.listen_client_http_urls,
                                           &settings.listen_metrics_urls, &settings.listen_peer_urls})
    std::erase_if(*urls, [&](const kv::Url& url) { return !pod.host_network || !url.path.empty(); });
  return settings;
}

void AddSettingsNotes(const std::vector<std::string>& notes, Readiness& report) {
  for (const std::string& note : notes) {
    report.findings.push_back({.check = "settings",
                               .severity = MigrationFinding::Severity::kNote,
                               .way = "swap",
                               .cause = note,
                               .advice = ""});
  }
}

void AddUnreadSettings(std::string_view cause, Readiness& report) {
  report.findings.push_back({.check = "settings",
                             .way = "swap",
                             .cause = fmt::format("etcd's settings were not checked: {}", cause),
                             .advice = "Give etcd's flags after --, set its ETCD_* variables, or name its "
                                       "configuration file or static pod with --config-file.",
                             .skipped = true});
}

void AddUncheckedHost(std::string_view cause, Readiness& report) {
  AddSettingsNotes({fmt::format("files, addresses and free space were not checked, since {}", cause)},
                   report);
  report.findings.back().skipped = true;
}

void AddStartFailure(const absl::Status& status, Readiness& report) {
  if (status.ok()) return;
  report.findings.push_back({.check = "settings",
                             .severity = MigrationFinding::Severity::kCritical,
                             .way = "swap",
                             .cause = fmt::format("cairnd would not start: {}", MessageOf(status)),
                             .advice = "Change that, and check again: only the first error is shown."});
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

bool SeesEtcdDirectory(const kv::Settings& settings) {
  std::error_code error;
  return std::filesystem::exists(settings.etcd_directory + "/member", error);
}

void CheckEtcdHost(const absl::StatusOr<kv::Settings>& settings, Readiness& report) {
  if (!settings.ok()) return AddUncheckedHost(MessageOf(settings.status()), report);
  if (!SeesEtcdDirectory(*settings)) {
    return AddUncheckedHost(
        settings->etcd_directory +
            " is not readable as etcd's data directory: run this on etcd's host, as its user",
        report);
  }
  CheckSwapSpace(settings->etcd_directory, report);
  absl::Status status = kv::assembly::CheckBeforeSwap(*settings, kv::assembly::PortUse::kHeldByEtcd);
  if (settings->self_managed) status.Update(kv::JoinCredentials(*settings).CheckUsable(report.auth_enabled));
  AddStartFailure(status, report);
}

// `pod` is null unless the flags are from its manifest.
CheckedSettings CheckEtcdFlags(absl::StatusOr<kv::FlagValues> flags, const kv::EtcdPod* pod,
                               Readiness& report) {
  AddStartFailure(flags.status(), report);
  if (!flags.ok()) return {};
  AddSettingsNotes(flags->warnings(), report);
  AddSettingsNotes(flags->notices(), report);
  const bool none_given = flags->empty();
  kv::UseEtcdDefaults(*flags);
  const absl::StatusOr<kv::Settings> settings =
      kv::MakeSettings(*flags, [](const std::string&) { return true; });
  AddStartFailure(settings.status(), report);
  if (!settings.ok()) return {};
  AddSettingsNotes(settings->warnings, report);
  if (settings->serves_v2)
    AddSettingsNotes({"with --enable-v2, cairnd does not start if etcd's files show v2 keys, even deleted "
                      "ones; remove the flag"},
                     report);
  // An etcd that really has no settings has its default directory here.
  if (none_given && (pod != nullptr || !SeesEtcdDirectory(*settings))) {
    AddUnreadSettings("none were found", report);
    return {.auth = settings->auth};
  }
  const absl::StatusOr<kv::Settings> on_host = pod != nullptr ? SettingsOnHost(*pod, *settings) : settings;
  CheckEtcdHost(on_host, report);
  return {.auth = settings->auth, .peer_tls = on_host.ok() ? on_host->peer_tls : std::nullopt};
}

std::span<const std::string> WithoutEtcdProgram(std::span<const std::string> arguments) {
  const bool has_program = !arguments.empty() && !arguments.front().starts_with('-') &&
                           std::filesystem::path(arguments.front()).filename() == "etcd";
  return arguments.subspan(has_program ? 1 : 0);
}

CheckedSettings CheckEtcdPod(std::string_view manifest, Readiness& report) {
  const absl::StatusOr<kv::EtcdPod> pod = kv::ParsePodManifest(manifest);
  if (!pod.ok()) {
    AddUnreadSettings(MessageOf(Annotate(pod.status(), "the pod's manifest")), report);
    return {};
  }
  const auto read = [&pod](const std::string& path) -> absl::StatusOr<std::string> {
    const std::optional<std::string> on_host = pod->HostPath(path);
    if (!on_host) return absl::NotFoundError("it is on no hostPath volume");
    return kv::ReadConfigText(*on_host);
  };
  absl::StatusOr<kv::FlagValues> flags =
      kv::ParseFlags(WithoutEtcdProgram(pod->arguments), pod->environment, read);
  if (!absl::IsNotFound(flags.status())) return CheckEtcdFlags(std::move(flags), &*pod, report);
  AddUnreadSettings(MessageOf(flags.status()), report);
  return {};
}

}  // namespace

CheckedSettings CheckEtcdSettings(std::span<const std::string> arguments, Readiness& report) {
  absl::StatusOr<std::string> file;  // Kept, since a pipe can be read only once.
  const auto read = [&file](const std::string& path) { return file = kv::ReadConfigText(path); };
  absl::StatusOr<kv::FlagValues> flags =
      kv::ParseFlags(WithoutEtcdProgram(arguments), kv::ReadEnvironment(), read);
  if (!file.ok() || !kv::IsPodManifest(*file)) return CheckEtcdFlags(std::move(flags), nullptr, report);
  AddSettingsNotes({"all settings come from the pod's manifest; other flags and variables are ignored"},
                   report);
  return CheckEtcdPod(*file, report);
}

}  // namespace cairn::ctl
