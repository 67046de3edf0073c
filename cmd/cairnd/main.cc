// cairnd, the server: runs one cluster member.
#include <absl/synchronization/mutex.h>
#include <fmt/format.h>
#include <google/protobuf/stubs/common.h>
#include <openssl/crypto.h>
#include <sys/resource.h>
#include <sys/utsname.h>
#include <unistd.h>

#include <algorithm>
#include <cstdio>
#include <cstdlib>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "cairn_version.h"
#include "cmd/cairnd/lost_storage.h"
#include "cmd/cairnd/run_member.h"
#include "cmd/cairnd/stop_signal.h"
#include "kv/config/environment.h"
#include "kv/config/flags.h"
#include "kv/config/hide_passwords.h"
#include "kv/config/make_settings.h"
#include "kv/config/program_name.h"
#include "kv/datadir/data_directory.h"
#include "kv/model/etcd_version.h"
#include "kv/model/text.h"
#include "kv/node/node_auth.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/errno_text.h"
#include "raft/base/status.h"
#include "raft/transport/grpc/grpc_log.h"

#if GOOGLE_PROTOBUF_VERSION < 4022000
#include <google/protobuf/stubs/logging.h>
#endif

namespace cairn::kv::node {
namespace {

void PrintError(std::string_view text) { fmt::print(stderr, "cairnd: {}\n", EscapeUnprintable(text)); }

int Usage(const absl::Status& status) {
  PrintError(MessageOf(status));
  return kExitUsage;
}

// Each client costs a descriptor; the soft limit of a login shell is 1024.
void RaiseFileLimit() {
  rlimit limit{};
  if (getrlimit(RLIMIT_NOFILE, &limit) != 0 || limit.rlim_cur == limit.rlim_max) return;
  limit.rlim_cur = limit.rlim_max;
  setrlimit(RLIMIT_NOFILE, &limit);
}

// Debian builds Abseil with deadlock detection, which costs several per cent. Only debug and sanitizer builds
// keep it.
void DisableDeadlockDetection() {
#if defined(__OPTIMIZE__) && !defined(__SANITIZE_THREAD__) && !defined(__SANITIZE_ADDRESS__)
  absl::SetMutexDeadlockDetectionMode(absl::OnDeadlockCycle::kIgnore);
#endif
}

// With gRPC's default, c-ares, even a name in /etc/hosts waits for a name server that is down.
void UseSystemResolver() {
  setenv("GRPC_DNS_RESOLVER", "native", /*replace=*/0);  // NOLINT(concurrency-mt-unsafe): no thread runs yet.
}

void CaptureGrpcLog() {
  raft::RedirectGrpcLog([](std::string_view message) {
    static auto* const warning = new LimitedWarning("gRPC error");  // gRPC's threads outlive main().
    warning->Log(std::string(message));
  });
}

// Protobuf reports each string that is not UTF-8. Later versions log through Abseil, as later gRPC does.
void CaptureProtobufLog() {
#if GOOGLE_PROTOBUF_VERSION < 4022000
  google::protobuf::SetLogHandler(
      [](google::protobuf::LogLevel level, const char* /*file*/, int /*line*/, const std::string& message) {
        static auto* const warning = new LimitedWarning("Protobuf error");
        if (level == google::protobuf::LOGLEVEL_FATAL)
          return LogError("Protobuf error", {{"cause", message}});
        warning->Log(message);
      });
#endif
}

void LogStart(const Settings& settings, const FlagValues& flags) {
  LogInfo("cairnd starts",
          {{"version", CAIRN_VERSION}, {"commit", cairn::BuildCommit()}, {"pid", fmt::to_string(getpid())}});
  for (const std::string& notice : flags.notices()) LogInfo(notice);
  for (const std::string& warning : flags.warnings()) LogWarning(warning);
  for (const std::string& warning : settings.warnings) LogWarning(warning);
}

int Run(const Settings& settings, const FlagValues& flags, const std::optional<LostStorage>& lost) {
  absl::StatusOr<std::unique_ptr<StopSignal>> stop = StopSignal::Create();
  if (!stop.ok()) return Usage(stop.status());
  if (const absl::Status log = SetUpLog(settings.log); !log.ok()) return Usage(log);
  CaptureGrpcLog();
  CaptureProtobufLog();
  if (lost) {
    AwaitHarmlessRestart(settings, lost->cluster, **stop);
    return kExitFailed;
  }
  LogStart(settings, flags);
  const int code = RunMember(settings, **stop);
  // Start scripts look for etcd's wording.
  if (code == kExitRemoved && settings.as_etcd)
    LogWarning("the member has been permanently removed from the cluster");
  return code;
}

absl::StatusOr<Settings> SettingsOfStart(const FlagValues& flags) {
  CAIRN_ASSIGN_OR_RETURN(Settings settings, MakeSettings(flags, &DataDirectory::HoldsMember));
  CAIRN_RETURN_IF_ERROR(RootPasswordFromVariables(settings).status());
  return settings;
}

// The flags of a first start are not validated: an error that passes, as of DNS, would end the wait.
absl::StatusOr<Settings> SettingsAfterLoss(FlagValues flags, const LostStorage& lost) {
  flags.SetDefault("data-dir", lost.data_directory);
  CAIRN_ASSIGN_OR_RETURN(Settings settings, MakeSettings(flags, [](const std::string&) { return true; }));
  KeepOutOfDirectories(settings);
  return settings;
}

int Start(const FlagValues& flags, ProgramName program, const std::optional<LostStorage>& lost) {
  absl::StatusOr<Settings> settings = lost ? SettingsAfterLoss(flags, *lost) : SettingsOfStart(flags);
  if (!settings.ok()) {
    for (const std::string& warning : flags.warnings()) PrintError(warning);
    return Usage(settings.status());
  }
  // A member with data skips the flags of a first start, yet this one says what it would do without the data.
  settings->joins |= flags.Text("initial-cluster-state", "") == "existing";
  settings->as_etcd = program == ProgramName::kEtcd;
  DisableDeadlockDetection();
  RaiseFileLimit();
  UseSystemResolver();
  // Errors only: gRPC's traces would show tokens.
  unsetenv("GRPC_VERBOSITY");  // NOLINT(concurrency-mt-unsafe): no thread runs yet.
  return Run(*settings, flags, lost);
}

// Tools parse etcd's four lines by position and by label.
std::string EtcdVersionText() {
  utsname system{};
  uname(&system);
  std::string_view architecture = system.machine;
  if (architecture == "x86_64") architecture = "amd64";
  if (architecture == "aarch64") architecture = "arm64";
  return fmt::format("etcd Version: {}\nGit SHA: {}\nGo Version: none (cairn {})\nGo OS/Arch: linux/{}\n",
                     kEtcdVersion, cairn::BuildCommit(), CAIRN_VERSION, architecture);
}

// Once its flags are parsed, etcd exits with 1 on any error, and with 0 after its removal from the cluster.
int EtcdExitCode(int code) { return code == kExitOk || code == kExitRemoved ? kExitOk : kExitFailed; }

int Main(bool as_etcd, const std::vector<std::string>& arguments, const std::optional<LostStorage>& lost) {
  absl::StatusOr<FlagValues> flags = ParseFlags(arguments, ReadEnvironment());
  if (!flags.ok()) return Usage(flags.status());
  if (flags->Switch("help")) {
    fmt::print("{}", HelpText());
    return kExitOk;
  }
  if (flags->Switch("version")) {
    fmt::print("{}", as_etcd ? EtcdVersionText()
                             : fmt::format("cairnd {} (commit {})\n", CAIRN_VERSION, cairn::BuildCommit()));
    return kExitOk;
  }
  if (!as_etcd) return Start(*flags, ProgramName::kCairn, lost);
  UseEtcdDefaults(*flags);
  return EtcdExitCode(Start(*flags, ProgramName::kEtcd, lost));
}

}  // namespace
}  // namespace cairn::kv::node

int main(int argc, char** argv) {
  cairn::kv::HidePasswords(argc, argv);
  OPENSSL_init_crypto(OPENSSL_INIT_NO_ATEXIT, nullptr);  // gRPC's threads may still use OpenSSL during exit.
  namespace kv = cairn::kv;
  return kv::node::Main(kv::ProgramNameOf(argv[0]) == kv::ProgramName::kEtcd, {argv + 1, argv + argc},
                        kv::node::InitLostStorage(argv));
}
