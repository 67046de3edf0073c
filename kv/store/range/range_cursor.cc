#include "kv/store/range/range_cursor.h"

#include <absl/cleanup/cleanup.h>
#include <fmt/format.h>

#include <algorithm>
#include <cstdint>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/model/errors.h"
#include "kv/model/message_writer.h"
#include "kv/model/range.h"
#include "kv/model/wire.h"
#include "kv/store/count/count_keys.h"
#include "kv/store/range/range_iterator.h"
#include "kv/store/range/range_query.h"
#include "kv/store/range/range_response.h"
#include "kv/store/range/sorted_runs.h"
#include "kv/store/view.h"
#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using etcdserverpb::RangeRequest;

// Descending key order needs only this fraction of StreamLimits::sort_bytes.
constexpr std::size_t kDescendingDivisor = 4;

// The initial number of keys in a block of DescendingCursor. It grows for very large ranges.
constexpr std::size_t kBlockKeys = 4096;

absl::Status TooLargeToSort(std::size_t sort_bytes) {
  return absl::ResourceExhaustedError(
      fmt::format("etcdserver: the range is too large to be sorted with {} bytes: ask for it in the order of "
                  "keys, with a limit, or in parts",
                  sort_bytes));
}

// The state common to all orders: the view, the scan and the piece being built.
class CursorBase : public RangeCursor {
 public:
  using Generations = std::function<std::shared_ptr<Generation>()>;

  CursorBase(Generations generation, const RangeRequest& request, const StreamLimits& limits)
      : request_(request),
        limit_(LimitOf(request)),
        range_(KeyRange::FromRequest(request.key(), request.range_end())),
        generation_(std::move(generation)),
        budget_(0, limits.cancelled) {}

  ~CursorBase() override {
    if (idle_views_ != nullptr) idle_views_->Take(this);
  }

  absl::Status Begin(std::shared_ptr<IdleViews> idle_views) {
    idle_views_ = std::move(idle_views);
    CAIRN_ASSIGN_OR_RETURN(View view, View::Take(generation_()));
    // A negative revision means the current one.
    CAIRN_RETURN_IF_ERROR(CheckReadable(Revision{std::max<std::int64_t>(request_.revision(), 0)},
                                        view.current(), view.compacted()));
    revision_ = view.current();
    at_ = schema::EndOf(request_.revision() > 0 ? Revision{request_.revision()} : revision_);
    pin_bytes_ = view.generation()->options().pin_bytes;
    out_ = MessageWriter(pin_bytes_);
    view_.emplace(std::move(view));
    Pause();
    return absl::OkStatus();
  }

  [[nodiscard]] Revision revision() const final { return revision_; }

  absl::StatusOr<RangePiece> Next(const PieceLimits& limits) final {
    budget_.Refill(limits.keys);
    piece_bytes_ = limits.bytes;
    if (!walk_) {
      CAIRN_RETURN_IF_ERROR(RenewView());
    }
    view_->PinRecordCache();
    const absl::Cleanup pause = [this] { Pause(); };
    CAIRN_ASSIGN_OR_RETURN(const Progress progress, Advance());
    if (progress == Progress::kPaused)
      return RangePiece{.collected = out_.bytes(), .scanned = std::string(walk_ ? walk_->key() : "")};
    if (progress == Progress::kFull) {
      CAIRN_ASSERT(!walk_, "an iterator is open between pieces");
      return RangePiece{.body = std::exchange(out_, MessageWriter(pin_bytes_)).Finish()};
    }
    out_.Int(kRangeMore, more_ ? 1 : 0);
    out_.Int(kRangeCount, static_cast<std::int64_t>(count_));
    return RangePiece{.body = std::move(out_).Finish(), .last = true};
  }

 protected:
  enum class Progress : std::uint8_t { kPaused, kFull, kDone };

  // Runs until the budget is exhausted (kPaused), the piece is full or the range ends. Only kPaused may leave
  // an iterator open.
  virtual absl::StatusOr<Progress> Advance() = 0;

  // Calls `take(key, info)`, which returns absl::StatusOr<bool>, for each key of `range_`, resuming a paused
  // scan. Returns kFull if `take` returns false; the next call then starts at the beginning of `range_`.
  template <typename Take>
  absl::StatusOr<Progress> Walk(Take&& take) {
    if (!walk_) {
      walk_.emplace(*view_, range_, at_, budget_);
    } else {
      walk_->Resume();
    }
    for (; walk_->Valid(); walk_->Next()) {
      CAIRN_ASSIGN_OR_RETURN(const bool proceed, take(walk_->key(), walk_->info()));
      if (proceed) continue;
      walk_.reset();
      return Progress::kFull;
    }
    absl::Status status = walk_->status();
    if (status.ok()) {
      walk_.reset();
      return Progress::kDone;
    }
    if (status == errors::WouldBlock() && !budget_.IsCancelled()) return Progress::kPaused;
    return status;
  }

  // Adds the keys of `range_` to the count. CountKeys() cannot resume, so only cancellation stops it.
  absl::Status CountRest() {
    budget_.Refill(KeyBudget::kUnlimited);
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t keys, CountKeys(*view_, range_, at_.main, budget_));
    count_ += static_cast<std::uint64_t>(keys);
    return absl::OkStatus();
  }

  // Each returns false if the key does not fit into this piece.
  bool MaybeAppend(const KeyValueView& kv) {
    if (!FitsInPiece(KeyValueSize(kv))) return false;
    AppendKeyValue(out_, kv);
    return true;
  }
  absl::StatusOr<bool> MaybeAppend(RevisionId id) {
    if (budget_.IsCancelled()) return errors::WouldBlock();
    CAIRN_ASSIGN_OR_RETURN(FoundRecord record, view_->RecordOf({.id = id}));
    if (request_.keys_only()) {
      CAIRN_ASSIGN_OR_RETURN(KeyValueView kv, KeyValueOf(record, id));
      kv.value = {};
      return MaybeAppend(kv);
    }
    return MaybeAppend(std::move(record));
  }

  // Moves records from the front of `wanted` into this piece. Returns whether all fit.
  absl::StatusOr<bool> MaybeAppendAll(std::vector<VersionInfo>& wanted) {
    std::span<const VersionInfo> left = wanted;
    const absl::Cleanup erase = [&] { wanted.erase(wanted.begin(), wanted.end() - std::ssize(left)); };
    while (!left.empty()) {
      if (budget_.IsCancelled()) return errors::WouldBlock();
      // Records that do not fit are read again, so the batch is sized for the free space.
      const std::size_t free_bytes = piece_bytes_ - std::min(piece_bytes_, out_.bytes());
      const std::size_t batch = std::clamp<std::size_t>(free_bytes / last_record_bytes_, 1, left.size());
      CAIRN_ASSIGN_OR_RETURN(auto records, view_->RecordsOf(left.first(batch)));
      for (std::optional<FoundRecord>& record : records) {
        CAIRN_ASSIGN_OR_RETURN(const bool fits,
                               record ? MaybeAppend(*std::move(record)) : MaybeAppend(left.front().id));
        if (!fits) return false;
        left = left.subspan(1);
      }
    }
    return true;
  }

  [[nodiscard]] const View& view() const { return *view_; }
  KeyBudget& budget() { return budget_; }
  void CountOne() { ++count_; }
  // Large values also take time, during which other requests wait for this thread.
  void ChargeValue(std::string_view value) { budget_.Charge(value.size() / KeyBudget::kValueBytesPerKey); }

  const RangeRequest& request_;
  const std::uint64_t limit_;  // 0 means no limit.
  KeyRange range_;             // The range being scanned; initially the request's.
  bool more_ = false;

 private:
  bool MaybeAppend(FoundRecord record) {
    last_record_bytes_ = std::max<std::size_t>(record.bytes().size(), 1);
    if (!FitsInPiece(record.bytes().size())) return false;
    AppendRecord(out_, std::move(record), *view_);
    return true;
  }
  [[nodiscard]] bool FitsInPiece(std::size_t size) const {
    const std::size_t field = 1 + wire::VarintSize(size) + size;
    return out_.bytes() == 0 || out_.bytes() + field <= piece_bytes_;
  }

  // A slow client must not pin the record cache between pieces, nor disk space that is needed.
  void Pause() {
    view_->UnpinRecordCache();
    if (walk_) return;
    idle_views_->Put(this, *std::move(view_));
    view_.reset();
  }

  // Any view can read the revision until a compaction passes it. The newest view pins the fewest RocksDB
  // versions and key tables.
  absl::Status RenewView() {
    CAIRN_ASSIGN_OR_RETURN(View view, View::Take(generation_()));
    std::optional<View> last = idle_views_->Take(this);
    if (view.compacted() > at_.main || view.current() < at_.main) {
      CAIRN_PROBE("range_cursor_overtaken_by_compaction");
      if (!last) return errors::Compacted();
      view_.emplace(*std::move(last));
      return absl::OkStatus();
    }
    view_.emplace(std::move(view));  // Assignment would free the generation before its snapshot.
    return absl::OkStatus();
  }

  const Generations generation_;
  std::shared_ptr<IdleViews> idle_views_;
  std::optional<View> view_;  // In `idle_views_` between pieces, unless a scan is paused.
  Revision revision_{};
  RevisionId at_{};
  KeyBudget budget_;
  std::optional<RangeIterator> walk_;
  std::size_t pin_bytes_ = 0;
  std::size_t piece_bytes_ = 0;
  std::size_t last_record_bytes_ = SIZE_MAX;
  MessageWriter out_;
  std::uint64_t count_ = 0;
};

// Streams in ascending key order. Also serves count_only requests.
class KeyOrderCursor final : public CursorBase {
 public:
  using CursorBase::CursorBase;

 private:
  absl::StatusOr<Progress> Advance() override {
    if (!scanned_) {
      CAIRN_ASSIGN_OR_RETURN(
          const Progress progress,
          Walk([this](std::string_view key, const VersionInfo& info) { return Take(key, info); }));
      if (progress == Progress::kFull && !more_) return progress;
      scanned_ = progress != Progress::kPaused;
    }
    CAIRN_ASSIGN_OR_RETURN(const bool fits, MaybeAppendAll(wanted_));
    if (!scanned_) return Progress::kPaused;
    if (!fits) return Progress::kFull;
    if (more_ || request_.count_only()) {
      CAIRN_RETURN_IF_ERROR(CountRest());
    }
    return Progress::kDone;
  }

  // Stops the scan before `key` if the limit is reached or the piece is full.
  absl::StatusOr<bool> Take(std::string_view key, const VersionInfo& info) {
    if (PassesFilters(request_, info)) {
      more_ = limit_ > 0 && taken_ == limit_;
      CAIRN_ASSIGN_OR_RETURN(const bool added, more_ ? false : MaybeAdd(key, info));
      if (!added) {
        range_.begin.assign(key);
        return false;
      }
      ++taken_;
    }
    CountOne();
    return true;
  }

  absl::StatusOr<bool> MaybeAdd(std::string_view key, const VersionInfo& info) {
    if (request_.keys_only()) return MaybeAppend(WithoutValue(key, info));
    if (wanted_.size() == kRecordsPerRead) {
      CAIRN_ASSIGN_OR_RETURN(const bool fits, MaybeAppendAll(wanted_));
      if (!fits) return false;
    }
    wanted_.push_back(info);
    return true;
  }

  bool scanned_ = request_.count_only();  // No further key is in the response.
  std::uint64_t taken_ = 0;
  std::vector<VersionInfo> wanted_;  // Taken, but not yet in a piece.
};

// Streams in descending key order, although the index only iterates forwards. A first scan counts the keys
// and records block boundaries. The blocks are then read last to first, and each is sent in reverse.
class DescendingCursor final : public CursorBase {
 public:
  DescendingCursor(Generations generation, const RangeRequest& request, const StreamLimits& limits,
                   ByteCharge reservation)
      : CursorBase(std::move(generation), request, limits),
        reservation_(std::move(reservation)),
        block_keys_(std::clamp<std::size_t>(HalfBudget() / sizeof(RevisionId) / 4, 1, kBlockKeys)) {}

 private:
  absl::StatusOr<Progress> Advance() override {
    if (!counted_) {
      CAIRN_ASSIGN_OR_RETURN(
          const Progress progress,
          Walk([this](std::string_view key, const VersionInfo& info) { return Count(key, info); }));
      if (progress != Progress::kDone) return progress;
      counted_ = true;
      more_ = limit_ > 0 && seen_ > limit_;
      left_ = more_ ? limit_ : seen_;
      // Releases unused memory, since the client may be slow.
      reservation_.ShrinkTo(begin_bytes_ + std::min<std::uint64_t>(block_keys_, seen_) * sizeof(RevisionId));
    }
    while (left_ > 0) {
      if (!block_is_read_) {
        CAIRN_ASSIGN_OR_RETURN(const Progress progress, ReadBlock());
        if (progress != Progress::kDone) return progress;
      }
      CAIRN_ASSIGN_OR_RETURN(const bool fits, MaybeAppend(block_.back()));
      if (!fits) return Progress::kFull;
      block_.pop_back();
      block_is_read_ = !block_.empty();
      --left_;
    }
    return Progress::kDone;
  }

  absl::StatusOr<bool> Count(std::string_view key, const VersionInfo& info) {
    CountOne();
    if (!PassesFilters(request_, info)) return true;
    if (seen_++ % block_keys_ != 0) return true;
    begin_bytes_ += BytesOf(begins_.emplace_back(key));
    while (begin_bytes_ > HalfBudget() && begins_.size() > 1) {
      CAIRN_PROBE("range_cursor_descends_in_larger_blocks");
      block_keys_ *= 2;
      if (block_keys_ * sizeof(RevisionId) > HalfBudget()) return TooLargeToSort(reservation_.bytes());
      DropEverySecond();
    }
    return true;
  }

  // Keeps the first boundary.
  void DropEverySecond() {
    begin_bytes_ = 0;
    for (std::size_t i = 0; 2 * i < begins_.size(); ++i) {
      if (i > 0) begins_[i] = std::move(begins_[2 * i]);
      begin_bytes_ += BytesOf(begins_[i]);
    }
    begins_.resize((begins_.size() + 1) / 2);
  }

  // Reads the last unread block. May pause and resume.
  absl::StatusOr<Progress> ReadBlock() {
    CAIRN_ASSERT(!begins_.empty(), "{} keys are in no block", left_);
    range_.begin = begins_.back();
    block_.reserve(std::min<std::uint64_t>(block_keys_, seen_));
    CAIRN_ASSIGN_OR_RETURN(
        const Progress progress,
        Walk([this](std::string_view /*key*/, const VersionInfo& info) -> absl::StatusOr<bool> {
          if (PassesFilters(request_, info)) block_.push_back(info.id);
          return true;
        }));
    if (progress != Progress::kDone) return progress;
    CAIRN_ASSERT(!block_.empty(), "a block begins with a key that is not there: {} left", left_);
    CAIRN_ASSERT(block_.size() <= block_keys_, "a block of {} keys, not of {}", block_.size(), block_keys_);
    block_is_read_ = true;
    range_.end = std::move(begins_.back());
    range_.unbounded = false;
    begins_.pop_back();
    return Progress::kDone;
  }

  static std::size_t BytesOf(const std::string& begin) { return sizeof(begin) + begin.size(); }
  // Block boundaries and the current block each get half of the reservation.
  [[nodiscard]] std::size_t HalfBudget() const { return reservation_.bytes() / 2; }

  ByteCharge reservation_;
  std::size_t block_keys_;
  bool counted_ = false;
  std::uint64_t seen_ = 0;           // Keys that pass the filters.
  std::uint64_t left_ = 0;           // Keys left to send.
  std::vector<std::string> begins_;  // First keys of the unread blocks.
  std::size_t begin_bytes_ = 0;
  std::vector<RevisionId> block_;  // The current block; not empty if `block_is_read_`.
  bool block_is_read_ = false;
};

// Streams in any other order: one scan collects the sort keys, then the records are read in sorted order.
class SortingCursor final : public CursorBase {
 public:
  SortingCursor(const Generations& generation, const RangeRequest& request, const StreamLimits& limits,
                ByteCharge reservation)
      : CursorBase(generation, request, limits),
        reservation_(std::move(reservation)),
        sorts_all_(SortsAll(request)),
        runs_(SortOptionsOf(*generation(), request, reservation_.bytes())) {}

 private:
  enum class Phase : std::uint8_t { kCollecting, kSorting, kSending };

  absl::StatusOr<Progress> Advance() override {
    if (phase_ == Phase::kCollecting) {
      CAIRN_ASSIGN_OR_RETURN(
          const Progress progress,
          Walk([this](std::string_view key, const VersionInfo& info) { return Collect(key, info); }));
      if (progress == Progress::kPaused) return progress;
      stopped_early_ = progress == Progress::kFull;
      more_ = limit_ > 0 && seen_ > limit_;
      phase_ = Phase::kSorting;
    }
    if (phase_ == Phase::kSorting) {
      CAIRN_ASSIGN_OR_RETURN(const bool sorted, runs_.Finish(budget()));
      if (!sorted && budget().IsCancelled()) return errors::WouldBlock();
      if (!sorted) return Progress::kPaused;
      phase_ = Phase::kSending;
      reservation_.ShrinkTo(runs_.bytes());  // The client may be slow.
    }
    for (const SortKey* key = runs_.front(); key != nullptr && (limit_ == 0 || sent_ < limit_);
         key = runs_.front()) {
      CAIRN_ASSIGN_OR_RETURN(const bool fits, MaybeAppend(key->id));
      if (!fits) return Progress::kFull;
      ++sent_;
      CAIRN_RETURN_IF_ERROR(runs_.PopFront());
    }
    if (stopped_early_) {
      CAIRN_RETURN_IF_ERROR(CountRest());
    }
    return Progress::kDone;
  }

  absl::StatusOr<bool> Collect(std::string_view key, const VersionInfo& info) {
    if (!sorts_all_ && seen_ > limit_) {
      range_.begin.assign(key);
      return false;
    }
    CountOne();
    if (!PassesFilters(request_, info)) return true;
    ++seen_;
    CAIRN_ASSIGN_OR_RETURN(SortKey sort_key, SortKeyOf(view(), request_, info, seen_));
    ChargeValue(sort_key.value);
    CAIRN_RETURN_IF_ERROR(runs_.Add(std::move(sort_key)));
    return true;
  }

  ByteCharge reservation_;
  const bool sorts_all_;
  SortedRuns runs_;
  Phase phase_ = Phase::kCollecting;
  bool stopped_early_ = false;  // The keys left in `range_` are counted, but not sorted.
  std::uint64_t seen_ = 0;      // Keys added to the sort.
  std::uint64_t sent_ = 0;
};

template <typename Cursor, typename... Arguments>
absl::StatusOr<std::unique_ptr<RangeCursor>> MakeCursor(std::shared_ptr<IdleViews> idle_views,
                                                        Arguments&&... arguments) {
  auto cursor = std::make_unique<Cursor>(std::forward<Arguments>(arguments)...);
  CAIRN_RETURN_IF_ERROR(cursor->Begin(std::move(idle_views)));
  return cursor;
}

}  // namespace

void IdleViews::Put(const RangeCursor* owner, View view) {
  const absl::MutexLock lock(&mu_);
  views_.emplace(owner, std::move(view));
}

std::optional<View> IdleViews::Take(const RangeCursor* owner) {
  const absl::MutexLock lock(&mu_);
  auto node = views_.extract(owner);
  if (node.empty()) return std::nullopt;
  return std::move(node.mapped());
}

void IdleViews::Clear() {
  std::map<const RangeCursor*, View> released;  // Outside the lock.
  const absl::MutexLock lock(&mu_);
  released.swap(views_);
}

absl::StatusOr<std::unique_ptr<RangeCursor>> OpenRangeCursor(
    std::function<std::shared_ptr<Generation>()> generation, std::shared_ptr<ByteBudget> memory,
    std::shared_ptr<IdleViews> idle_views, const RangeRequest& request, const StreamLimits& limits) {
  if (request.count_only() || IsInKeyOrder(request)) {
    return MakeCursor<KeyOrderCursor>(std::move(idle_views), std::move(generation), request, limits);
  }
  const bool by_key = request.sort_target() == RangeRequest::KEY;
  const std::size_t bytes = by_key ? limits.sort_bytes / kDescendingDivisor : limits.sort_bytes;
  ByteCharge reservation(std::move(memory));
  if (bytes == 0 || !reservation.MaybeRaiseTo(bytes)) return errors::TooManyRequests();
  if (by_key)
    return MakeCursor<DescendingCursor>(std::move(idle_views), std::move(generation), request, limits,
                                        std::move(reservation));
  return MakeCursor<SortingCursor>(std::move(idle_views), std::move(generation), request, limits,
                                   std::move(reservation));
}

}  // namespace cairn::kv
