#include "jepsen/run/run.h"

#include <absl/time/time.h>
#include <fmt/format.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <cstdio>
#include <ctime>
#include <filesystem>
#include <memory>
#include <sstream>
#include <system_error>
#include <utility>

#include "jepsen/checker/analysis.h"
#include "jepsen/checker/check_file.h"
#include "jepsen/cluster/clients.h"
#include "jepsen/cluster/mutual_tls.h"
#include "jepsen/report/format.h"
#include "jepsen/report/write_report.h"
#include "jepsen/run/diverged_etcd.h"
#include "jepsen/run/fault_schedule.h"
#include "jepsen/run/leader_log.h"
#include "jepsen/run/migration.h"
#include "jepsen/run/progress.h"
#include "jepsen/run/repeated_faults.h"
#include "jepsen/run/restore_check.h"
#include "jepsen/run/run_checks.h"
#include "jepsen/run/selection.h"
#include "jepsen/run/server_sizes.h"
#include "jepsen/run/throughput.h"
#include "jepsen/run/user_command.h"
#include "jepsen/workload/workload.h"
#include "kv/client/guarded_write.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using std::chrono::milliseconds;

constexpr milliseconds kStartUp{60'000};
constexpr milliseconds kHeal{60'000};
constexpr milliseconds kHealAfterFailure{10'000};
constexpr milliseconds kQuietPeriod{2'000};  // Minimum load time after healing.
// The longest wait for a successful operation after healing. A lock stays held until its lease expires.
constexpr milliseconds kProgressTimeout{30'000};
// Enough for the log segments, a few tables and some free space.
constexpr std::uint64_t kSmallDiskMib = 1024;
// From the healing to the command's SIGTERM. gRPC's clients may back off for several seconds.
constexpr milliseconds kCommandRecovery{10'000};
constexpr char kExternalPrefix[] = "cairn-torture/";  // Of the workloads' keys, if there may be others.

absl::Status MakeFolder(const std::string& path) {
  std::error_code error;
  std::filesystem::create_directories(path, error);
  return error ? absl::UnavailableError(fmt::format("cannot create {}: {}", path, error.message()))
               : absl::OkStatus();
}

class Torture {
 public:
  explicit Torture(const RunOptions& options)
      : options_(options), channel_{.user = options.user, .password = options.password} {}

  // Sets up the cluster. Errors here are usage or environment errors, not test failures.
  absl::Status Prepare();
  // Runs the load and the faults. Once the user's command has started, errors are recorded as failed checks.
  absl::Status Execute();
  void Check();
  absl::StatusOr<RunResult> WriteResults();

 private:
  absl::StatusOr<std::unique_ptr<TortureCluster>> MakeCluster();
  void ChooseLinks();
  ServerSizes ChooseSizes() const;
  absl::Status SpareOtherKeys();
  absl::Status DropHarmful();
  std::string KeyPrefix() const;
  absl::Status StartCluster();
  absl::Status EnableAuth();
  absl::Status ReadVersion();
  std::string PathOf(std::string_view name) const { return fmt::format("{}/{}", options_.folder, name); }
  [[nodiscard]] bool has_history() const { return kinds_.front() != &kProbeWorkload; }  // One to judge.
  std::uint64_t fills_mib() const { return kinds_.empty() ? 0 : kinds_.front()->fills_mib; }
  void StartWorkloads();
  absl::Status StartCommand();
  void FinishCommand();
  void CheckInjected();
  void CheckFinalState(ProgressPrinter& progress);
  absl::Status InjectFaults(ProgressPrinter& progress);
  // Empty if the throughput suffices.
  std::string ThroughputShortfall() const;
  // Heals all faults, then waits until every member serves and the workloads make progress.
  absl::Status Heal(milliseconds timeout);

  const RunOptions options_;
  kv::client::ChannelOptions channel_;
  const std::time_t started_ = std::time(nullptr);
  Selection nemeses_;
  std::vector<const WorkloadKind*> kinds_;
  std::unique_ptr<Namespaces> namespaces_;  // Null with proxies.
  std::unique_ptr<TortureCluster> cluster_;
  std::unique_ptr<Migration> migration_;  // Null unless the run begins on etcd.
  std::optional<ArchiveCheck> archive_;
  std::unique_ptr<HistoryWriter> writer_;
  std::unique_ptr<Recorder> recorder_;
  std::unique_ptr<FaultLog> faults_;
  std::atomic<Nanoseconds> healthy_since_ = -1;   // -1 until healed.
  std::vector<std::unique_ptr<Recorder>> parts_;  // One per workload of a mixed history.
  std::vector<std::unique_ptr<Workload>> workloads_;
  Recorder* serializable_ = nullptr;      // The recorder of that workload, if it runs.
  std::unique_ptr<UserCommand> command_;  // Null without one.
  std::string command_result_;            // How it has ended, unless it has failed.
  std::optional<RestoreCheck> restore_check_;
  std::string version_;   // The servers' version.
  std::string failover_;  // Summary of the failover times.
  std::string restores_;  // Summary of the archive check.
  std::string sizes_;
  std::string links_;  // Empty if the members are connected directly.
  LogMonitor monitor_;
  RunChecks checks_;
};

// ---- Setup ----

void Torture::ChooseLinks() {
  // Only real packets show how a thin link's queue and TCP's congestion control delay the heartbeats.
  const bool thin = options_.line || std::ranges::count(nemeses_.kinds, "thin-links", &NemesisKind::name) > 0;
  if (options_.namespaces.value_or(thin)) {
    absl::StatusOr<std::unique_ptr<Namespaces>> made = Namespaces::Create(options_.nodes, options_.seed);
    if (made.ok()) {
      namespaces_ = *std::move(made);
    } else {
      fmt::print(stderr, "using proxies instead of namespaces: {}\n", MessageOf(made.status()));
    }
  }
  links_ = namespaces_ != nullptr ? "namespaces" : "proxies";
  fmt::print(stderr, "links: {}\n", links_);
}

ServerSizes Torture::ChooseSizes() const {
  if (options_.fixed_sizes || options_.failover) return ServerSizes();
  ServerSizes sizes = DrawServerSizes(options_.seed);
  // A server fits its files to a small volume, and tables of a few KiB would fill it with 100,000 files.
  if (fills_mib() > 0) sizes.environment.clear();
  return sizes;
}

absl::StatusOr<std::unique_ptr<TortureCluster>> Torture::MakeCluster() {
  if (fills_mib() > 0 && (!options_.endpoints.empty() || options_.target != "cairn" || options_.migration)) {
    return absl::InvalidArgumentError(
        fmt::format("--workload {} needs a cluster of cairn that the run starts", kinds_.front()->name));
  }
  if (!options_.endpoints.empty()) {
    CAIRN_ASSIGN_OR_RETURN(nemeses_, SelectNemeses(options_, {}));
    kv::client::TlsCredentials tls;
    if (options_.tls != kv::client::TlsOptions()) {
      CAIRN_ASSIGN_OR_RETURN(tls, kv::client::LoadTls(options_.tls));
    }
    std::vector<kv::client::Endpoint> endpoints;
    for (const std::string& text : options_.endpoints) {
      CAIRN_ASSIGN_OR_RETURN(kv::client::Endpoint endpoint, kv::client::ParseEndpoint(text, tls));
      endpoints.push_back(std::move(endpoint));
    }
    return TortureCluster::Connect(std::move(endpoints), channel_);
  }
  ClusterOptions cluster{
      .server = options_.server,
      .nodes = options_.nodes,
      .directory = PathOf("data"),
      .logs = PathOf("logs"),
      .small_disks_mib = fills_mib(),
      .seed = options_.seed,
      .bare = options_.kills || (options_.failover && options_.failover->fault != LeaderFault::kIsolate),
      .secure = options_.secure,
      .archive = options_.archive,
      .cairnctl = options_.cairnctl,
      .self_managed = options_.self_managed,
      .upgrade_to = options_.upgrade_to};
  if (options_.target == "cairn" && !cluster.bare) {
    const ServerSizes sizes = ChooseSizes();
    cluster.flags = sizes.flags;
    cluster.environment = sizes.environment;
    sizes_ = Describe(sizes);
    fmt::print(stderr, "sizes: {}\n", sizes_);
  }
  if (options_.secure) cluster.flags.emplace_back("--bcrypt-cost=4");
  if (options_.archive) {
    cluster.flags.push_back("--backup-dir=" + PathOf("data/backups"));
    cluster.flags.push_back(fmt::format("--backup-interval={}s", 10 + options_.time.count() / 5));
  }
  std::istringstream flags(options_.server_flags);
  for (std::string flag; flags >> flag;) cluster.flags.push_back(flag);
  Capabilities capabilities{.free_space = fills_mib() == 0};
  CAIRN_ASSIGN_OR_RETURN(nemeses_, SelectNemeses(options_, capabilities));
  if (!cluster.bare) ChooseLinks();
  cluster.namespaces = namespaces_.get();
  const bool wants_small_disks = std::ranges::any_of(nemeses_.kinds, [](const NemesisKind* kind) {
    return std::ranges::contains(kind->needs, Prerequisite::kSmallDisk);
  });
  if (wants_small_disks) {
    cluster.small_disks_mib = kSmallDiskMib;
    absl::StatusOr<std::unique_ptr<TortureCluster>> made = TortureCluster::Create(cluster);
    if (!absl::IsPermissionDenied(made.status())) return made;
    capabilities.mounts = false;
    CAIRN_ASSIGN_OR_RETURN(nemeses_, SelectNemeses(options_, capabilities));
    cluster.small_disks_mib = 0;
  }
  return TortureCluster::Create(cluster);
}

// The workloads log in. The cluster's own client is root by its certificate, which needs no quorum.
absl::Status Torture::EnableAuth() {
  channel_.user = "root";
  channel_.password = "torture";
  kv::client::Auth& auth = cluster_->client().auth();
  const kv::client::CallOptions options{.timeout = kStartUp};
  CAIRN_RETURN_IF_ERROR(auth.UserAdd(channel_.user, channel_.password, options).status());
  CAIRN_RETURN_IF_ERROR(auth.UserGrantRole(channel_.user, "root", options).status());
  CAIRN_RETURN_IF_ERROR(auth.Enable(options).status());
  return cluster_->WaitAllServing(kStartUp);
}

// A user who may not count all keys cannot show that there are no others.
absl::Status Torture::SpareOtherKeys() {
  const std::string everything(1, '\0');
  kv::client::pb::TxnRequest count;
  *count.add_success() = kv::client::GetOp(everything, kExternalPrefix);
  *count.add_success() = kv::client::GetOp(kv::client::PrefixEnd(kExternalPrefix), everything);
  for (auto& op : *count.mutable_success()) op.mutable_request_range()->set_count_only(true);
  const auto counted = cluster_->client().kv().Txn(count, {.timeout = kStartUp});
  if (!counted.ok() && !absl::IsPermissionDenied(counted.status()))
    return Annotate(counted.status(), "cannot read the cluster");
  const auto is_empty = [](const auto& range) { return range.response_range().count() == 0; };
  if (counted.ok() && std::ranges::all_of(counted->responses(), is_empty)) return absl::OkStatus();
  return DropHarmful();
}

absl::Status Torture::DropHarmful() {
  CAIRN_ASSIGN_OR_RETURN(const auto notes, DropHarmfulWorkloads(kinds_, options_.workloads));
  nemeses_.notes.append_range(notes);
  return absl::OkStatus();
}

std::string Torture::KeyPrefix() const {
  return options_.endpoints.empty() && options_.user_command.empty()
             ? ""
             : fmt::format("{}{:x}/", kExternalPrefix, started_);
}

absl::Status Torture::Prepare() {
  CAIRN_ASSIGN_OR_RETURN(kinds_, SelectWorkloads(options_.workloads, options_.secure));
  CAIRN_RETURN_IF_ERROR(MakeFolder(PathOf("logs")));
  if (std::filesystem::exists(PathOf("history.jsonl"))) {
    return absl::FailedPreconditionError(options_.folder + " has a run in it already; name another folder");
  }
  CAIRN_ASSIGN_OR_RETURN(cluster_, MakeCluster());
  if (!options_.user_command.empty() && options_.endpoints.empty()) CAIRN_RETURN_IF_ERROR(DropHarmful());
  if (!options_.endpoints.empty()) CAIRN_RETURN_IF_ERROR(SpareOtherKeys());
  if (options_.line) cluster_->network().SetLines(*options_.line);
  if (const std::optional<MigrationOptions>& migration = options_.migration) {
    CAIRN_ASSIGN_OR_RETURN(migration_, migration->way == "swap"
                                           ? PrepareSwap(*migration, *cluster_)
                                           : PrepareTakeover(*migration, *cluster_, options_.folder));
  }
  CAIRN_ASSIGN_OR_RETURN(faults_, FaultLog::Create(PathOf("faults.jsonl")));
  const Header header{.workload = kinds_.size() == 1 ? std::string(kinds_.front()->name) : "mixed",
                      .nodes = static_cast<std::uint32_t>(cluster_->size()),
                      .seed = options_.seed,
                      .known_bugs = migration_ ? migration_->known_bugs() : KnownBugsOf(options_.target)};
  CAIRN_ASSIGN_OR_RETURN(writer_, HistoryWriter::Create(PathOf("history.jsonl"), header));
  for (std::size_t node = 0; options_.target == "cairn" && node < cluster_->servers(); ++node) {
    monitor_.Follow(cluster_->node(node).config().log);
  }
  return migration_ ? absl::OkStatus() : StartCluster();
}

absl::Status Torture::StartCluster() {
  CAIRN_RETURN_IF_ERROR(cluster_->StartAll());
  if (!options_.user.empty()) {
    CAIRN_RETURN_IF_ERROR(Annotate(cluster_->client().cluster().MemberList().status(), "cannot log in"));
  }
  CAIRN_RETURN_IF_ERROR(Annotate(cluster_->WaitAllServing(kStartUp), "the cluster does not start"));
  if (options_.self_managed) CAIRN_RETURN_IF_ERROR(AwaitAllVoters(*cluster_));
  if (options_.secure) CAIRN_RETURN_IF_ERROR(Annotate(EnableAuth(), "cannot enable auth"));
  for (const std::string& note : nemeses_.notes) fmt::print(stderr, "{}\n", note);
  if (options_.archive) CAIRN_RETURN_IF_ERROR(archive_.emplace(*cluster_, options_).Start());
  return ReadVersion();
}

absl::Status Torture::ReadVersion() {
  CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::StatusResponse status,
                         cluster_->client().maintenance().Status(0));
  // cairn's Status has the version of etcd's API that it implements.
  const auto own = cluster_->client().maintenance().Version(0);
  version_ = own.ok() ? "cairn " + own->server() : "etcd " + status.version();
  return absl::OkStatus();
}

// ---- The run ----

void Torture::StartWorkloads() {
  WorkloadContext stage{.endpoints = cluster_->endpoints(),
                        .channel = channel_,
                        .clients_per_node = options_.clients,
                        .max_rate = options_.max_rate,
                        .seed = options_.seed,
                        .prefix = KeyPrefix(),
                        .recorder = recorder_.get(),
                        .healthy_since = [this]() -> std::optional<Nanoseconds> {
                          const Nanoseconds since = healthy_since_;
                          return since < 0 ? std::nullopt : std::optional(since);
                        },
                        .clocks =
                            [this] {
                              const ClockGain& gain = cluster_->clock_gain();
                              return ClocksGained{
                                  .lower = gain.LowerBound().count(),
                                  .upper = gain.UpperBound(std::chrono::steady_clock::now()).count()};
                            }};
  // etcd and earlier releases respond with the full TTL however late, and an external cluster may be far
  // away. A paused member cannot take back a response that it was about to send.
  if (options_.target == "cairn" && !migration_ && options_.upgrade_to.empty() && cluster_->servers() > 0) {
    stage.responds_promptly = [this](std::size_t node, std::chrono::steady_clock::time_point since) {
      return !cluster_->node(node).PausedSince(since);
    };
  }
  if (migration_) migration_->AddClients(stage);
  for (const WorkloadKind* kind : kinds_) {
    if (kinds_.size() > 1) {
      parts_.push_back(std::make_unique<Recorder>(*recorder_, std::string(kind->name)));
      stage.recorder = parts_.back().get();
    }
    if (kind->name == "serializable") serializable_ = stage.recorder;
    workloads_.push_back(kind->start(stage));
  }
}

absl::Status Torture::StartCommand() {
  std::vector<std::string> addresses = options_.endpoints;
  for (std::size_t node = 0; node < cluster_->servers(); ++node) {
    const NodeConfig& config = cluster_->node(node).config();
    addresses.push_back(fmt::format("{}:{}", config.address, config.client_port));
  }
  const std::vector<std::string> variables = ClientVariables(
      JoinText(addresses, ","), options_.secure ? RootCertificateIn(PathOf("data/certs")) : options_.tls,
      options_.folder, options_.user.empty() ? "" : options_.user + ":" + options_.password);
  CAIRN_ASSIGN_OR_RETURN(
      command_, UserCommand::Start(options_.user_command, variables, *recorder_, PathOf("output.jsonl")));
  return absl::OkStatus();
}

void Torture::FinishCommand() {
  if (faults_->count() > 0) PollUntil(kCommandRecovery, [this] { return command_->has_ended(); });
  const absl::StatusOr<std::string> end = command_->Finish();
  const RunChecks::Judged judged(command_->lines(), "output line");
  command_result_ = end.value_or("");
  if (end.ok()) return checks_.Add("the command", judged, RunVerdict::kPass, *end);
  // A signal for cairn-torture is no failure of the command.
  checks_.Add("the command", judged, interrupted ? RunVerdict::kVoid : RunVerdict::kFail,
              fmt::format("{}, {}", MessageOf(end.status()), faults_->Around(command_->ended_at())));
}

void Torture::CheckInjected() {
  std::vector<std::string> missing;
  for (const Selection::Request& request : nemeses_.requests) {
    if (!IsMet(request, *faults_)) missing.push_back(request.word);
  }
  const bool has_ended_early = command_ != nullptr && command_->has_ended();
  checks_.Add("faults are injected", {faults_->injected().size(), "kind"},
              missing.empty() ? RunVerdict::kPass : RunVerdict::kVoid,
              missing.empty()
                  ? ""
                  : fmt::format("no fault of --nemesis {} was injected{}", JoinText(missing, ","),
                                has_ended_early ? " before the command ended; let it run longer" : ""));
}

absl::Status Torture::Heal(milliseconds timeout) {
  // A nemesis that failed may have left its fault in place.
  if (cluster_->servers() > 0) cluster_->network().Heal();
  for (std::size_t node = 0; node < cluster_->servers(); ++node) {
    cluster_->node(node).Restore();
    CAIRN_RETURN_IF_ERROR(cluster_->Start(node));
  }
  CAIRN_RETURN_IF_ERROR(cluster_->WaitAllServing(timeout));
  healthy_since_ = recorder_->Now();
  const std::int64_t before = recorder_->counts().ok;
  const auto end = std::chrono::steady_clock::now() + kProgressTimeout;
  while (std::chrono::steady_clock::now() < end) {
    if (!Pause(kQuietPeriod)) return absl::CancelledError("interrupted");
    if (recorder_->counts().ok > before) return absl::OkStatus();
  }
  return absl::InternalError(
      fmt::format("every node serves again, but in {} ms no operation succeeded", kProgressTimeout.count()));
}

absl::Status Torture::InjectFaults(ProgressPrinter& progress) {
  const FaultSchedule::Parts parts{
      .cluster = *cluster_,
      .recorder = *recorder_,
      .log = *faults_,
      .progress = progress,
      .monitor = monitor_,
      .restore_check = *restore_check_,
      .workloads = workloads_,
      .overlap_member_changes = options_.target == "cairn",
      .is_cut_short = [this] { return command_ != nullptr && command_->has_ended(); }};
  if (migration_) {
    CAIRN_RETURN_IF_ERROR(migration_->Run(parts));
    return ReadVersion();
  }
  if (options_.kills) {
    Rng rng(options_.seed);
    return KillRepeatedly(parts, *options_.kills, rng);
  }
  if (!options_.failover) return FaultSchedule(parts, nemeses_, options_.seed).Run(options_.time);
  CAIRN_ASSIGN_OR_RETURN(std::vector<double> times, MeasureFailover(parts, *options_.failover));
  CAIRN_ASSIGN_OR_RETURN(failover_, CheckFailover(std::move(times), *options_.failover));
  return absl::OkStatus();
}

std::string Torture::ThroughputShortfall() const {
  std::vector<WorkDone> done;
  for (std::size_t i = 0; i < kinds_.size(); ++i) {
    const Recorder& recorder = parts_.empty() ? *recorder_ : *parts_[i];
    done.push_back({.kind = kinds_[i], .ok = recorder.counts().ok});
  }
  return CheckThroughput(done, std::chrono::nanoseconds(recorder_->Now()), options_.min_rate);
}

absl::Status Torture::Execute() {
  recorder_ = std::make_unique<Recorder>(*writer_);
  if (!options_.user_command.empty()) CAIRN_RETURN_IF_ERROR(StartCommand());
  const LeaderLog leaders(cluster_->endpoints(), channel_, *recorder_, PathOf("leaders.jsonl"));
  ProgressPrinter progress(*recorder_, options_.time);
  StartWorkloads();
  restore_check_.emplace(*cluster_, serializable_);
  const absl::Status injected = InjectFaults(progress);
  checks_.Add("servers go on", {faults_->count(), "fault"}, injected);
  if (injected.ok() && !nemeses_.requests.empty()) CheckInjected();
  const std::string too_few = ThroughputShortfall();
  if (has_history())
    checks_.Add("enough operations", {recorder_->counts().ok, "operation"},
                too_few.empty() ? RunVerdict::kPass : RunVerdict::kVoid, too_few);
  progress.SetStatus("all faults are over; waiting for every node");
  const absl::Status healed = Heal(checks_.run_verdict() == RunVerdict::kFail ? kHealAfterFailure : kHeal);
  checks_.Add("heals", {cluster_->size(), "member"}, healed);
  // A fault that failed may have left another size declared.
  if (options_.self_managed && checks_.run_verdict() != RunVerdict::kFail)
    checks_.Add("membership converges", {cluster_->size(), "member"}, AwaitAllVoters(*cluster_));
  progress.SetStatus("stopping the clients");
  if (command_ != nullptr) FinishCommand();
  for (const std::unique_ptr<Workload>& workload : workloads_) workload->Stop();
  if (healed.ok()) CheckFinalState(progress);
  workloads_.clear();
  archive_.reset();
  if (serializable_ != nullptr) RecordRollbacks(*cluster_, *serializable_);
  // The keys of a failed run are evidence.
  if (!options_.endpoints.empty() && !options_.keep && checks_.run_verdict() != RunVerdict::kFail) {
    const kv::client::pb::RequestOp all =
        kv::client::DeleteOp(KeyPrefix(), kv::client::PrefixEnd(KeyPrefix()));
    const absl::Status deleted =
        cluster_->client().kv().Delete(all.request_delete_range(), {.timeout = kHeal}).status();
    if (!deleted.ok()) fmt::print(stderr, "the keys below {} remain: {}\n", KeyPrefix(), MessageOf(deleted));
  }
  return absl::OkStatus();
}

void Torture::CheckFinalState(ProgressPrinter& progress) {
  progress.SetStatus("final reads");
  absl::Status read;
  for (std::size_t i = 0; i < workloads_.size() && read.ok(); ++i) read = workloads_[i]->FinalRead();
  if (has_history()) checks_.Add("final reads", {workloads_.size(), "workload"}, read);
  const RunChecks::Judged members(cluster_->size(), "member");
  checks_.Add("members are equal", members, CheckEqualHashes(*cluster_));
  if (migration_) checks_.Add("digests are equal", members, CheckEqualDigests(*cluster_));
  if (options_.migration && options_.migration->diverged)
    checks_.Add("the majority's data is kept", {1, "key"}, CheckMajorityValue(*cluster_));
  workloads_.clear();
  if (!archive_) return;
  progress.SetStatus("restoring from the archive");
  const absl::StatusOr<std::string> restores = archive_->Finish(*restore_check_);
  checks_.Add("restores are equal", {restore_check_->revisions(), "revision"}, restores.status());
  restores_ = restores.value_or("");
  const std::size_t snapshots = restore_check_->files();
  const absl::Status backups = restore_check_->CheckBackups(PathOf("data/backups"));
  checks_.Add("backups restore", {restore_check_->files() - snapshots, "backup"}, backups);
}

// ---- Results ----

void Torture::Check() {
  if (cluster_->servers() > 0) {
    checks_.Add("servers end in order", {cluster_->servers(), "server"}, StopAll(*cluster_));
    std::int64_t lines = 0;
    absl::Status logs = ScanLogs(PathOf("logs"), lines);
    logs.Update(monitor_.Check());
    checks_.Add("clean logs", {lines, "line"}, logs);
  }
  const absl::Status written = writer_->Close();
  if (written.ok() && !has_history()) return;
  const absl::StatusOr<std::vector<HistoryVerdict>> verdicts =
      written.ok() ? CheckFile(PathOf("history.jsonl"), CheckLimits()) : written;
  if (!verdicts.ok()) {
    checks_.Add("history", {0, "operation"}, RunVerdict::kVoid, std::string(MessageOf(verdicts.status())));
    return;
  }
  for (const HistoryVerdict& verdict : *verdicts) checks_.Add(verdict);
}

absl::StatusOr<RunResult> Torture::WriteResults() {
  nlohmann::ordered_json metadata = {
      {"command", options_.command},
      {"started", absl::FormatTime("%Y-%m-%dT%H:%M:%SZ", absl::FromTimeT(started_), absl::UTCTimeZone())},
      {"version", version_},
      {"sizes", sizes_},
      {"links", links_},
      {"outcomes", faults_->Outcomes()},
      {"left_out", nemeses_.notes},
      {"nemeses", nlohmann::json::array()}};
  if (command_ != nullptr) metadata["command_ended"] = command_->ended_at();
  for (const NemesisKind* kind : nemeses_.kinds) metadata["nemeses"].push_back(kind->name);
  CAIRN_RETURN_IF_ERROR(checks_.Write(PathOf("verdict.json"), std::move(metadata)));
  const absl::StatusOr<std::string> summary = report::WriteReport(options_.folder);
  if (!summary.ok()) fmt::print(stderr, "no report: {}\n", MessageOf(summary.status()));
  if (summary.ok() && isatty(STDERR_FILENO) == 1) fmt::print(stderr, "\n{}\n", *summary);
  const RunVerdict run_verdict = checks_.run_verdict();
  const Recorder::Counts counts = recorder_->counts();
  migration_.reset();
  cluster_.reset();
  if (run_verdict == RunVerdict::kPass && !options_.keep) {
    std::error_code ignored;
    std::filesystem::remove_all(PathOf("data"), ignored);
  }
  std::string verdict_line =
      fmt::format("{} {}, {}, seed {}", counts.ok + counts.failed + counts.unknown,
                  has_history() ? "operations" : "probes by cairn-torture",
                  report::Plural(static_cast<std::int64_t>(faults_->count()), "fault"), options_.seed);
  if (!command_result_.empty()) {
    // It may have ended long before the faults that the user has in mind.
    verdict_line = fmt::format(
        "the command {}; kinds of fault: {}; {}", command_result_.substr(std::string_view("it ").size()),
        faults_->injected().empty() ? "none" : JoinText(faults_->injected(), ", "), verdict_line);
  }
  if (options_.migration && faults_->count() > 0)
    verdict_line = fmt::format("{}; {}", faults_->Outcomes(), verdict_line);
  if (restore_check_->files() > 0)
    verdict_line = fmt::format("{} snapshots restored; {}", restore_check_->files(), verdict_line);
  if (!restores_.empty()) verdict_line = fmt::format("{}; {}", restores_, verdict_line);
  if (!failover_.empty()) verdict_line = fmt::format("fail-over: {}; {}", failover_, verdict_line);
  if (run_verdict != RunVerdict::kPass)
    verdict_line = fmt::format("{} ({})", checks_.reasons(), verdict_line);
  return RunResult{.run_verdict = run_verdict, .verdict_line = std::move(verdict_line)};
}

}  // namespace

absl::StatusOr<RunResult> Run(const RunOptions& options) {
  Torture torture(options);
  CAIRN_RETURN_IF_ERROR(torture.Prepare());
  CAIRN_RETURN_IF_ERROR(torture.Execute());
  torture.Check();
  return torture.WriteResults();
}

}  // namespace cairn::jepsen
