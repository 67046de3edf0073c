#include "cmd/cairnd/lost_storage.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>
#include <sys/auxv.h>
#include <sys/mman.h>
#include <sys/prctl.h>
#include <systemd/sd-daemon.h>
#include <unistd.h>

#include <atomic>
#include <cerrno>
#include <chrono>
#include <csignal>
#include <cstdint>
#include <filesystem>
#include <map>
#include <thread>
#include <utility>
#include <vector>

#include "kv/assembly/phase.h"
#include "kv/config/environment.h"
#include "kv/datadir/data_directory.h"
#include "kv/datadir/locked_directory.h"
#include "kv/datadir/member_folder.h"
#include "kv/model/text.h"
#include "kv/node/ports.h"
#include "kv/node/supervision/report_exchange.h"
#include "kv/telemetry/log/log.h"
#include "kv/tls/issue.h"
#include "raft/base/status.h"

namespace cairn::kv::node {
namespace {

namespace fs = std::filesystem;

constexpr char kLostDirectoryVariable[] = "CAIRN_LOST_DIRECTORY";
constexpr char kLostClusterVariable[] = "CAIRN_LOST_CLUSTER";
using assembly::kWaitsForData;
constexpr std::chrono::seconds kLossPollInterval{1};  // That of the peers' StorageGuard.

char** program_arguments = nullptr;
int parent_death_signal = 0;  // Only the main thread has it.

// The file lasts as long as the process. After a failure, reading it fails too.
std::string FileInMemory(std::string_view content) {
  const int file = memfd_create("cairn", MFD_CLOEXEC);
  [[maybe_unused]] const ssize_t written = write(file, content.data(), content.size());
  return fmt::format("/proc/self/fd/{}", file);
}

void SignInMemory(std::optional<tls::Policy>& policy) {
  if (!policy || !policy->self_signed) return;
  const tls::KeyPair pair =
      tls::IssueCertificate({.common_name = "cairn", .hosts = {"localhost", "127.0.0.1"}}, nullptr)
          .value_or(tls::KeyPair());
  policy->certificate_file = FileInMemory(pair.certificate);
  policy->key_file = FileInMemory(pair.key);
}

bool SettingsCanFound(const Settings& settings) {
  return !settings.joins && (!settings.found_before || WallTimeNow() < *settings.found_before);
}

using FileSizes = std::map<fs::path, std::uintmax_t>;

// Empty unless the directories hold a member, of cairn or of etcd.
FileSizes ListMemberFiles(const Settings& settings) {
  const std::string& data = settings.data_directory;
  std::error_code error;
  const bool has_log = LockedDirectory::HasLog(settings.log_directory);
  const bool has_member = fs::exists(data + "/identity", error)
                              ? has_log && DataDirectory::HoldsMember(data)
                              : MemberFolder(data).HasEtcdDatabase() &&
                                    (has_log || LockedDirectory::HasContent(data + "/member/wal"));
  FileSizes sizes;
  if (!has_member) return sizes;
  for (const std::string& directory : {data, settings.log_directory}) {
    for (fs::recursive_directory_iterator
             each(directory, fs::directory_options::skip_permission_denied, error),
         end;
         each != end; each.increment(error))
      sizes[each->path()] = each->file_size(error);
  }
  return sizes;
}

// Sets `called` whenever a running member of the cluster probes this process. Null without --self-managed.
absl::StatusOr<std::unique_ptr<Ports::PeerService>> OpenWaitingPorts(const Settings& settings, Ports& ports,
                                                                     raft::ClusterId cluster,
                                                                     std::atomic<bool>& called) {
  ports.Announce(*assembly::AbsenceIn(assembly::AwaitingData()));
  CAIRN_RETURN_IF_ERROR(ports.OpenTls());
  ports.OpenOrWarn();  // A client socket may have been in the lost directory.
  if (!settings.self_managed) return nullptr;
  const auto serve = [&called, cluster](const v1::MemberProbe& caller) -> absl::StatusOr<v1::MemberProbe> {
    if (caller.state() == v1::MemberProbe::RUNNING && caller.cluster() == cluster.value()) called = true;
    return absl::UnavailableError(kWaitsForData);
  };
  return ports.ServePeers<v1::MemberProbe>(kProbePath, serve, absl::UnavailableError(kWaitsToJoin));
}

void ReportLoss(const Settings& settings) {
  LogError(fmt::format("waiting: {}", kWaitsForData),
           {{"advice",
             fmt::format("mount or move the data back, or run '{} snapshot restore FILE --data-dir {}' with "
                         "this member's settings; to start without the data, restart the service",
                         settings.as_etcd ? "etcdutl" : "cairnctl", ShellWord(settings.data_directory))}});
  sd_notifyf(0, "STATUS=Waiting: %s", kWaitsForData);
}

}  // namespace

std::optional<LostStorage> InitLostStorage(char** argv) {
  program_arguments = argv;
  prctl(PR_GET_PDEATHSIG, &parent_death_signal);
  const std::optional<std::string> directory = Getenv(kLostDirectoryVariable);
  std::uint64_t cluster = 0;
  if (!directory || !absl::SimpleAtoi(Getenv(kLostClusterVariable).value_or(""), &cluster))
    return std::nullopt;
  prctl(PR_SET_NAME, fs::path(argv[0]).filename().c_str());  // Stop scripts would not find "exe".
  return LostStorage{.data_directory = *directory, .cluster = raft::ClusterId{cluster}};
}

absl::Status ExecAfterLoss(const LostStorage& lost) {
  std::string directory = fmt::format("{}={}", kLostDirectoryVariable, lost.data_directory);
  std::string cluster = fmt::format("{}={}", kLostClusterVariable, lost.cluster.value());
  std::vector<char*> variables = {directory.data(), cluster.data()};
  for (char** each = environ; *each != nullptr; ++each) variables.push_back(*each);
  variables.push_back(nullptr);

  FlushLog();
  StopSignal::BlockUntilCreate();
  std::signal(SIGPROF, SIG_IGN);  // The timer of a CPU profile outlives its handler.
  prctl(PR_SET_PDEATHSIG, parent_death_signal);
  // The first path also works after an upgrade has replaced the program, and the second without /proc.
  for (const char* program : {"/proc/self/exe", reinterpret_cast<const char*>(getauxval(AT_EXECFN))})
    execve(program, program_arguments, variables.data());
  return absl::ErrnoToStatus(errno, "cannot execute the program");
}

void KeepOutOfDirectories(Settings& settings) {
  SignInMemory(settings.client_tls);
  SignInMemory(settings.peer_tls);
  for (std::string& output : settings.log.outputs) {
    if (output == "stdout" || output == kJournalOutput) continue;
    for (const std::string& directory : {settings.data_directory, settings.log_directory}) {
      if (PlacementOf(output).path.starts_with(PlacementOf(directory).path + "/")) output = "stderr";
    }
  }
}

void AwaitHarmlessRestart(const Settings& settings, raft::ClusterId cluster, StopSignal& stop) {
  if (!SettingsCanFound(settings)) return;
  Ports ports(settings);
  std::atomic<bool> called = false;
  const auto service = OpenWaitingPorts(settings, ports, cluster, called);
  if (!service.ok())
    LogWarning("cannot open the ports", {{"reason", std::string(MessageOf(service.status()))}});
  FileSizes previous;
  bool reported = false;
  for (std::uint64_t polls = 0; SettingsCanFound(settings); ++polls) {
    // Files that change are being deleted, moved or copied, so a restart might not find them.
    FileSizes current = ListMemberFiles(settings);
    if (!current.empty() && current == previous) return LogInfo("exiting, so that a restart finds the data");
    previous = std::move(current);
    // A peer that has lost its storage at the same moment calls for one more interval. The second is a
    // margin.
    if (called.exchange(false) && polls > 2)
      return LogInfo("exiting, so that a restart joins the running cluster");
    if (previous.empty() && !std::exchange(reported, true)) ReportLoss(settings);
    if (stop.TakeHangup()) ReopenLog(settings.log).IgnoreError();  // The previous outputs stay.
    ports.ReloadTls();
    std::this_thread::sleep_for(kLossPollInterval);
  }
}

}  // namespace cairn::kv::node
