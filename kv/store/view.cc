#include "kv/store/view.h"

#include <algorithm>
#include <string>
#include <utility>

#include "kv/store/schema/version_rows.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {

Bytes FoundRecord::Share(std::shared_ptr<Generation> generation) && {
  const std::string_view view = change_.record;
  if (pinned_ == nullptr)
    return owner_ != nullptr ? Bytes{.owner = owner_, .view = view} : Bytes::Own(std::string(view));
  // `pinned` points into the generation's store and must be destroyed first.
  struct Owner {
    std::shared_ptr<Generation> generation;
    std::unique_ptr<PinnedValue> pinned;
  };
  return {.owner = std::make_shared<Owner>(std::move(generation), std::move(pinned_)), .view = view};
}

absl::StatusOr<View> View::Take(const std::shared_ptr<Generation>& generation, bool in_memory) {
  while (true) {
    const Revision current = generation->current();
    View view(generation, current);
    view.snapshot_ = in_memory ? view.kv().NewSnapshotInMemory() : view.kv().NewSnapshot();
    // Read after the snapshot. History is removed only after its compact revision is published, so anything
    // missing from the snapshot is below this one.
    view.compacted_ = generation->compacted();
    view.records_ = generation->records().Pin();
    if (view.compacted_ <= current) return view;
    // A compaction passed the revision before the snapshot was taken; retry.
    CAIRN_PROBE("view_overtaken_by_compaction");
  }
}

View View::ForWriter(std::shared_ptr<Generation> generation, const std::vector<Event>& pending) {
  const Revision current = generation->current();
  View view(std::move(generation), current);
  view.pending_ = &pending;
  return view;
}

absl::StatusOr<std::optional<VersionInfo>> View::Lookup(std::string_view key, RevisionId at) const {
  absl::StatusOr<std::optional<VersionInfo>> found = LastChange(key, at);
  if (found.ok() && *found && (*found)->deletion) found->reset();
  return found;
}

absl::StatusOr<std::optional<VersionInfo>> View::LastChange(std::string_view key, RevisionId at) const {
  // Each table's versions are newer than those in the following tables and on disk.
  std::optional<VersionInfo> found;
  for (const auto& table : tables_->unwritten) {
    found = table->Newest(key, at);
    if (found) break;
  }
  if (!found && tables_->hot_keys != nullptr) found = tables_->hot_keys->Newest(key, at);
  if (!found) return LookupInFamily(key, at);
  return found;
}

absl::StatusOr<std::optional<VersionInfo>> View::LookupInFamily(std::string_view key, RevisionId at) const {
  CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> latest, Latest(key));
  if (!latest || latest->id <= at) return latest;
  return schema::OlderVersion(kv(), snapshot(), key, at);
}

absl::StatusOr<std::optional<VersionInfo>> View::Latest(std::string_view key) const {
  const std::string row = schema::LatestKey(key);
  const auto found = std::ranges::lower_bound(prefetched_.rows, row);
  if (found == prefetched_.rows.end() || *found != row) return schema::LatestVersion(kv(), snapshot(), row);
  return prefetched_.latest[static_cast<std::size_t>(found - prefetched_.rows.begin())];
}

void View::PrefetchKeys(std::vector<std::string_view> keys) {
  const KeyTable& growing = *tables_->unwritten.front();
  growing.FilterAbsent(keys);
  if (keys.empty()) return;
  const std::vector<std::string_view> fresh = keys;
  for (const auto& frozen : std::span(tables_->unwritten).subspan(1)) frozen->FilterAbsent(keys);
  if (tables_->hot_keys != nullptr) tables_->hot_keys->FilterAbsent(keys);
  if (keys.size() > 1) prefetched_ = PrefetchRows(keys).value_or(PrefetchedRows{});
  growing.PrefetchInsertPositions(fresh);  // Last, because the reads evict CPU cache lines.
}

absl::StatusOr<View::PrefetchedRows> View::PrefetchRows(std::span<const std::string_view> keys) const {
  PrefetchedRows ahead;
  ahead.rows.reserve(keys.size());
  for (const std::string_view key : keys) ahead.rows.push_back(schema::LatestKey(key));
  std::ranges::sort(ahead.rows);
  const auto repeated = std::ranges::unique(ahead.rows);
  ahead.rows.erase(repeated.begin(), repeated.end());
  // These keys are about to enter the active table, so their blocks need no caching. The values are too small
  // to reach MultiGet()'s size limit.
  CAIRN_ASSIGN_OR_RETURN(const auto values,
                         kv().MultiGet(Family::kIndex, ahead.rows, snapshot(), CacheUse::kBypass));
  ahead.latest.resize(values.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    if (values[i] == nullptr) continue;
    CAIRN_ASSIGN_OR_RETURN(ahead.latest[i], schema::DecodeVersion(values[i]->bytes()));
  }
  return ahead;
}

absl::StatusOr<std::optional<FoundRecord>> View::Record(RevisionId id) const {
  if (pending_ != nullptr && !pending_->empty() && pending_->front().id <= id) {
    const auto found =
        std::lower_bound(pending_->begin(), pending_->end(), id,
                         [](const Event& event, RevisionId wanted) { return event.id < wanted; });
    if (found != pending_->end() && found->id == id) {
      return FoundRecord(
          found->record.owner(),
          {.deletion = found->deletion, .previous = found->previous, .record = found->record.bytes()});
    }
  }
  const std::shared_ptr<const RecordCache::Contents> now =
      records_ == nullptr ? generation_->records().Pin() : nullptr;
  const std::string_view cached = (now != nullptr ? *now : *records_).Find(id);
  if (!cached.empty()) {
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cached));
    return FoundRecord(now, change);
  }
  CAIRN_ASSIGN_OR_RETURN(auto pinned, kv().Get(Family::kRevisions, schema::RevisionKey(id), snapshot()));
  if (pinned == nullptr) return std::nullopt;
  generation_->records().Insert(id, pinned->bytes());
  CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(pinned->bytes()));
  return FoundRecord(std::move(pinned), change);
}

absl::StatusOr<FoundRecord> View::RecordOf(const VersionInfo& info) const {
  CAIRN_ASSIGN_OR_RETURN(std::optional<FoundRecord> found, Record(info.id));
  if (!found) return schema::MissingRecord(info.id);
  return *std::move(found);
}

absl::StatusOr<std::vector<std::optional<FoundRecord>>> View::RecordsOf(
    std::span<const VersionInfo> infos) const {
  std::vector<std::optional<FoundRecord>> found(infos.size());
  if (pending_ != nullptr) return found;  // Some records may still be in the open batch.
  for (const VersionInfo& info : infos) records_->PrefetchSlot(info.id);
  for (const VersionInfo& info : infos) records_->PrefetchRow(info.id);
  std::vector<std::size_t> missing;
  for (std::size_t i = 0; i < infos.size(); ++i) {
    const std::string_view cached = records_->Find(infos[i].id);
    if (cached.empty()) {
      missing.push_back(i);
    } else {
      CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cached));
      found[i].emplace(change);
    }
  }
  if (missing.empty()) return found;
  std::ranges::sort(missing, {}, [infos](std::size_t i) { return infos[i].id; });
  std::vector<std::string> keys;
  keys.reserve(missing.size());
  for (const std::size_t i : missing) keys.push_back(schema::RevisionKey(infos[i].id));
  CAIRN_ASSIGN_OR_RETURN(auto pinned, kv().MultiGet(Family::kRevisions, keys, snapshot()));
  for (std::size_t n = 0; n < missing.size(); ++n) {
    if (pinned[n] == nullptr) continue;
    generation_->records().Insert(infos[missing[n]].id, pinned[n]->bytes());
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(pinned[n]->bytes()));
    found[missing[n]].emplace(std::move(pinned[n]), change);
  }
  return found;
}

}  // namespace cairn::kv
