#include "jepsen/run/restore_check.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <nlohmann/json.hpp>
#include <system_error>
#include <utility>

#include "jepsen/cluster/cairnctl.h"
#include "jepsen/workload/workloads.h"
#include "raft/base/files.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "raft/json/json.h"
#include "raft/thread/thread.h"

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
  ++revisions_;
  const std::int64_t revision = expected.header().revision();
  std::vector<std::string> arguments = {fmt::format("--to={}", revision), "--bump-revision=0"};
  for (const std::string& flag : cluster_.archive().flags()) arguments.push_back(flag);
  CAIRN_ASSIGN_OR_RETURN(const State restored, Restore(arguments, revision));
  return CompareRestoredKeys(expected, restored);
}

absl::Status RestoreCheck::CheckSnapshot(const SavedSnapshot& snapshot) {
  std::vector<std::string> arguments = {snapshot.path, "--bump-revision=0"};
  arguments.append_range(snapshot.flags);
  const absl::StatusOr<State> restored = Restore(arguments, snapshot.revision);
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
    CAIRN_ASSIGN_OR_RETURN(const SavedSnapshot backup,
                           VerifySnapshot(cluster_, kept, {cluster_.archive().key_flag()}));
    CAIRN_RETURN_IF_ERROR(CheckSnapshot(backup));
  }
  return absl::OkStatus();
}

absl::Status ArchiveCheck::Start() {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Span> spans, AwaitArchived(1));
  first_revision_ = spans.front().first;
  thread_ = Thread("torture-sample", [this](const std::stop_token& stop) { Sample(stop); });
  return absl::OkStatus();
}

// Reservoir sampling, with spares for those that fall into gaps.
void ArchiveCheck::Sample(const std::stop_token& stop) {
  Rng rng(options_.seed);
  std::int64_t last = first_revision_;
  for (std::uint64_t seen = 0; !stop.stop_requested() && Pause(std::chrono::milliseconds(rng.Below(600)));) {
    absl::StatusOr<State> state = ReadAllKeys(cluster_, 0);
    if (!state.ok() || state->header().revision() == last) continue;
    last = state->header().revision();
    const std::uint64_t place = rng.Below(++seen);
    if (place <= samples_.size())
      samples_.insert(samples_.begin() + static_cast<std::ptrdiff_t>(place), *std::move(state));
    if (samples_.size() > 3 * options_.restores) samples_.pop_back();
  }
}

std::vector<std::string> ArchiveCheck::WithArchive(std::vector<std::string> arguments) const {
  for (const std::string& flag : cluster_.archive().flags()) arguments.push_back(flag);
  return arguments;
}

absl::StatusOr<std::vector<ArchiveCheck::Span>> ArchiveCheck::ReadSpans() const {
  CAIRN_ASSIGN_OR_RETURN(const std::string output,
                         Cairnctl(cluster_).Run(WithArchive({"archive", "status", "-w", "json"})));
  try {
    const nlohmann::json histories = ParseJson(output).at("histories");
    if (histories.size() != 1)
      return absl::InternalError(fmt::format("one cluster wrote {} histories", histories.size()));
    std::vector<Span> spans;
    for (const nlohmann::json& span : histories[0].at("spans"))
      spans.push_back({.first = span.at("first_revision"), .last = span.at("last_revision")});
    return spans;
  } catch (const nlohmann::json::exception& error) {
    return absl::InternalError(fmt::format("cannot read the archive's status {}: {}", output, error.what()));
  }
}

absl::StatusOr<std::vector<ArchiveCheck::Span>> ArchiveCheck::AwaitArchived(std::int64_t revision) {
  std::vector<Span> spans;
  CAIRN_RETURN_IF_ERROR(cluster_.Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(spans, ReadSpans());
    if (!spans.empty() && spans.back().last >= revision) return absl::OkStatus();
    return absl::UnavailableError(fmt::format("the archive does not reach revision {}", revision));
  }));
  return spans;
}

absl::Status ArchiveCheck::CheckGaps(const std::vector<Span>& spans) {
  if (spans.front().first > first_revision_)
    return absl::DataLossError(fmt::format("the archive lost the revisions before {}", spans.front().first));
  for (std::size_t i = 1; i < spans.size(); ++i) {
    if (ReadAllKeys(cluster_, spans[i - 1].last).ok())
      return absl::DataLossError(
          fmt::format("a gap follows revision {}, which is not compacted", spans[i - 1].last));
  }
  return absl::OkStatus();
}

absl::StatusOr<std::string> ArchiveCheck::Finish(RestoreCheck& restore_check) {
  thread_ = {};
  CAIRN_ASSIGN_OR_RETURN(const State last, ReadAllKeys(cluster_, 0));
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Span> spans, AwaitArchived(last.header().revision()));
  CAIRN_RETURN_IF_ERROR(CheckGaps(spans));
  samples_.insert(samples_.begin(), last);
  std::size_t restores = 0;
  for (const State& sample : samples_) {
    const std::int64_t revision = sample.header().revision();
    if (std::ranges::none_of(
            spans, [&](const Span& span) { return span.first <= revision && revision <= span.last; }))
      continue;
    const absl::Status checked = restore_check.CheckArchive(sample);
    // A restart during an outage loses the times of changes of users, and cairnctl then rejects the moment.
    if (&sample != &samples_.front() &&
        MessageOf(checked).find("Restore an earlier time") != std::string_view::npos)
      continue;
    CAIRN_RETURN_IF_ERROR(Annotate(checked, fmt::format("revision {}", revision)));
    if (++restores == options_.restores) break;
  }
  CAIRN_RETURN_IF_ERROR(Cairnctl(cluster_).Run(WithArchive({"archive", "verify"})).status());
  if (restores < 2) return absl::CancelledError("too few sampled revisions are outside of gaps");
  return fmt::format("{} restores, {} gaps", restores, spans.size() - 1);
}

}  // namespace cairn::jepsen
