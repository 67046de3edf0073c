#include "jepsen/run/archive_check.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>

#include "raft/base/files.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

namespace pb = kv::client::pb;

// Revision 0 is the newest.
absl::StatusOr<pb::RangeResponse> ReadAllKeys(Cluster& cluster, std::int64_t revision) {
  pb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(request.key());
  request.set_revision(revision);
  return cluster.client().kv().Get(request);
}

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

absl::Status ArchiveCheck::Start() {
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Span> spans, AwaitArchived(1));
  first_revision_ = spans.front().first;
  thread_ = std::jthread([this](const std::stop_token& stop) { Sample(stop); });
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

absl::StatusOr<std::string> ArchiveCheck::Cairnctl(std::vector<std::string> arguments) const {
  arguments.insert(arguments.begin(), options_.cairnctl);
  for (const std::string& flag : cluster_.archive().flags()) arguments.push_back(flag);
  Process process({.command = arguments, .log = options_.folder + "/logs/cairnctl.log"});
  const std::uint64_t seen = files::Size(process.log()).value_or(0);
  CAIRN_RETURN_IF_ERROR(process.Start());
  const ExitStatus end = process.Wait(std::chrono::minutes(10));
  CAIRN_ASSIGN_OR_RETURN(std::string output, files::ReadAll(process.log()));
  output.erase(0, seen);
  if (end.status == 0) return output;
  output.erase(0, output.size() - std::min<std::size_t>(output.size(), 400));
  return absl::InternalError(
      fmt::format("cairnctl {} {} {}: {}", arguments[1], arguments[2], end.description(), output));
}

absl::StatusOr<std::vector<ArchiveCheck::Span>> ArchiveCheck::ReadSpans() const {
  CAIRN_ASSIGN_OR_RETURN(const std::string output, Cairnctl({"archive", "status", "-w", "json"}));
  try {
    const nlohmann::json histories = nlohmann::json::parse(output).at("histories");
    if (histories.size() != 1)
      return absl::InternalError(fmt::format("one cluster wrote {} histories", histories.size()));
    std::vector<Span> spans;
    for (const nlohmann::json& span : histories[0].at("spans"))
      spans.push_back({.first = span.at("first_revision"), .last = span.at("last_revision")});
    return spans;
  } catch (const nlohmann::json::exception& error) {
    return absl::InternalError(fmt::format("cannot read the archive's status: {}", error.what()));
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

absl::Status ArchiveCheck::CheckRestore(const State& expected) const {
  const std::int64_t revision = expected.header().revision();
  const ClusterOptions single{.server = options_.server,
                              .nodes = 1,
                              .directory = options_.folder + "/data/restored",
                              .logs = options_.folder + "/logs",
                              .bare = true,
                              .secure = options_.secure,
                              .name_prefix = "restored"};
  files::RemoveTree(single.directory);
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<Cluster> restored, Cluster::Create(single));
  const NodeConfig& member = restored->node(0).config();
  const auto output = Cairnctl({"snapshot", "restore", fmt::format("--to={}", revision), "--bump-revision=0",
                                "--data-dir=" + restored->node(0).data(), "--name=" + member.name,
                                "--initial-cluster=" + member.name + "=" + member.peer_url(),
                                "--initial-advertise-peer-urls=" + member.peer_url()});
  CAIRN_RETURN_IF_ERROR(output.status());
  CAIRN_RETURN_IF_ERROR(restored->StartAll());
  CAIRN_RETURN_IF_ERROR(restored->WaitAllServing(std::chrono::minutes(1)));
  CAIRN_ASSIGN_OR_RETURN(const State then, ReadAllKeys(*restored, revision));
  CAIRN_RETURN_IF_ERROR(CompareRestoredKeys(expected, then));
  // Leases may have expired since the start, which only deletes keys.
  CAIRN_ASSIGN_OR_RETURN(const State now, ReadAllKeys(*restored, 0));
  if (now.header().revision() - revision > then.count() - now.count())
    return absl::DataLossError(fmt::format("the restore continues to revision {}", now.header().revision()));
  return absl::OkStatus();
}

absl::StatusOr<std::string> ArchiveCheck::Finish() {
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
    CAIRN_RETURN_IF_ERROR(Annotate(CheckRestore(sample), fmt::format("revision {}", revision)));
    if (++restores == options_.restores) break;
  }
  CAIRN_RETURN_IF_ERROR(Cairnctl({"archive", "verify"}).status());
  if (restores < 2) return absl::CancelledError("too few sampled revisions are outside of gaps");
  return fmt::format("{} restores, {} gaps", restores, spans.size() - 1);
}

}  // namespace cairn::jepsen
