#include "kv/feature/recovery/archive/change_source.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <ranges>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/rows.h"
#include "kv/store/schema/auth_rows.h"
#include "kv/store/stamps/read_stamps.h"
#include "raft/base/assert.h"
#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv::recovery::archive {
namespace {

constexpr Revision kLatestRevision{INT64_MAX};
constexpr std::size_t kFingerprintBytes = 4096;
constexpr std::size_t kRecordOverheadBytes = 128;

pb::Record RowRecord(std::string_view row, std::optional<std::string_view> value) {
  pb::Record record;
  record.set_row(std::string(row));
  record.set_removed(!value);
  if (value) record.set_value(std::string(*value));
  return record;
}

pb::Record Placed(pb::Record record, const pb::Position& position) {
  record.set_revision(position.revision());
  record.set_time(position.time());
  record.set_index(position.index());
  return record;
}

std::size_t JournalBytesOf(const pb::Record& record) {
  return 2 * kRecordOverheadBytes + record.row().size() + record.value().size();
}

// Collects the rows that schema::PutAuth() writes.
class RowCollector final : public WriteBatch {
 public:
  explicit RowCollector(Records& records) : records_(records) {}
  void Put(Family /*family*/, std::string_view key, std::string_view value) override {
    records_.push_back(RowRecord(key, value));
  }
  void Delete(Family /*family*/, std::string_view key) override {
    records_.push_back(RowRecord(key, std::nullopt));
  }
  void Clear() override { records_.clear(); }
  [[nodiscard]] std::size_t bytes() const override { return 0; }

 private:
  Records& records_;
};

absl::Status MissingRevision(Revision revision) {
  return absl::OutOfRangeError(fmt::format("revision {} was compacted before it was archived", revision));
}

absl::Status AddStamps(OrderedKv& kv, const KvSnapshot* snapshot, Records& records) {
  if (records.empty()) return absl::OkStatus();
  CAIRN_ASSIGN_OR_RETURN(const std::vector<StampRun> runs,
                         ReadStampsOf(kv, snapshot, Revision{records.front().revision()},
                                      Revision{records.back().revision()}, SIZE_MAX));
  auto run = runs.begin();
  for (pb::Record& record : records) {
    while (run != runs.end() && run->last.value() < record.revision()) ++run;
    if (run == runs.end() || run->first.value() > record.revision()) continue;
    record.set_time(run->stamp.time.value());
    if (!run->stamp.user.empty()) record.set_user(run->stamp.user);
    record.set_lease_expiry(run->stamp.lease_expiry);
  }
  return absl::OkStatus();
}

// Reads the stored changes from `next` on, and advances it.
absl::StatusOr<Records> ScanChanges(OrderedKv& kv, const KvSnapshot* snapshot, RevisionId& next,
                                    Revision through, std::size_t max_bytes) {
  const std::string from = schema::RevisionKey(next);
  const RevisionId end{.main = Next(through)};
  const auto cursor =
      kv.NewCursor(Family::kRevisions,
                   {.lower = from, .upper = schema::RevisionKey(end), .cache = CacheUse::kBypass}, snapshot);
  Records records;
  std::size_t bytes = 0;
  for (cursor->Seek(from); cursor->Valid(); cursor->Next()) {
    CAIRN_ASSIGN_OR_RETURN(next, schema::DecodeRevisionKey(cursor->key()));
    if (bytes >= max_bytes) break;
    CAIRN_ASSIGN_OR_RETURN(const schema::Change change, schema::DecodeChange(cursor->value()));
    pb::Record& record = records.emplace_back();
    record.set_revision(next.main.value());
    record.set_key_value(change.record.data(), change.record.size());
    if (change.previous) record.set_replaces(change.previous->main.value());
    bytes += kRecordOverheadBytes + change.record.size();
  }
  CAIRN_RETURN_IF_ERROR(cursor->status());
  if (!cursor->Valid()) next = end;
  CAIRN_RETURN_IF_ERROR(AddStamps(kv, snapshot, records));
  return records;
}

}  // namespace

std::shared_ptr<const ChangeSource::Snapshot> ChangeSource::TakeSnapshot(Revision last) {
  const std::shared_ptr<Generation> generation = generation_.lock();
  if (generation == nullptr) return nullptr;
  return std::make_shared<const Snapshot>(Snapshot{.generation = generation,
                                                   .rows = generation->kv().NewSnapshot(),
                                                   .first = intact_from_,
                                                   .last = last,
                                                   .taken = std::chrono::steady_clock::now()});
}

absl::StatusOr<std::shared_ptr<const ChangeSource::Snapshot>> ChangeSource::SnapshotWith(Revision revision) {
  const absl::MutexLock lock(&mu_);
  if (revision >= intact_from_) {
    if (auto snapshot = TakeSnapshot(kLatestRevision)) return snapshot;
    return absl::UnavailableError("the store is not open");
  }
  for (const auto& snapshot : std::views::reverse(snapshots_)) {
    if (snapshot->first <= revision) return snapshot;
  }
  return MissingRevision(revision);
}

absl::StatusOr<pb::Position> ChangeSource::PositionIn(const Snapshot& snapshot) const {
  CAIRN_ASSIGN_OR_RETURN(const schema::StateRow state,
                         schema::ReadMeta(snapshot.generation->kv(), schema::kStateRow, schema::DecodeState,
                                          schema::StateRow{}, snapshot.rows.get()));
  return PositionOf(state, now());
}

absl::StatusOr<pb::Position> ChangeSource::Position() {
  CAIRN_ASSIGN_OR_RETURN(const auto snapshot, SnapshotWith(kLatestRevision));
  return PositionIn(*snapshot);
}

bool ChangeSource::CopyJournal(std::uint64_t after, Cut& cut) {
  const absl::MutexLock lock(&mu_);
  const auto first =
      std::ranges::upper_bound(journal_, std::max(after, journal_after_), {}, &pb::Record::index);
  cut.rows.assign(
      first, std::ranges::upper_bound(first, journal_.end(), cut.position.index(), {}, &pb::Record::index));
  return after >= journal_after_;
}

absl::StatusOr<ChangeSource::Cut> ChangeSource::CutAfter(const pb::Position& after, bool all_rows) {
  CAIRN_ASSIGN_OR_RETURN(const auto snapshot, SnapshotWith(kLatestRevision));
  Cut cut;
  CAIRN_ASSIGN_OR_RETURN(cut.position, PositionIn(*snapshot));
  const bool complete = CopyJournal(after.index(), cut);
  if (complete && !all_rows) return cut;
  CAIRN_ASSIGN_OR_RETURN(const Rows rows, ReadRows(snapshot->generation->kv(), snapshot->rows.get()));
  // Changes of users must not be applied without those before them: auth could be on without a root user.
  if (!complete)
    std::erase_if(cut.rows, [](const pb::Record& each) { return !each.row().starts_with(kLeaseRowPrefix); });
  pb::Position start = after;
  start.set_index(after.index() + 1);
  start.set_time(after.time() + 1);
  cut.rows.push_back(Placed(RowRecord("", std::nullopt), cut.position));
  for (const auto& [row, value] : rows) {
    // A lease whose grant is unknown must exist before its keys.
    if (!complete && row.starts_with(kLeaseRowPrefix))
      cut.rows.push_front(Placed(RowRecord(row, value), start));
    cut.rows.push_back(Placed(RowRecord(row, value), cut.position));
  }
  return cut;
}

absl::StatusOr<Records> ChangeSource::ReadChanges(RevisionId& next, Revision through, std::size_t bytes) {
  CAIRN_ASSIGN_OR_RETURN(const auto snapshot, SnapshotWith(next.main));
  RevisionId end = next;
  CAIRN_ASSIGN_OR_RETURN(Records records, ScanChanges(snapshot->generation->kv(), snapshot->rows.get(), end,
                                                      std::min(through, snapshot->last), bytes));
  // A load from etcd skips the revisions that etcd has compacted.
  Revision expected = next.main;
  for (const pb::Record& record : records) {
    if (record.revision() > expected.value()) return MissingRevision(expected);
    expected = Revision{record.revision() + 1};
  }
  if (end.main > expected) return MissingRevision(expected);
  next = end;
  return records;
}

absl::StatusOr<pb::Fingerprint> ChangeSource::Fingerprint(Revision revision) {
  CAIRN_ASSIGN_OR_RETURN(const auto snapshot, SnapshotWith(revision));
  RevisionId next{.main = revision};
  CAIRN_ASSIGN_OR_RETURN(const Records records, ScanChanges(snapshot->generation->kv(), snapshot->rows.get(),
                                                            next, revision, kFingerprintBytes));
  pb::Fingerprint fingerprint;
  for (const pb::Record& record : records) {
    fingerprint.set_checksum(Checksum(record.key_value(), fingerprint.checksum()));
    fingerprint.set_time(record.time());
  }
  return fingerprint;
}

bool ChangeSource::holds_snapshots() const {
  const absl::MutexLock lock(&mu_);
  return !snapshots_.empty();
}

void ChangeSource::ReleaseThrough(const pb::Position& archived) {
  const absl::MutexLock lock(&mu_);
  while (!snapshots_.empty() && snapshots_.front()->last.value() <= archived.revision())
    snapshots_.pop_front();
  while (!journal_.empty() && journal_.front().index() <= archived.index()) DropOldestRow();
}

void ChangeSource::ReleaseOlderThan(std::chrono::steady_clock::duration age) {
  const absl::MutexLock lock(&mu_);
  const auto limit = std::chrono::steady_clock::now() - age;
  while (!snapshots_.empty() && snapshots_.front()->taken <= limit) snapshots_.pop_front();
}

void ChangeSource::AwaitRelease(absl::Duration timeout) {
  const auto released = [this]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return snapshots_.empty(); };
  const absl::MutexLock lock(&mu_);
  mu_.AwaitWithTimeout(absl::Condition(&released), timeout);
}

void ChangeSource::OnGeneration(const std::shared_ptr<Generation>& generation) {
  const absl::MutexLock lock(&mu_);
  generation_ = generation;
  intact_from_ = generation->compacted();
  snapshots_.clear();
  journal_.clear();
  journal_bytes_ = 0;
  journal_after_ = generation->state().applied.index.value();
}

void ChangeSource::BeforeRemoval(OrderedKv& kv, Revision target) {
  const absl::MutexLock lock(&mu_);
  std::shared_ptr<const Snapshot> snapshot = TakeSnapshot(target);
  if (snapshot == nullptr || &snapshot->generation->kv() != &kv || target <= intact_from_) return;
  intact_from_ = target;
  snapshots_.push_back(std::move(snapshot));
  if (snapshots_.size() > options_.snapshots) snapshots_.pop_front();
}

void ChangeSource::OnLease(const Writer& writer, LeaseId id, std::int64_t ttl_seconds) {
  AddToJournal(writer, ttl_seconds == 0 ? RowRecord(LeaseRowName(id), std::nullopt)
                                        : RowRecord(LeaseRowName(id), fmt::to_string(ttl_seconds)));
}

void ChangeSource::OnAuth(const Writer& writer, const auth::State& after) {
  Records records;
  RowCollector collector(records);
  schema::PutAuth(writer.auth(), after, collector);
  for (pb::Record& record : records) AddToJournal(writer, std::move(record));
}

void ChangeSource::OnQuota(const Writer& writer, std::string_view prefix, const PrefixQuota* after) {
  AddToJournal(writer, after == nullptr
                           ? RowRecord(schema::QuotaRow(prefix), std::nullopt)
                           : RowRecord(schema::QuotaRow(prefix), schema::EncodeQuotaLimits(*after)));
}

void ChangeSource::OnClusterVersion(const Writer& writer, ClusterVersion version) {
  AddToJournal(writer, RowRecord(schema::kClusterVersionRow, fmt::to_string(version)));
}

void ChangeSource::AddToJournal(const Writer& writer, pb::Record record) {
  record.set_index(Next(writer.state().applied.index).value());
  record.set_revision(writer.visible_revision().value());
  const absl::MutexLock lock(&mu_);
  if (writer.visible_revision() == writer.revision()) {
    // The rows of one entry share a time, so that a restore takes all or none.
    const bool same_entry = !journal_.empty() && journal_.back().index() == record.index();
    record.set_time(same_entry ? journal_.back().time() : now().value());
  }
  journal_bytes_ += JournalBytesOf(record);
  journal_.push_back(std::move(record));
  while (journal_bytes_ > options_.journal_bytes) DropOldestRow();
}

void ChangeSource::DropOldestRow() {
  journal_after_ = journal_.front().index();
  journal_bytes_ -= JournalBytesOf(journal_.front());
  journal_.pop_front();
}

}  // namespace cairn::kv::recovery::archive
