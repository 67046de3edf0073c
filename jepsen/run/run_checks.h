#pragma once

#include <absl/status/status.h>

#include <concepts>
#include <nlohmann/json.hpp>
#include <string>
#include <vector>

#include "jepsen/checker/analysis.h"
#include "jepsen/cluster/cluster.h"
#include "jepsen/workload/workload.h"

namespace cairn::jepsen {

// The result of a run or of one check. kVoid is inconclusive: no violation, but too little evidence.
enum class RunVerdict : std::uint8_t { kPass, kFail, kVoid };

// The results of a run's checks: the content of verdict.json (docs/formats/history.md).
class RunChecks {
 public:
  // How much a check has looked at, such as 3 and "member".
  struct Judged {
    std::int64_t count = 0;
    std::string_view noun;

    Judged(std::integral auto number, std::string_view what)
        : count(static_cast<std::int64_t>(number)), noun(what) {}
  };

  // REQUIRES: run_checks.cc has a promise for `name`.
  void Add(std::string name, Judged judged, RunVerdict run_verdict, std::string reason = "");
  // OK is a pass, Cancelled is void, and any other error is a failure.
  void Add(std::string name, Judged judged, const absl::Status& status);
  void Add(const HistoryVerdict& verdict);

  // The overall result: kFail takes precedence over kVoid, and kVoid over kPass.
  RunVerdict run_verdict() const;
  // The reasons of the checks that caused a failed or void result.
  std::string reasons() const;

  // `metadata` describes the run, and is written along with the checks.
  absl::Status Write(const std::string& path, nlohmann::ordered_json metadata) const;

 private:
  struct Check {
    std::string name;
    std::string_view promise;
    std::string judged;
    RunVerdict run_verdict = RunVerdict::kVoid;
    std::string reason;
    nlohmann::ordered_json witness;  // Null: none.
  };
  std::vector<Check> checks_;
};

std::string_view NameOf(RunVerdict run_verdict);  // "pass", "fail", "void"

// Workload-independent checks of the cluster, after all faults are healed.

// Checks that HashKV at the current revision is equal on all members. Waits for lagging ones.
absl::Status CheckEqualHashes(TortureCluster& cluster);

// Checks that cairn's members have the same state digest, which also covers leases and users.
absl::Status CheckEqualDigests(TortureCluster& cluster);

// Waits until the nodes of a self-managed cluster are its only members, and all of them vote.
absl::Status AwaitAllVoters(TortureCluster& cluster);

// Stops all servers, and checks that they exit gracefully.
absl::Status StopAll(TortureCluster& cluster);

// Returns the first log line that reports a failed assertion, a sanitizer error or a panic as an error.
// Adds the lines that it has read to `lines`.
absl::Status ScanLogs(const std::string& directory, std::int64_t& lines);

// Writes the `rollback` records of a run: the times at which a member's revision may go back.
void RecordRollbacks(TortureCluster& cluster, Recorder& recorder);

}  // namespace cairn::jepsen
