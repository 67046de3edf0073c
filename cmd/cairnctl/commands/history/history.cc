#include <fmt/format.h>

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
        "cairnctl history /app/ --prefix --from 1h -w json\n"
        "cairnctl history /app/config --archive s3://bucket/prod",
};

// Lists all changes that are kept. A single key starts with the version that it had before them.
absl::Status ListKeptChanges(Timeline& past, const KeySelection& keys, kv::Revision to,
                             ChangeReport& report) {
  mvccpb::KeyValue initial;
  if (keys.span.end.empty() && past.oldest() > kv::kFirstRevision) {
    CAIRN_RETURN_IF_ERROR(past.ForEachKey(keys, past.oldest(), [&initial](const mvccpb::KeyValue& kv) {
      initial = kv;
      return absl::OkStatus();
    }));
  }
  const auto list = [&](const mvccpb::KeyValue& kv, const kv::Stamp& stamp) -> absl::Status {
    if (IsLive(initial) && initial.mod_revision() < kv.mod_revision())
      CAIRN_RETURN_IF_ERROR(report.Change(initial, {}));
    initial.Clear();
    return report.Change(kv, stamp);
  };
  CAIRN_RETURN_IF_ERROR(past.ForEachChange(keys, kv::Revision{0}, to, list));
  return IsLive(initial) ? report.Change(initial, {}) : absl::OkStatus();
}

class HistoryCommand final : public TimelineCommand {
 public:
  const Usage& usage() const override { return kHistoryUsage; }
  void AddFlags(FlagSet& flags) override {
    AddTimelineFlags(flags, "list the changes after this moment; default: all that are kept",
                     "list the changes up to this moment; default: now");
  }

 private:
  static absl::StatusOr<kv::Revision> ResolveStart(const Timelines& timelines, const kv::Moment& moment) {
    CAIRN_ASSIGN_OR_RETURN(const TimelinePoint start, timelines.StartAt(moment));
    return start.revision;
  }

  absl::Status Execute(CommandContext& context, const Query& query, ChangeReport& report) override {
    CAIRN_ASSIGN_OR_RETURN(const Timelines timelines, OpenTimelines(context, /*needs_cluster=*/false));
    Timeline& past = timelines.past();
    CAIRN_ASSIGN_OR_RETURN(const kv::Revision from,
                           query.from ? ResolveStart(timelines, *query.from) : past.oldest());
    CAIRN_ASSIGN_OR_RETURN(const kv::Revision to, query.to ? past.Resolve(*query.to) : past.newest());
    if (from > to)
      return BadArguments(fmt::format("--from (revision {}) is after --to (revision {})", from, to));
    if (!query.from && from > kv::kFirstRevision)
      context.Err(fmt::format("The history starts at revision {}.\n", from));
    report.Field("from", from.value());
    report.Field("to", to.value());
    report.BeginList("changes");
    const auto list = [&report](const mvccpb::KeyValue& kv, const kv::Stamp& stamp) {
      return report.Change(kv, stamp);
    };
    CAIRN_RETURN_IF_ERROR(query.from ? past.ForEachChange(query.keys, from, to, list)
                                     : ListKeptChanges(past, query.keys, to, report));
    if (report.empty()) context.Err(query.keys.HintIfNothingFound());
    return report.Finish();
  }
};

}  // namespace

std::unique_ptr<Command> NewHistoryCommand() { return std::make_unique<HistoryCommand>(); }

}  // namespace cairn::ctl
