#include "jepsen/run/run_checks.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <filesystem>
#include <fstream>
#include <map>
#include <string_view>
#include <system_error>
#include <utility>

#include "jepsen/report/format.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::jepsen {

std::string_view NameOf(RunVerdict run_verdict) {
  switch (run_verdict) {
    case RunVerdict::kPass:
      return "pass";
    case RunVerdict::kFail:
      return "fail";
    case RunVerdict::kVoid:
      break;
  }
  return "void";
}

namespace {

std::string_view PromiseOf(std::string_view check) {
  static const auto& promises = *new std::map<std::string_view, std::string_view>{
      {"the command", "The command did not fail."},
      {"faults are injected", "Each fault that was asked for was injected."},
      {"servers go on", "No server exited by itself, and the cluster reacted to each fault as it must."},
      {"enough operations", "Enough operations succeeded for the other checks to mean something."},
      {"heals", "After the last fault, every member served, and the run's own clients succeeded again."},
      {"membership converges", "In the end, every node was a voter again."},
      {"final reads", "Each workload could read its final state."},
      {"members are equal", "In the end, all members had the same keys and history."},
      {"digests are equal", "In the end, all members had the same state, with leases and users."},
      {"the majority's data is kept", "The value of the diverged member was not taken over."},
      {"restores are equal", "Each restore from the archive had the keys of the cluster at that revision."},
      {"backups restore", "Each scheduled backup could be restored."},
      {"servers end in order", "Each server shut down gracefully on SIGTERM."},
      {"clean logs", "No log shows a crash, two leaders in one term, or damage that no fault caused."},
      {"history", "The history could be read and judged."},
  };
  const auto found = promises.find(check);
  const std::string_view promise = found == promises.end() ? GuaranteeOf(check) : found->second;
  CAIRN_ASSERT(!promise.empty(), "the check '{}' has no promise", check);
  return promise;
}

}  // namespace

void RunChecks::Add(std::string name, Judged judged, RunVerdict run_verdict, std::string reason) {
  const std::string_view promise = PromiseOf(name);
  checks_.push_back({.name = std::move(name),
                     .promise = promise,
                     .judged = report::Plural(judged.count, judged.noun),
                     .run_verdict = run_verdict,
                     .reason = std::move(reason),
                     .witness = {}});
}

void RunChecks::Add(std::string name, Judged judged, const absl::Status& status) {
  // An interrupted run is inconclusive.
  const RunVerdict bad = absl::IsCancelled(status) ? RunVerdict::kVoid : RunVerdict::kFail;
  Add(std::move(name), judged, status.ok() ? RunVerdict::kPass : bad, std::string(MessageOf(status)));
}

void RunChecks::Add(const HistoryVerdict& verdict) {
  RunVerdict run_verdict = RunVerdict::kVoid;
  if (verdict.validity == Validity::kValid) run_verdict = RunVerdict::kPass;
  if (verdict.validity == Validity::kInvalid) run_verdict = RunVerdict::kFail;
  Add(verdict.check, {verdict.judged, "operation"}, run_verdict, verdict.reason);
  checks_.back().witness = WitnessToJson(verdict);
}

RunVerdict RunChecks::run_verdict() const {
  const auto any = [this](RunVerdict run_verdict) {
    return std::ranges::any_of(checks_, [=](const Check& check) { return check.run_verdict == run_verdict; });
  };
  if (any(RunVerdict::kFail)) return RunVerdict::kFail;
  return any(RunVerdict::kVoid) ? RunVerdict::kVoid : RunVerdict::kPass;
}

std::string RunChecks::reasons() const {
  std::string reasons;
  for (const Check& check : checks_) {
    if (check.run_verdict == RunVerdict::kPass || check.run_verdict != run_verdict()) continue;
    reasons += fmt::format("{}{}: {}", reasons.empty() ? "" : "; ", check.name, check.reason);
  }
  return reasons;
}

absl::Status RunChecks::Write(const std::string& path, nlohmann::ordered_json metadata) const {
  metadata["verdict"] = NameOf(run_verdict());
  metadata["checks"] = nlohmann::ordered_json::array();
  for (const Check& check : checks_) {
    nlohmann::ordered_json entry = {{"name", check.name},
                                    {"verdict", NameOf(check.run_verdict)},
                                    {"promise", check.promise},
                                    {"judged", check.judged},
                                    {"reason", check.reason}};
    if (!check.witness.is_null()) entry["witness"] = check.witness;
    metadata["checks"].push_back(std::move(entry));
  }
  std::ofstream file(path);
  file << DumpJson(metadata, {.indent = 1}) << '\n';
  file.close();
  return file ? absl::OkStatus() : absl::UnavailableError("cannot write " + path);
}

namespace {

using std::chrono::milliseconds;
namespace pb = kv::client::pb;

constexpr milliseconds kCatchUp{30'000};
constexpr milliseconds kStop{20'000};

// From cairn's assertions, the sanitizers and the Go runtime.
constexpr auto kCrashMarkers = std::to_array<std::string_view>(
    {"invariant broken", "ERROR: AddressSanitizer", "WARNING: ThreadSanitizer",
     "runtime error:", "panic:", "\"level\":\"panic\"", "fatal error:", "terminate called"});

absl::StatusOr<std::uint32_t> HashAt(TortureCluster& cluster, std::size_t node, std::int64_t revision) {
  const auto end = std::chrono::steady_clock::now() + kCatchUp;
  while (true) {
    const absl::StatusOr<pb::HashKVResponse> hash = cluster.client().maintenance().HashKv(node, revision);
    if (hash.ok()) return hash->hash();
    // A lagging member rejects the revision as a future one.
    if (std::chrono::steady_clock::now() > end || !Pause(milliseconds(50))) {
      return Annotate(hash.status(), fmt::format("n{}", node + 1));
    }
  }
}

}  // namespace

absl::Status CheckEqualHashes(TortureCluster& cluster) {
  pb::RangeRequest request;
  request.set_key("any");
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse latest, cluster.client().kv().Get(request));
  const std::int64_t revision = latest.header().revision();
  std::map<std::uint32_t, std::string> nodes_of;
  for (std::size_t node = 0; node < cluster.size(); ++node) {
    CAIRN_ASSIGN_OR_RETURN(const std::uint32_t hash, HashAt(cluster, node, revision));
    nodes_of[hash] += fmt::format(" n{}", node + 1);
  }
  if (nodes_of.size() == 1) return absl::OkStatus();
  std::string detail;
  for (const auto& [hash, nodes] : nodes_of) detail += fmt::format(" {:08x}:{}", hash, nodes);
  return absl::DataLossError(fmt::format("members differ at revision {}:{}", revision, detail));
}

absl::Status CheckEqualDigests(TortureCluster& cluster) {
  kv::client::Maintenance& maintenance = cluster.client().maintenance();
  absl::Status equal;
  CAIRN_RETURN_IF_ERROR(cluster.Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const v1::DigestResponse first, maintenance.Digest(0, 0));
    for (std::size_t node = 1; node < cluster.size(); ++node) {
      CAIRN_ASSIGN_OR_RETURN(const v1::DigestResponse other, maintenance.Digest(node, first.index()));
      if (!other.known()) return absl::UnavailableError(fmt::format("n{} lacks the digest", node + 1));
      if (other.digest() != first.digest())
        equal = absl::DataLossError(fmt::format("n1 and n{} differ after entry {}", node + 1, first.index()));
    }
    return absl::OkStatus();
  }));
  return equal;
}

absl::Status AwaitAllVoters(TortureCluster& cluster) {
  return cluster.Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const v1::ResizeResponse members, cluster.client().cluster().Resize(0));
    for (std::size_t node = 0; node < cluster.size(); ++node) {
      CAIRN_ASSIGN_OR_RETURN(const pb::StatusResponse status, cluster.StatusOf(node));
      if (std::ranges::count(members.voters(), status.header().member_id(), &pb::Member::id) == 0)
        return absl::InternalError(fmt::format("n{} is no voter", node + 1));
    }
    if (std::cmp_equal(members.voters_size(), cluster.size()) && members.joining().empty())
      return absl::OkStatus();
    return absl::InternalError("there are further members");
  });
}

absl::Status StopAll(TortureCluster& cluster) {
  absl::Status first;
  for (std::size_t node = 0; node < cluster.servers(); ++node) first.Update(cluster.Stop(node, kStop));
  return first;
}

absl::Status ScanLogs(const std::string& directory, std::int64_t& lines) {
  std::error_code error;
  for (const auto& entry : std::filesystem::directory_iterator(directory, error)) {
    std::ifstream log(entry.path());
    std::int64_t number = 0;
    for (std::string line; std::getline(log, line);) {
      ++number;
      ++lines;
      const bool crashed =
          std::ranges::any_of(kCrashMarkers, [&](std::string_view words) { return line.contains(words); });
      if (crashed) {
        return absl::InternalError(
            fmt::format("{}:{}: {}", entry.path().filename().string(), number, line.substr(0, 300)));
      }
    }
  }
  return error ? absl::UnavailableError(fmt::format("cannot read {}: {}", directory, error.message()))
               : absl::OkStatus();
}

void RecordRollbacks(TortureCluster& cluster, Recorder& recorder) {
  // An external endpoint may crash unnoticed, or be a load balancer.
  RollbackLog external;
  external.LostData({}, std::chrono::steady_clock::now());
  for (std::uint32_t node = 0; node < cluster.size(); ++node) {
    const RollbackLog& log = cluster.servers() == 0 ? external : cluster.node(node).rollback_log();
    for (const RollbackLog::Rollback& rollback : log.rollbacks()) {
      recorder.Write({.process = recorder.NewProcess(),
                      .f = "rollback",
                      .start = recorder.At(rollback.start),
                      .end = recorder.At(rollback.end),
                      .outcome = CallOutcome::kOk,
                      .node = node + 1,
                      .fields = {{"since", recorder.At(rollback.since)}}});
    }
  }
}

}  // namespace cairn::jepsen
