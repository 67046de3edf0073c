#include "kv/etcd/format/import_index.h"

#include <absl/strings/str_cat.h>

#include <memory>
#include <utility>

#include "kv/store/key_budget.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

constexpr std::string_view kIndexStep = "indexing keys";
constexpr std::uint64_t kMergeStepKeys = 100'000;
constexpr char kSameLease = '=';
constexpr char kOtherLease = '!';

SortedRuns::Options SortOptions(const std::string& scratch, std::size_t bytes) {
  return {.bytes = bytes, .open_file = [scratch] { return ScratchFile::Open(scratch, /*reserve=*/0); }};
}

absl::Status FinishSort(SortedRuns& sort, absl::FunctionRef<absl::Status()> report) {
  while (true) {
    KeyBudget budget(kMergeStepKeys);
    CAIRN_ASSIGN_OR_RETURN(const bool finished, sort.Finish(budget));
    if (finished) return absl::OkStatus();
    CAIRN_RETURN_IF_ERROR(report());
  }
}

}  // namespace

ImportIndex::ImportIndex(const std::string& scratch, std::size_t sort_bytes)
    : by_key_(std::make_unique<SortedRuns>(SortOptions(scratch, sort_bytes))),
      by_revision_(SortOptions(scratch, sort_bytes)) {}

// An entry is a row of `versions`, key and value. No key is a prefix of another, so the value does not affect
// the order, and `position` is free to hold the key's length.
absl::Status ImportIndex::Add(std::string_view key, const VersionInfo& version) {
  ++versions_;
  const std::string row = schema::HistoryKey(key, version.id);
  return by_key_->Add({.value = absl::StrCat(row, schema::EncodeVersion(version)), .position = row.size()});
}

absl::Status ImportIndex::Write(OrderedKv& kv, VisitLive visit, const Progress& progress) {
  std::uint64_t done = 0;
  const auto report = [&] { return progress(kIndexStep, done, versions_); };
  CAIRN_RETURN_IF_ERROR(FinishSort(*by_key_, report));
  const std::unique_ptr<BulkWrite> rows = kv.NewBulkWrite();
  for (; by_key_->front() != nullptr; ++done) {
    CAIRN_RETURN_IF_ERROR(report());
    CAIRN_RETURN_IF_ERROR(WriteVersion(*by_key_->front(), *rows, visit));
    CAIRN_RETURN_IF_ERROR(by_key_->PopFront());
  }
  CAIRN_ASSERT(done == versions_, "sorted {} of {} versions", done, versions_);
  by_key_.reset();  // Frees its disk space before the records are written.
  CAIRN_RETURN_IF_ERROR(rows->Finish());
  return FinishSort(by_revision_, report);
}

absl::Status ImportIndex::WriteVersion(const SortKey& entry, BulkWrite& rows, VisitLive visit) {
  const std::string_view history_row = std::string_view(entry.value).substr(0, entry.position);
  const std::string_view latest_row = history_row.substr(0, history_row.size() - schema::kRevisionBytes);
  const std::string_view encoded = std::string_view(entry.value).substr(entry.position);
  CAIRN_ASSIGN_OR_RETURN(const VersionInfo version, schema::DecodeVersion(encoded));
  const VersionInfo newer = std::exchange(last_, version);
  if (latest_row == last_row_) {
    CAIRN_ASSERT(version.id < newer.id, "revision {} sorted after {}", version.id.main.value(),
                 newer.id.main.value());
    CAIRN_RETURN_IF_ERROR(rows.Put(Family::kVersions, history_row, encoded));
    if (version.deletion) return absl::OkStatus();
    return by_revision_.Add(
        {.number = newer.id.main.value(),
         .value = schema::RevisionKey(newer.id) + (newer.lease == version.lease ? kSameLease : kOtherLease),
         .id = version.id});
  }
  CAIRN_ASSERT(latest_row > last_row_, "the keys are out of order");
  last_row_ = latest_row;
  CAIRN_RETURN_IF_ERROR(rows.Put(Family::kIndex, latest_row, encoded));
  if (version.deletion) return absl::OkStatus();
  std::string unescaped;
  CAIRN_ASSIGN_OR_RETURN(const std::string_view key, schema::UserKeyOf(latest_row, unescaped));
  return visit(key, version);
}

absl::StatusOr<ImportIndex::Replaced> ImportIndex::TakeReplaced(RevisionId id) {
  const SortKey* link = by_revision_.front();
  if (link == nullptr || !link->value.starts_with(schema::RevisionKey(id))) return Replaced{};
  const Replaced replaced{.id = link->id, .same_lease = link->value.back() == kSameLease};
  CAIRN_ASSERT(link->id < id, "revision {} replaces {}", id.main.value(), link->id.main.value());
  CAIRN_RETURN_IF_ERROR(by_revision_.PopFront());
  return replaced;
}

}  // namespace cairn::kv::etcd
