#include "kv/store/range/range_query.h"

#include <fmt/format.h>

#include <algorithm>
#include <optional>
#include <span>
#include <utility>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/model/errors.h"
#include "kv/model/key_value.h"
#include "kv/model/range.h"
#include "kv/model/wire.h"
#include "kv/store/count/count_keys.h"
#include "kv/store/range/range_iterator.h"
#include "kv/store/range/range_response.h"
#include "kv/store/range/sparse_ranges.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

using etcdserverpb::RangeRequest;

constexpr std::uint32_t kHeaderRevision = 3;  // Field number in ResponseHeader.

// Record reads are deferred until this many keys are collected, so that a scan that exhausts a small key
// budget has wasted no reads.
constexpr std::size_t kMaxDeferredRecords = 1024;

// Memory of a sort that uses a file.
constexpr std::size_t kFileSortBytes = 8 << 20;

absl::Status TooLarge(std::size_t max_bytes) {
  return absl::ResourceExhaustedError(fmt::format(
      "etcdserver: the answer exceeds {} bytes: ask for fewer keys with limit, or for parts of the range",
      max_bytes));
}

// The buffer space that the records need, including tags and lengths. Records of at least `pin_bytes` are
// only referenced.
std::size_t CopiedBytesOf(std::span<const std::optional<FoundRecord>> records, std::size_t pin_bytes) {
  std::size_t bytes = 0;
  for (const std::optional<FoundRecord>& record : records) {
    if (record) bytes += 4 + (record->bytes().size() < pin_bytes ? record->bytes().size() : 0);
  }
  return bytes;
}

// Executes one Range request.
class RangeQuery {
 public:
  RangeQuery(const View& view, const RangeRequest& request, RevisionId at, const RangeLimits& limits,
             MessageWriter& out)
      : view_(view),
        request_(request),
        at_(at),
        max_bytes_(limits.max_bytes),
        budget_(limits.budget),
        reservation_(limits.reservation),
        replicated_(limits.replicated),
        out_(out),
        limit_(LimitOf(request)) {}

  absl::Status Run() {
    absl::Status status;
    if (request_.count_only()) {
      status = ForEach([](std::string_view, const VersionInfo&) { return absl::OkStatus(); });
    } else if (IsInKeyOrder(request_)) {
      status = RunInKeyOrder();
    } else {
      status = RunSorted();
    }
    CAIRN_RETURN_IF_ERROR(status);
    out_.Int(kRangeMore, more_ ? 1 : 0);
    out_.Int(kRangeCount, count_);
    return absl::OkStatus();
  }

 private:
  // A key held in memory for sorting.
  struct Candidate {
    std::string key;
    VersionInfo info;
    std::string value;  // Only when sorting by value.

    [[nodiscard]] std::size_t bytes() const { return sizeof(Candidate) + key.size() + value.size(); }
  };

  // Counts the keys of the range and calls `take(key, info)` for each, except those that cannot be in the
  // response because `more_` or count_only is set.
  template <typename Take>
  absl::Status ForEach(Take&& take) {
    KeyRange range = KeyRange::FromRequest(request_.key(), request_.range_end());
    if (request_.range_end().empty()) {
      if (!budget_.TryConsume()) return errors::WouldBlock();
      CAIRN_ASSIGN_OR_RETURN(const std::optional<VersionInfo> info, view_.Lookup(range.begin, at_));
      if (!info) return absl::OkStatus();
      ++count_;
      return take(range.begin, *info);
    }
    const auto lookup = [this](std::string_view key) { return view_.Lookup(key, at_); };
    CAIRN_ASSIGN_OR_RETURN(const std::optional<SparseRanges::LiveKeys> known,
                           view_.generation()->sparse_ranges().Find(ReadOf(range), lookup, budget_));
    if (!known) return Walk(std::move(range), take);
    count_ += std::ssize(*known);
    for (const auto& [key, info] : *known) {
      if (more_ || request_.count_only()) break;
      CAIRN_RETURN_IF_ERROR(take(key, info));
    }
    return absl::OkStatus();
  }

  [[nodiscard]] SparseRanges::Read ReadOf(const KeyRange& range) const {
    return {.range = range,
            .at = at_,
            .published = view_.generation()->current(),
            .compacted = view_.generation()->compacted()};
  }

  template <typename Take>
  absl::Status Walk(KeyRange range, Take& take) {
    constexpr std::size_t kKeysBeforeTheDeleted = 64;
    SparseRanges& sparse = view_.generation()->sparse_ranges();
    std::optional<SparseRanges::LiveKeys> seen(std::in_place);  // Nullopt once the range is not sparse.
    RangeIterator it(view_, range, at_, budget_);
    for (; it.Valid(); it.Next()) {
      const bool is_sparse = seen && sparse.IsSparse(seen->size(), it.deleted_keys());
      const bool only_counts = more_ || request_.count_only();
      if (only_counts && !is_sparse) {
        range.begin = it.key();
        return AddCountOf(range);
      }
      if (is_sparse || (seen && seen->size() < kKeysBeforeTheDeleted)) {
        seen->emplace_back(it.key(), it.info());
      } else {
        seen.reset();
      }
      ++count_;
      if (!only_counts) CAIRN_RETURN_IF_ERROR(take(it.key(), it.info()));
    }
    CAIRN_RETURN_IF_ERROR(it.status());
    if (seen && sparse.IsSparse(seen->size(), it.deleted_keys()))
      sparse.Remember(ReadOf(range), *seen, it.deleted_keys());
    return absl::OkStatus();
  }

  absl::Status AddCountOf(const KeyRange& range) {
    CAIRN_ASSIGN_OR_RETURN(const std::int64_t keys, CountKeys(view_, range, at_.main, budget_));
    count_ += keys;
    return absl::OkStatus();
  }

  absl::Status RunInKeyOrder() {
    std::uint64_t taken = 0;
    std::vector<VersionInfo> wanted;
    CAIRN_RETURN_IF_ERROR(ForEach([&](std::string_view key, const VersionInfo& info) {
      if (!PassesFilters(request_, info)) return absl::OkStatus();
      if (limit_ > 0 && taken == limit_) {
        more_ = true;
        return absl::OkStatus();
      }
      ++taken;
      if (request_.keys_only() || request_.range_end().empty()) return Append(key, info);
      wanted.push_back(info);
      return wanted.size() < kMaxDeferredRecords ? absl::OkStatus() : AppendAll(wanted);
    }));
    return AppendAll(wanted);
  }

  absl::Status AppendAll(std::vector<VersionInfo>& wanted) {
    std::span<const VersionInfo> left = wanted;
    while (!left.empty()) {
      if (budget_.IsCancelled()) return errors::WouldBlock();
      const std::span<const VersionInfo> some = left.first(std::min(kRecordsPerRead, left.size()));
      left = left.subspan(some.size());
      CAIRN_ASSIGN_OR_RETURN(std::vector<std::optional<FoundRecord>> records, view_.RecordsOf(some));
      if (some.data() == wanted.data())
        out_.Reserve(CopiedBytesOf(records, out_.pin_bytes()) / some.size() * wanted.size());
      for (std::size_t i = 0; i < some.size(); ++i) {
        CAIRN_RETURN_IF_ERROR(records[i] ? AppendFound(*std::move(records[i])) : Append({}, some[i]));
      }
    }
    wanted.clear();
    return absl::OkStatus();
  }

  absl::Status AppendFound(FoundRecord record) {
    const std::size_t before = out_.bytes();
    if (before + record.bytes().size() > max_bytes_) return TooLarge(max_bytes_);
    AppendRecord(out_, std::move(record), view_);
    return Account(before);
  }

  // Accounts for the bytes appended since the message had size `before`.
  absl::Status Account(std::size_t before) {
    if (out_.bytes() > max_bytes_) return TooLarge(max_bytes_);
    reservation_.Add(out_, out_.bytes() - before);
    return replicated_ != nullptr ? absl::OkStatus() : reservation_.failure();
  }

  absl::Status RunSorted() {
    bool fits = true;
    absl::Status status = SortInMemory(fits);
    if (fits || !reservation_.counted()) return status;
    count_ = 0;
    more_ = false;
    return SortInFile();
  }

  // Fails and clears `fits`, before anything is appended, if the candidates need too much memory.
  absl::Status SortInMemory(bool& fits) {
    // The size of a Candidate is part of what ReplicatedSort measures, and must not change.
    const std::size_t most = replicated_ != nullptr ? replicated_->bytes : max_bytes_;
    ResponseReservation sorting = replicated_ != nullptr ? ResponseReservation() : reservation_.NewSibling();
    const bool sorts_all = SortsAll(request_);
    const auto before = [this](const Candidate& a, const Candidate& b) { return Before(a, b); };
    std::vector<Candidate> best;  // With a limit, a heap whose front sorts last.
    std::uint64_t seen = 0;
    std::size_t bytes = 0;
    CAIRN_RETURN_IF_ERROR(ForEach([&](std::string_view key, const VersionInfo& info) -> absl::Status {
      if (!PassesFilters(request_, info)) return absl::OkStatus();
      ++seen;
      more_ = !sorts_all && seen > limit_;
      Candidate candidate{.key = std::string(key), .info = info, .value = {}};
      if (request_.sort_target() == RangeRequest::VALUE) {
        CAIRN_ASSIGN_OR_RETURN(candidate.value, ValueOf(info));
      }
      if (limit_ > 0 && best.size() == limit_) {
        if (!before(candidate, best.front())) return absl::OkStatus();
        std::pop_heap(best.begin(), best.end(), before);
        bytes -= best.back().bytes();
        sorting.Shrink(best.back().bytes());
        best.pop_back();
      }
      bytes += candidate.bytes();
      fits = bytes <= most && sorting.TryGrow(candidate.bytes());
      if (!fits) {
        if (replicated_ != nullptr) replicated_->exceeded = true;
        return TooLarge(most);
      }
      best.push_back(std::move(candidate));
      if (limit_ > 0) std::push_heap(best.begin(), best.end(), before);
      return absl::OkStatus();
    }));
    std::sort(best.begin(), best.end(), before);
    more_ = limit_ > 0 && seen > limit_;
    for (const Candidate& candidate : best) {
      if (budget_.IsCancelled()) return errors::WouldBlock();
      CAIRN_RETURN_IF_ERROR(Append(candidate.key, candidate.info));
    }
    return absl::OkStatus();
  }

  absl::Status SortInFile() {
    const bool sorts_all = SortsAll(request_);
    SortedRuns runs(SortOptionsOf(*view_.generation(), request_, kFileSortBytes));
    std::uint64_t seen = 0;
    CAIRN_RETURN_IF_ERROR(ForEach([&](std::string_view /*key*/, const VersionInfo& info) -> absl::Status {
      if (!PassesFilters(request_, info)) return absl::OkStatus();
      CAIRN_ASSIGN_OR_RETURN(SortKey key, SortKeyOf(view_, request_, info, ++seen));
      more_ = !sorts_all && seen > limit_;
      return CheckSortFile(runs.Add(std::move(key)));
    }));
    more_ = limit_ > 0 && seen > limit_;
    const absl::StatusOr<bool> sorted = runs.Finish(budget_);
    CAIRN_RETURN_IF_ERROR(CheckSortFile(sorted.status()));
    if (!*sorted) return errors::WouldBlock();
    for (std::uint64_t left = more_ ? limit_ : seen; left > 0; --left) {
      if (budget_.IsCancelled()) return errors::WouldBlock();
      CAIRN_RETURN_IF_ERROR(AppendById(runs.front()->id));
      CAIRN_RETURN_IF_ERROR(CheckSortFile(runs.PopFront()));
    }
    return absl::OkStatus();
  }

  // A temporary file error fails only the response: the applier must not treat it as a store error.
  absl::Status CheckSortFile(const absl::Status& status) {
    if (status.ok()) return status;
    reservation_.Fail(absl::ResourceExhaustedError(fmt::format(
        "etcdserver: the range can be sorted neither in memory nor on disk: {}", MessageOf(status))));
    return reservation_.failure();
  }

  absl::Status AppendById(RevisionId id) {
    CAIRN_ASSIGN_OR_RETURN(FoundRecord record, view_.RecordOf({.id = id}));
    if (!request_.keys_only()) return AppendFound(std::move(record));
    CAIRN_ASSIGN_OR_RETURN(KeyValueView kv, KeyValueOf(record, id));
    kv.value = {};
    const std::size_t before = out_.bytes();
    AppendKeyValue(out_, kv);
    return Account(before);
  }

  // The requested order. Ties are broken by key, so that all members give the same response.
  [[nodiscard]] bool Before(const Candidate& a, const Candidate& b) const {
    const std::strong_ordering order = Compare(a, b);
    if (order == 0) return a.key < b.key;
    return request_.sort_order() == RangeRequest::DESCEND ? order > 0 : order < 0;
  }
  [[nodiscard]] std::strong_ordering Compare(const Candidate& a, const Candidate& b) const {
    switch (request_.sort_target()) {
      case RangeRequest::VERSION:
        return a.info.version <=> b.info.version;
      case RangeRequest::CREATE:
        return a.info.create <=> b.info.create;
      case RangeRequest::MOD:
        return a.info.id.main <=> b.info.id.main;
      case RangeRequest::VALUE:
        return a.value <=> b.value;
      default:
        return a.key <=> b.key;
    }
  }

  absl::StatusOr<std::string> ValueOf(const VersionInfo& info) const {
    CAIRN_ASSIGN_OR_RETURN(const FoundRecord record, view_.RecordOf(info));
    CAIRN_ASSIGN_OR_RETURN(const KeyValueView kv, KeyValueOf(record, info.id));
    return std::string(kv.value);
  }

  absl::Status Append(std::string_view key, const VersionInfo& info) {
    if (request_.keys_only()) {
      const std::size_t before = out_.bytes();
      AppendKeyValue(out_, WithoutValue(key, info));
      return Account(before);
    }
    CAIRN_ASSIGN_OR_RETURN(FoundRecord record, view_.RecordOf(info));
    return AppendFound(std::move(record));
  }

  const View& view_;
  const RangeRequest& request_;
  const RevisionId at_;
  const std::size_t max_bytes_;
  KeyBudget& budget_;
  ResponseReservation& reservation_;
  ReplicatedSort* const replicated_;
  MessageWriter& out_;
  const std::uint64_t limit_;  // 0 means no limit.
  std::int64_t count_ = 0;
  bool more_ = false;
};

}  // namespace

// Decides whether a read at `revision` is served; 0 asks for the current one. The compact revision decides,
// even if the older records are still on disk. Each member removes them at its own pace, so a read below it
// would succeed with some of its keys missing, and differently on each member.
absl::Status CheckReadable(Revision revision, Revision current, Revision compacted) {
  if (revision.value() == 0) return absl::OkStatus();
  if (revision > current) return errors::FutureRevision();
  if (revision < compacted) return errors::Compacted();
  return absl::OkStatus();
}

absl::Status AppendRange(const View& view, const RangeRequest& request, RevisionId now,
                         const RangeLimits& limits, MessageWriter& out) {
  const RevisionId at = request.revision() > 0 ? schema::EndOf(Revision{request.revision()}) : now;
  return RangeQuery(view, request, at, limits, out).Run();
}

std::string InnerHeader(Revision revision) {
  std::string header;
  wire::AppendInt(header, kHeaderRevision, revision.value());
  return header;
}

}  // namespace cairn::kv
