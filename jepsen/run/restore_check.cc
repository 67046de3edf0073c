#include "jepsen/run/restore_check.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <system_error>
#include <utility>

#include "jepsen/workload/serializable.h"
#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

absl::Status CompareRestoredKeys(const pb::RangeResponse& expected, const pb::RangeResponse& restored) {
  const auto bytes = [](const auto& record) { return record.SerializeAsString(); };
  const auto [left, right] = std::ranges::mismatch(expected.kvs(), restored.kvs(), {}, bytes, bytes);
  if (left == expected.kvs().end() && right == restored.kvs().end()) return absl::OkStatus();
  const auto describe = [](auto record, const pb::RangeResponse& all) {
    return record == all.kvs().end() ? "no more keys" : record->ShortDebugString().substr(0, 200);
  };
  return absl::DataLossError(fmt::format("the cluster had {}, and the restore has {}",
                                         describe(left, expected), describe(right, restored)));
}

}  // namespace

absl::StatusOr<RestoreCheck::State> RestoreCheck::Restore(const std::vector<std::string>& arguments,
                                                          std::int64_t revision) {
  if (restored_ == nullptr) {
    const ClusterOptions& source = cluster_.options();
    const ClusterOptions single{.server = source.server,
                                .nodes = 1,
                                .directory = source.directory + "/restored",
                                .logs = source.logs,
                                .bare = true,
                                .secure = source.secure,
                                .name_prefix = "restored",
                                .cairnctl = source.cairnctl};
    CAIRN_ASSIGN_OR_RETURN(restored_, TortureCluster::Create(single));
  }
  const absl::Cleanup stop = [this] { restored_->KillAll(); };
  CAIRN_RETURN_IF_ERROR(RestoreCluster(*restored_, arguments));
  CAIRN_ASSIGN_OR_RETURN(State then, ReadAllKeys(*restored_, revision, 0));
  // Leases may have expired since the start, which only deletes keys.
  CAIRN_ASSIGN_OR_RETURN(const State now, ReadAllKeys(*restored_, 0, 0));
  if (now.header().revision() - revision > then.count() - now.count())
    return absl::DataLossError(fmt::format("the restore continues to revision {}", now.header().revision()));
  return then;
}

absl::Status RestoreCheck::CheckArchive(const State& expected) {
  const std::int64_t revision = expected.header().revision();
  std::vector<std::string> arguments = {fmt::format("--to={}", revision), "--bump-revision=0"};
  for (const std::string& flag : cluster_.archive().flags()) arguments.push_back(flag);
  CAIRN_ASSIGN_OR_RETURN(const State restored, Restore(arguments, revision));
  return CompareRestoredKeys(expected, restored);
}

absl::Status RestoreCheck::CheckSnapshot(const SavedSnapshot& snapshot) {
  const absl::StatusOr<State> restored = Restore({snapshot.path, "--bump-revision=0"}, snapshot.revision);
  if (!restored.ok()) return Annotate(restored.status(), snapshot.path);
  ++files_;
  if (serializable_ != nullptr) {
    Operation read{.process = serializable_->NewProcess(),
                   .f = "snapshot",
                   .start = serializable_->At(snapshot.start),
                   .end = serializable_->At(snapshot.end),
                   .outcome = CallOutcome::kOk,
                   .revision = snapshot.revision};
    if (snapshot.node) read.node = static_cast<std::uint32_t>(*snapshot.node + 1);
    read.fields["kvs"] = SerializableKeysIn(*restored, /*prefix=*/"");
    read.fields["may_lack"] = snapshot.may_lack;
    serializable_->Write(std::move(read));
  }
  if (!snapshot.state) return absl::OkStatus();
  return Annotate(CompareRestoredKeys(*snapshot.state, *restored), snapshot.path);
}

absl::Status RestoreCheck::CheckBackups(const std::string& directory) {
  std::error_code error;
  // Listed first, since the members keep taking backups.
  const std::vector<std::filesystem::path> paths(std::filesystem::directory_iterator(directory, error),
                                                 std::filesystem::directory_iterator());
  if (error) return absl::UnavailableError(fmt::format("cannot list {}: {}", directory, error.message()));
  for (const std::filesystem::path& path : paths) {
    // Retention spares a renamed backup, but may have deleted it already.
    const std::string kept = fmt::format("{}/kept-{}", directory, path.filename().string());
    if (path.extension() != ".db" || !files::Rename(path, kept).ok()) continue;
    CAIRN_ASSIGN_OR_RETURN(const SavedSnapshot backup, VerifySnapshot(cluster_, kept));
    CAIRN_RETURN_IF_ERROR(CheckSnapshot(backup));
  }
  return absl::OkStatus();
}

}  // namespace cairn::jepsen
