#include "kv/archive/archive_reader.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <cerrno>
#include <cstdlib>
#include <filesystem>

#include "kv/archive/restore.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/range/range_iterator.h"
#include "raft/base/files.h"

namespace cairn::kv::archive {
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

class HistoryReader final : public ArchiveReader {
 public:
  HistoryReader(std::unique_ptr<ObjectStore> objects, Catalog catalog, Options options)
      : objects_(std::move(objects)), catalog_(std::move(catalog)), options_(std::move(options)) {}

  absl::Status ChooseHistory() {
    const auto& all = catalog_.histories;
    if (options_.history.empty() && std::ranges::count(all, options_.cluster_id, &pb::Manifest::cluster) == 1)
      options_.history = catalog_.IdOf(*std::ranges::find(all, options_.cluster_id, &pb::Manifest::cluster));
    if (options_.history.empty() && options_.cluster_id != 0 && all.size() == 1) {
      return absl::InvalidArgumentError(
          "the archive is that of another cluster; to use it, name its history with --archive-history:" +
          catalog_.Describe());
    }
    CAIRN_ASSIGN_OR_RETURN(newest_, Find(std::nullopt));
    return absl::OkStatus();
  }

  [[nodiscard]] Revision first_revision() const override {
    return Revision{newest_.span->bases(0).position().revision()};
  }
  [[nodiscard]] Revision last_revision() const override { return newest_.revision; }

  absl::StatusOr<Revision> Resolve(const Moment& moment, WallTime now) override {
    CAIRN_ASSIGN_OR_RETURN(const Target target, Find(moment, now));
    return target.revision;
  }

  absl::Status ForEachKey(const KeyRange& range, Revision at, KeyVisitor visit) override {
    CAIRN_ASSIGN_OR_RETURN(const Target target, Find(at));
    std::error_code error;
    std::string scratch = std::filesystem::temp_directory_path(error) / "cairn-archive-XXXXXX";
    if (error || ::mkdtemp(scratch.data()) == nullptr)
      return absl::ErrnoToStatus(error ? error.value() : errno, "cannot create a directory in TMPDIR");
    const absl::Cleanup remove = [&scratch] { files::RemoveTree(scratch); };
    ArchiveRestoreOptions options{.revision_bump = 0, .progress = options_.progress};
    options.members.config.voters.emplace_back(1);  // A store without members cannot be opened.
    options.members.members.push_back({.id = raft::NodeId{1}});
    CAIRN_RETURN_IF_ERROR(RestoreTarget(*objects_, catalog_, target, scratch + "/store", options).status());
    return VisitRestoredKeys(scratch + "/store", range, visit);
  }

  absl::Status ForEachChange(const KeyRange& range, Revision after, Revision through,
                             ChangeVisitor visit) override {
    if (through <= after) return absl::OkStatus();
    CAIRN_ASSIGN_OR_RETURN(const Target from, Find(after));
    CAIRN_ASSIGN_OR_RETURN(const Target to, Find(through));
    if (from.span != to.span) {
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
  absl::StatusOr<Target> Find(const std::optional<Moment>& moment, WallTime now = kUnknownTime) {
    return FindTarget(*objects_, catalog_, options_.history, moment, now, options_.progress);
  }

  const std::unique_ptr<ObjectStore> objects_;
  const Catalog catalog_;
  Options options_;
  Target newest_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<ArchiveReader>> ArchiveReader::Open(std::unique_ptr<ObjectStore> objects,
                                                                   Options options) {
  CAIRN_ASSIGN_OR_RETURN(Catalog catalog, ReadCatalog(*objects));
  auto reader = std::make_unique<HistoryReader>(std::move(objects), std::move(catalog), std::move(options));
  CAIRN_RETURN_IF_ERROR(reader->ChooseHistory());
  return reader;
}

}  // namespace cairn::kv::archive
