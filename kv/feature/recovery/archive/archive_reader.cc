#include "kv/feature/recovery/archive/archive_reader.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "kv/feature/recovery/archive/find_target.h"
#include "kv/feature/recovery/archive/restore.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/range/range_iterator.h"
#include "kv/store/stamps/resolve_time.h"
#include "raft/base/files.h"

namespace cairn::kv::recovery::archive {
namespace {

absl::Status VisitRestoredKeys(const std::string& path, const KeyRange& range,
                               ArchiveReader::KeyVisitor visit) {
  const StoreOptions options;
  DiskStoreDirectory directory(path, options);
  CAIRN_ASSIGN_OR_RETURN(OpenedStore store, directory.OpenCurrent());
  CAIRN_ASSIGN_OR_RETURN(const auto generation, Generation::Open(std::move(store), options, nullptr));
  CAIRN_ASSIGN_OR_RETURN(const View view, View::Take(generation));
  KeyBudget budget = KeyBudget::Unlimited();
  RangeIterator keys(view, range, schema::EndOf(view.current()), budget);
  for (; keys.Valid(); keys.Next()) {
    CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view.RecordOf(keys.info()));
    const std::optional<KeyValueView> kv = DecodeKeyValue(record.bytes());
    if (!kv) return schema::MissingRecord(keys.info().id);
    CAIRN_RETURN_IF_ERROR(visit(*kv));
  }
  return keys.status();
}

// The evidence that a history is a cluster's past, weakest first.
enum class HistoryMatch : std::uint8_t { kNone, kSharedMember, kSameLastRevision };

absl::StatusOr<HistoryMatch> MatchHistory(const pb::Manifest& history,
                                          const ArchiveReader::Options& cluster) {
  if (cluster.cluster_id == 0 || history.cluster() != cluster.cluster_id) return HistoryMatch::kNone;
  // A copy of a data directory has the same members, but writes its revisions at other times.
  CAIRN_ASSIGN_OR_RETURN(const std::optional<WallTime> written,
                         cluster.time_of(Revision{EndOf(history).revision()}));
  if (!written) return HistoryMatch::kNone;
  const WallTime archived{history.fingerprint().time()};
  if (*written != kUnknownTime && archived != kUnknownTime)
    return *written == archived ? HistoryMatch::kSameLastRevision : HistoryMatch::kNone;
  const bool shared = std::ranges::any_of(history.members(), [&](const pb::Manifest::Member& member) {
    return std::ranges::count(cluster.incarnations, member.incarnation()) > 0;
  });
  return shared ? HistoryMatch::kSharedMember : HistoryMatch::kNone;
}

class HistoryReader final : public ArchiveReader {
 public:
  HistoryReader(std::unique_ptr<ObjectStore> objects, Catalog catalog, Options options)
      : objects_(std::move(objects)), catalog_(std::move(catalog)), options_(std::move(options)) {}

  absl::Status ChooseHistory() {
    own_ = options_.history.empty() && options_.cluster_id != 0;
    if (own_) {
      CAIRN_ASSIGN_OR_RETURN(options_.history, FindOwnHistory());
    }
    CAIRN_ASSIGN_OR_RETURN(newest_, Find(std::nullopt));
    if (own_) return absl::OkStatus();
    // A history is often named because it is that of a copy, so a shared member does not count.
    CAIRN_ASSIGN_OR_RETURN(const HistoryMatch match, MatchHistory(*newest_.manifest, options_));
    own_ = match == HistoryMatch::kSameLastRevision;
    return absl::OkStatus();
  }

  [[nodiscard]] bool is_own() const override { return own_; }
  [[nodiscard]] Revision first_revision() const override { return Revision{start().revision()}; }
  [[nodiscard]] Revision last_revision() const override { return newest_.revision; }

  [[nodiscard]] std::vector<Gap> Gaps() const override {
    std::vector<Gap> gaps;
    const auto& spans = newest_.manifest->spans();
    for (int i = 1; i < spans.size() && !spans[i].bases().empty(); ++i) {
      gaps.push_back({.after = Revision{spans[i - 1].end().revision()},
                      .through = Revision{spans[i].bases(0).position().revision()}});
    }
    return gaps;
  }

  absl::StatusOr<Revision> Resolve(const Moment& moment, WallTime now) override {
    const absl::StatusOr<Target> target = Find(moment, now);
    if (target.ok()) return target->revision;
    const bool was_empty =
        absl::IsOutOfRange(target.status()) && first_revision() == kFirstRevision &&
        !std::holds_alternative<Revision>(moment) &&
        TimeOfMoment(moment, now).value() < std::min(start().time(), newest_.span->end().time());
    return was_empty ? Annotate(target.status(), kClusterWasEmpty) : target.status();
  }

  absl::Status ForEachKey(const KeyRange& range, Revision at, KeyVisitor visit) override {
    CAIRN_ASSIGN_OR_RETURN(const Target target, Find(at));
    std::error_code error;
    std::string scratch = std::filesystem::temp_directory_path(error) / "cairn-archive-XXXXXX";
    if (error || ::mkdtemp(scratch.data()) == nullptr)
      return absl::ErrnoToStatus(error ? error.value() : errno, "cannot create a directory in TMPDIR");
    const absl::Cleanup remove = [&scratch] { files::RemoveTree(scratch); };
    ArchiveRestoreOptions options{.revision_bump = 0, .progress = options_.progress, .keys_only = true};
    options.members.config.voters.emplace_back(1);  // A store without members cannot be opened.
    options.members.members.push_back({.id = raft::NodeId{1}});
    CAIRN_RETURN_IF_ERROR(RestoreTarget(*objects_, catalog_, target, scratch + "/store", options).status());
    return VisitRestoredKeys(scratch + "/store", range, visit);
  }

  absl::Status ForEachChange(const KeyRange& range, Revision after, Revision through,
                             ChangeVisitor visit) override {
    if (through <= after) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const Target from, Find(after));
    CAIRN_ASSIGN_OR_RETURN(Target to, Find(through));
    to.span = from.span;  // The next span may start at the revision where this one ends.
    if (through.value() > to.span->end().revision()) {
      return absl::OutOfRangeError(fmt::format("the archive has a gap between revisions {} and {}:{}", after,
                                               through, catalog_.Describe()));
    }
    return ForEachRecord(*objects_, to, *BasesFor(from).front(), options_.progress,
                         [&](const pb::Record& record) {
                           if (IsRow(record) || record.revision() <= after.value()) return absl::OkStatus();
                           const KeyValueView kv = KeyValueOf(record);
                           return range.Contains(kv.key) ? visit(kv, StampOf(record)) : absl::OkStatus();
                         });
  }

 private:
  [[nodiscard]] const pb::Position& start() const { return newest_.manifest->spans(0).bases(0).position(); }

  // Empty if several match equally.
  [[nodiscard]] absl::StatusOr<std::string> FindOwnHistory() const {
    CAIRN_ASSIGN_OR_RETURN(const std::vector<const pb::Manifest*> histories, catalog_.Find(""));
    HistoryMatch best = HistoryMatch::kNone;
    std::string id;
    for (const pb::Manifest* history : histories) {
      CAIRN_ASSIGN_OR_RETURN(const HistoryMatch match, MatchHistory(*history, options_));
      if (match >= best) id = match > best ? catalog_.IdOf(*history) : "";
      best = std::max(best, match);
    }
    if (best != HistoryMatch::kNone) return id;
    return absl::InvalidArgumentError(
        "the archive is that of another cluster, or the member cannot confirm it as its own; to use it, name "
        "its history with --archive-history:" +
        catalog_.Describe());
  }

  absl::StatusOr<Target> Find(const std::optional<Moment>& moment, WallTime now = kUnknownTime) {
    return FindTarget(*objects_, catalog_, options_.history, moment, now, options_.progress);
  }

  const std::unique_ptr<ObjectStore> objects_;
  const Catalog catalog_;
  Options options_;
  Target newest_;
  bool own_ = false;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ArchiveReader>> ArchiveReader::Open(std::unique_ptr<ObjectStore> objects,
                                                                   Options options) {
  CAIRN_ASSIGN_OR_RETURN(Catalog catalog, ReadCatalog(*objects));
  auto reader = std::make_unique<HistoryReader>(std::move(objects), std::move(catalog), std::move(options));
  CAIRN_RETURN_IF_ERROR(reader->ChooseHistory());
  return reader;
}

}  // namespace cairn::kv::recovery::archive
