#include <fmt/format.h>

#include <map>
#include <utility>
#include <vector>

#include "cmd/cairnctl/commands/history/timeline_command.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

constexpr Usage kHistoryUsage = {
    .path = "history",
    .arguments = "<key> [range_end]",
    .summary = "Lists the changes of keys, with revision, time, user and value",
    .details =
        "Oldest first. EXPIRE is a deletion by the expiry of a lease.\n"
        "A moment is a revision, an RFC 3339 time, or a duration before now.",
    .examples =
        "cairnctl history /app/config\n"
        "cairnctl history /app/ --prefix --from 1h -w jsonl\n"
        "cairnctl history /app/config --pretty   the changed lines of each version\n"
        "cairnctl history /app/config --archive s3://bucket/prod",
};

// Finds the version that each change replaced, for --pretty.
class PreviousVersions {
 public:
  // `cluster` is asked for what has not been listed, and is null for an archive, where that would unpack a
  // backup.
  explicit PreviousVersions(CommandContext* cluster) : cluster_(cluster) {}

  // Remembers `change`, and returns the version before it, or an empty message if that is unknown.
  mvccpb::KeyValue Exchange(const mvccpb::KeyValue& change) {
    if (bytes_ > kBytesMax) {
      listed_.clear();
      bytes_ = 0;
    }
    const auto [entry, added] = listed_.try_emplace(change.key());
    mvccpb::KeyValue previous = std::exchange(entry->second, change);
    bytes_ += change.ByteSizeLong() + (added ? sizeof(*entry) + change.key().size() : 0);
    bytes_ -= previous.ByteSizeLong();
    if (change.version() <= 1) return {};
    if (previous.create_revision() == change.create_revision() && previous.version() + 1 == change.version())
      return previous;
    if (cluster_ == nullptr) return {};
    pb::RangeRequest request;
    request.set_key(change.key());
    request.set_revision(change.mod_revision() - 1);
    const auto found = cluster_->client().kv().Get(request, cluster_->call_options());
    // If that revision is compacted, the report shows the whole value.
    return found.ok() && !found->kvs().empty() ? found->kvs(0) : mvccpb::KeyValue();
  }

 private:
  static constexpr std::size_t kBytesMax = 32 << 20;

  CommandContext* const cluster_;
  std::map<std::string, mvccpb::KeyValue> listed_;
  std::size_t bytes_ = 0;
};

// Lists all changes that are kept. A single key starts, also after a gap, with the version that it had.
class KeptChanges {
 public:
  KeptChanges(CommandContext& context, KeyTimeline& past, const KeySelection& keys, ChangeReport& report,
              KeyTimeline::ChangeVisitor list)
      : context_(context), past_(past), keys_(keys), report_(report), list_(list) {}

  absl::Status List(kv::Revision to) {
    std::vector<KeyTimeline::Gap> missing;
    kv::Revision after{0};
    for (const KeyTimeline::Gap& gap : past_.Gaps()) {
      if (gap.after >= to) break;
      CAIRN_RETURN_IF_ERROR(ListSpan(after, gap.after));
      after = gap.through;
      if (gap.through <= gap.after) continue;
      if (!report_.json()) CAIRN_RETURN_IF_ERROR(report_.Flush());
      context_.Err(
          fmt::format("Warning: the archive has a gap. The changes of revisions {} to {} are missing.\n",
                      Next(gap.after), gap.through));
      missing.push_back(gap);
    }
    CAIRN_RETURN_IF_ERROR(ListSpan(after, to));
    if (!missing.empty()) report_.BeginList("gaps");
    for (const KeyTimeline::Gap& gap : missing) report_.Gap(gap.after, gap.through);
    return absl::OkStatus();
  }

 private:
  absl::Status ListSpan(kv::Revision after, kv::Revision through) {
    const kv::Revision start = std::max(after, past_.oldest());
    bool needs_initial = keys_.span.end.empty() && start > kv::kFirstRevision;
    const auto list = [&](const mvccpb::KeyValue& kv, const kv::Stamp& stamp) -> absl::Status {
      // A key that is created had no version, which saves unpacking a base backup.
      if (std::exchange(needs_initial, false) && kv.version() != 1 && kv.mod_revision() > start.value())
        CAIRN_RETURN_IF_ERROR(ListInitial(start));
      return ListChange(kv, stamp);
    };
    CAIRN_RETURN_IF_ERROR(past_.ForEachChange(keys_, after, through, list));
    return needs_initial ? ListInitial(start) : absl::OkStatus();
  }

  absl::Status ListInitial(kv::Revision start) {
    absl::Status status = past_.ForEachKey(keys_, start, [this](const mvccpb::KeyValue& kv) {
      return kv.mod_revision() > listed_ ? ListChange(kv, {}) : absl::OkStatus();
    });
    if (!absl::IsDataLoss(status)) return status;
    return Annotate(
        status,
        fmt::format("cannot read the key at revision {0} (--from {0} lists its later changes)", start));
  }

  absl::Status ListChange(const mvccpb::KeyValue& kv, const kv::Stamp& stamp) {
    listed_ = kv.mod_revision();
    return list_(kv, stamp);
  }

  CommandContext& context_;
  KeyTimeline& past_;
  const KeySelection& keys_;
  ChangeReport& report_;
  const KeyTimeline::ChangeVisitor list_;
  std::int64_t listed_ = 0;  // The last revision in the report.
};

struct HistoryFlags {
  TimelineFlags timeline;

  void AddTo(FlagSet& flags) {
    timeline.AddTo(flags, "list the changes after this moment; default: all that are kept",
                   "list the changes up to this moment; default: now");
  }
};

absl::StatusOr<kv::Revision> ResolveStart(const Timelines& timelines, const kv::Moment& moment) {
  CAIRN_ASSIGN_OR_RETURN(const TimelinePoint start, timelines.StartAt(moment));
  return start.revision;
}

absl::StatusOr<kv::Revision> ResolveEnd(const Timelines& timelines, const kv::Moment& moment) {
  CAIRN_ASSIGN_OR_RETURN(const TimelinePoint end, timelines.At(moment));
  return end.revision;
}

absl::Status ListHistory(CommandContext& context, const TimelineQuery& query, ChangeReport& report,
                         const HistoryFlags& flags) {
  CAIRN_ASSIGN_OR_RETURN(const Timelines timelines,
                         OpenTimelines(context, flags.timeline, /*needs_cluster=*/false, query.keys.span));
  KeyTimeline& past = timelines.past();
  CAIRN_ASSIGN_OR_RETURN(const kv::Revision from,
                         query.from ? ResolveStart(timelines, *query.from) : past.oldest());
  CAIRN_ASSIGN_OR_RETURN(const kv::Revision to, query.to ? ResolveEnd(timelines, *query.to) : past.newest());
  if (from > to)
    return BadArguments(fmt::format("--from (revision {}) is after --to (revision {})", from, to));
  if (!query.from && from > kv::kFirstRevision)
    context.Err(fmt::format("The history starts at revision {}.\n", from));
  if (timelines.archive != nullptr && to == past.newest())
    context.Err(fmt::format("The archive ends at revision {}.\n", to));
  report.Field("from", from.value());
  report.Field("to", to.value());
  report.BeginList("changes");
  PreviousVersions previous(timelines.cluster != nullptr ? &context : nullptr);
  const auto list = [&](const mvccpb::KeyValue& kv, const kv::Stamp& stamp) {
    return report.Change(kv, stamp, report.pretty() ? previous.Exchange(kv) : mvccpb::KeyValue());
  };
  CAIRN_RETURN_IF_ERROR(query.from ? past.ForEachChange(query.keys, from, to, list)
                                   : KeptChanges(context, past, query.keys, report, list).List(to));
  if (report.empty()) context.Err(query.keys.HintIfNothingFound());
  return report.Finish();
}

absl::Status RunHistory(CommandContext& context, const Arguments& arguments, const HistoryFlags& flags) {
  return RunTimelineQuery(context, arguments, flags.timeline, {.command = kHistoryUsage.path},
                          [&](const TimelineQuery& query, ChangeReport& report) {
                            return ListHistory(context, query, report, flags);
                          });
}

}  // namespace

constexpr CliCommand kHistoryCommand = {kHistoryUsage, WithFlags<HistoryFlags, RunHistory>};

}  // namespace cairn::ctl
