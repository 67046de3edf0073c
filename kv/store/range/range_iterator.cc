#include "kv/store/range/range_iterator.h"

#include <algorithm>
#include <optional>
#include <utility>

#include "kv/model/errors.h"
#include "kv/store/schema/version_rows.h"
#include "raft/base/status.h"

namespace cairn::kv {

class RangeIterator::Source {
 public:
  virtual ~Source() = default;
  [[nodiscard]] virtual bool Valid() const = 0;
  [[nodiscard]] virtual std::string_view key() const = 0;
  [[nodiscard]] virtual const VersionInfo& info() const = 0;
  virtual void NextKey() = 0;
  // Continues if the budget was exhausted; otherwise does nothing.
  virtual void Resume() = 0;
  [[nodiscard]] virtual absl::Status status() const = 0;
};

class RangeIterator::TableSource final : public Source {
 public:
  TableSource(const KeyTable& table, const KeyRange& range, RevisionId at, KeyBudget& budget)
      : it_(table), range_(range), at_(at), budget_(budget) {
    it_.Seek(range.begin, at);
    SkipToVisible();
  }
  [[nodiscard]] bool Valid() const override { return valid_; }
  [[nodiscard]] std::string_view key() const override { return it_.key(); }
  [[nodiscard]] const VersionInfo& info() const override { return info_; }
  void NextKey() override {
    it_.NextKey();
    SkipToVisible();
  }
  void Resume() override {
    if (status_.ok()) return;  // An exhausted budget is the only possible error.
    status_ = absl::OkStatus();
    SkipToVisible();
  }
  [[nodiscard]] absl::Status status() const override { return status_; }

 private:
  // Advances to the next version at or below `at_`.
  void SkipToVisible() {
    valid_ = false;
    while (it_.Valid() && (range_.unbounded || it_.key() < range_.end)) {
      if (!budget_.TryConsume()) {
        status_ = errors::WouldBlock();
        return;
      }
      info_ = it_.info();
      if (info_.id <= at_) {
        valid_ = true;
        return;
      }
      it_.SkipNewerThan(at_);
    }
  }

  KeyTable::Iterator it_;
  const KeyRange& range_;
  RevisionId at_;
  KeyBudget& budget_;
  VersionInfo info_;
  bool valid_ = false;
  absl::Status status_;
};

class RangeIterator::FamilySource final : public Source {
 public:
  // Without `generation`, it neither fills the block cache nor reports dead rows.
  FamilySource(OrderedKv& kv, const KvSnapshot* snapshot, Generation* generation, const KeyRange& range,
               RevisionId at, KeyBudget& budget)
      : kv_(kv), snapshot_(snapshot), generation_(generation), range_(range), at_(at), budget_(budget) {
    CursorBounds bounds = Rows();
    const std::string from = bounds.lower;
    cursor_ = kv_.NewCursor(Family::kIndex, std::move(bounds), snapshot_);
    cursor_->Seek(from);
    SkipToVisible();
  }
  // The compactor sweeps a range in which reads spend most of their time on keys that are long gone.
  ~FamilySource() override {
    const std::uint64_t dead = dead_rows_ + cursor_->skipped_tombstones();
    if (generation_ == nullptr || dead < kManyDeadRows || dead <= rows_ - dead_rows_) return;
    CursorBounds rows = Rows();
    if (cursor_->Valid()) rows.upper = cursor_->key();
    generation_->compactor().CountDeadRows(std::move(rows), dead);
  }
  FamilySource(const FamilySource&) = delete;
  FamilySource& operator=(const FamilySource&) = delete;
  [[nodiscard]] bool Valid() const override { return valid_; }
  [[nodiscard]] std::string_view key() const override { return key_; }
  [[nodiscard]] const VersionInfo& info() const override { return info_; }
  void NextKey() override {
    cursor_->Next();
    SkipToVisible();
  }
  void Resume() override {
    if (!std::exchange(spent_, false)) return;
    status_ = absl::OkStatus();
    SkipToVisible();
  }
  [[nodiscard]] absl::Status status() const override { return status_; }

 private:
  [[nodiscard]] CursorBounds Rows() const {
    return {.lower = schema::IndexLower(range_.begin),
            .upper = range_.unbounded ? std::nullopt : std::optional(schema::IndexLower(range_.end)),
            .cache = generation_ == nullptr ? CacheUse::kBypass : CacheUse::kFill};
  }

  // Skips keys that have no version at or below `at_`.
  void SkipToVisible() {
    valid_ = false;
    for (; cursor_->Valid(); cursor_->Next()) {
      if (!budget_.TryConsume()) {
        spent_ = true;
        status_ = errors::WouldBlock();
        return;
      }
      status_ = ReadKey();
      if (valid_ || !status_.ok()) return;
    }
    status_ = cursor_->status();  // Cached, because status() is called for every key.
  }

  absl::Status ReadKey() {
    CAIRN_ASSIGN_OR_RETURN(key_, schema::UserKeyOf(cursor_->key(), scratch_));
    CAIRN_ASSIGN_OR_RETURN(info_, schema::DecodeVersion(cursor_->value()));
    ++rows_;
    if (info_.deletion && info_.id.main < compacted_) ++dead_rows_;
    if (info_.id > at_) {
      CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> older,
                             schema::OlderVersion(kv_, snapshot_, key_, at_));
      if (older) info_ = *older;
    }
    valid_ = info_.id <= at_;
    return absl::OkStatus();
  }

  OrderedKv& kv_;
  const KvSnapshot* snapshot_;
  Generation* generation_;
  const Revision compacted_ = generation_ == nullptr ? kNeverCompacted : generation_->compacted();
  const KeyRange& range_;
  RevisionId at_;
  KeyBudget& budget_;
  std::unique_ptr<Cursor> cursor_;
  std::string scratch_;
  std::string_view key_;  // In the cursor's row, or in `scratch_`.
  VersionInfo info_;
  bool valid_ = false;
  std::uint64_t rows_ = 0;
  std::uint64_t dead_rows_ = 0;  // Of those.
  bool spent_ = false;           // `status_` is due to the budget, not to the store.
  absl::Status status_;
};

RangeIterator::RangeIterator(const View& view, KeyRange range, RevisionId at, KeyBudget& budget)
    : range_(std::move(range)), tables_(view.tables()), compacted_(view.generation()->compacted()) {
  if (range_.IsEmpty()) return;
  for (const auto& table : tables_->unwritten) {
    if (table->size() > 0) sources_.push_back(std::make_unique<TableSource>(*table, range_, at, budget));
  }
  sources_.push_back(std::make_unique<FamilySource>(view.kv(), view.snapshot(), view.generation().get(),
                                                    range_, at, budget));
  FindLive();
}

RangeIterator::RangeIterator(OrderedKv& kv, const KvSnapshot* snapshot, KeyRange range, RevisionId at,
                             KeyBudget& budget)
    : range_(std::move(range)) {
  if (range_.IsEmpty()) return;
  sources_.push_back(std::make_unique<FamilySource>(kv, snapshot, nullptr, range_, at, budget));
  FindLive();
}

RangeIterator::~RangeIterator() = default;

void RangeIterator::Resume() {
  for (const auto& source : sources_) source->Resume();
  FindLive();
}

void RangeIterator::FindLive() {
  while (true) {
    Source* first = nullptr;
    for (const auto& source : sources_) {
      if (status_ = source->status(); !status_.ok()) break;
      if (source->Valid() && (first == nullptr || source->key() < first->key())) first = source.get();
    }
    valid_ = status_.ok() && first != nullptr;
    if (!valid_) return;
    key_.assign(first->key());
    info_ = first->info();
    for (const auto& source : sources_) {
      if (source->Valid() && source->key() == key_) source->NextKey();
    }
    if (!info_.deletion) return;
    if (info_.id.main >= compacted_) ++deleted_keys_;
    last_deletion_ = std::max(last_deletion_, info_.id.main);
  }
}

}  // namespace cairn::kv
