#include "kv/store/range/sorted_runs.h"

#include <algorithm>
#include <cstring>
#include <utility>

#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

// Minimum I/O size.
constexpr std::size_t kBufferBytes = 16 << 10;

// A key's header in the file, in native layout, because only this process reads it.
struct RunHead {
  std::int64_t number;
  std::uint64_t position;
  std::int64_t main;
  std::int64_t sub;
  std::uint64_t value_bytes;
};

}  // namespace

bool SortedRuns::Before::operator()(const SortKey& a, const SortKey& b) const {
  const bool descending = direction == SortDirection::kDescending;
  if (a.number != b.number) return (a.number < b.number) != descending;
  if (const int order = a.value.compare(b.value); order != 0) return (order < 0) != descending;
  return a.position < b.position;
}

// Reads one run sequentially.
class SortedRuns::RunReader {
 public:
  RunReader(const ScratchFile& file, Run run, std::size_t buffer_bytes)
      : file_(&file), run_(run), buffer_bytes_(buffer_bytes) {}

  // Advances to the next key. Returns false at the end.
  absl::StatusOr<bool> Next() {
    if (read_ == buffer_.size() && run_.begin == run_.end) return false;
    CAIRN_RETURN_IF_ERROR(EnsureBuffered(sizeof(RunHead)));
    RunHead head;
    std::memcpy(&head, buffer_.data() + read_, sizeof(head));
    CAIRN_RETURN_IF_ERROR(EnsureBuffered(sizeof(RunHead) + head.value_bytes));
    key_.number = head.number;
    key_.position = head.position;
    key_.id = {.main = Revision{head.main}, .sub = head.sub};
    key_.value.assign(buffer_, read_ + sizeof(RunHead), head.value_bytes);
    read_ += sizeof(RunHead) + head.value_bytes;
    return true;
  }

  [[nodiscard]] const SortKey& key() const { return key_; }

 private:
  // Ensures that the buffer has `bytes` unread bytes.
  absl::Status EnsureBuffered(std::size_t bytes) {
    if (buffer_.size() - read_ >= bytes) return absl::OkStatus();
    const std::uint64_t from = run_.begin - (buffer_.size() - read_);
    const std::size_t length = std::min<std::uint64_t>(std::max(bytes, buffer_bytes_), run_.end - from);
    CAIRN_RETURN_IF_ERROR(file_->ReadAt(from, length, buffer_));
    if (buffer_.size() < bytes) return absl::InternalError("a temporary file has lost its end");
    run_.begin = from + length;
    read_ = 0;
    return absl::OkStatus();
  }

  const ScratchFile* file_;
  Run run_;  // The part that is not buffered yet.
  std::size_t buffer_bytes_;
  std::string buffer_;
  std::size_t read_ = 0;
  SortKey key_;
};

// A k-way merge of runs.
class SortedRuns::Merge {
 public:
  Merge(Before before, std::vector<RunReader> readers) : before_(before), readers_(std::move(readers)) {}

  absl::Status Begin() {
    std::vector<RunReader> begun;
    for (RunReader& reader : readers_) {
      CAIRN_ASSIGN_OR_RETURN(const bool has_key, reader.Next());
      if (has_key) begun.push_back(std::move(reader));
    }
    readers_ = std::move(begun);
    std::make_heap(readers_.begin(), readers_.end(), After{before_});
    return absl::OkStatus();
  }
  [[nodiscard]] const SortKey* front() const { return readers_.empty() ? nullptr : &readers_.front().key(); }
  absl::Status PopFront() {
    std::pop_heap(readers_.begin(), readers_.end(), After{before_});
    CAIRN_ASSIGN_OR_RETURN(const bool has_key, readers_.back().Next());
    if (has_key) {
      std::push_heap(readers_.begin(), readers_.end(), After{before_});
    } else {
      readers_.pop_back();
    }
    return absl::OkStatus();
  }

 private:
  struct After {
    Before before;
    bool operator()(const RunReader& a, const RunReader& b) const { return before(b.key(), a.key()); }
  };

  const Before before_;
  std::vector<RunReader> readers_;  // A heap with the first key in front.
};

SortedRuns::SortedRuns(Options options)
    : options_(std::move(options)), before_{.direction = options_.direction} {}

SortedRuns::~SortedRuns() = default;

absl::Status SortedRuns::Add(SortKey key) {
  if (bound_ && before_(*bound_, key)) return absl::OkStatus();
  largest_ = std::max(largest_, key.bytes());
  keys_bytes_ += key.bytes();
  keys_.push_back(std::move(key));
  std::push_heap(keys_.begin(), keys_.end(), before_);
  if (options_.limit > 0 && keys_.size() > options_.limit) {
    std::pop_heap(keys_.begin(), keys_.end(), before_);
    keys_bytes_ -= keys_.back().bytes();
    keys_.pop_back();
  }
  return keys_bytes_ >= options_.bytes && keys_.size() > 1 ? Spill() : absl::OkStatus();
}

absl::Status SortedRuns::Spill() {
  CAIRN_PROBE("sorted_runs_spill");
  if (file_ == nullptr) {
    CAIRN_ASSIGN_OR_RETURN(file_, options_.open_file());
  }
  std::sort_heap(keys_.begin(), keys_.end(), before_);
  for (const SortKey& key : keys_) CAIRN_RETURN_IF_ERROR(Write(key));
  if (options_.limit > 0) TightenBound();
  keys_.clear();
  keys_bytes_ = 0;
  return EndRun();
}

void SortedRuns::TightenBound() {
  const std::size_t half = (keys_.size() + 1) / 2;
  const SortKey& middle = keys_[half - 1];
  if (!next_bound_ || before_(*next_bound_, middle)) next_bound_ = middle;
  within_next_bound_ += half;
  if (within_next_bound_ < options_.limit) return;
  CAIRN_PROBE("sorted_runs_lower_the_bound");
  bound_ = std::exchange(next_bound_, std::nullopt);
  within_next_bound_ = 0;
}

absl::Status SortedRuns::Write(const SortKey& key) {
  const RunHead head{.number = key.number,
                     .position = key.position,
                     .main = key.id.main.value(),
                     .sub = key.id.sub,
                     .value_bytes = key.value.size()};
  unwritten_.append(reinterpret_cast<const char*>(&head), sizeof(head));
  unwritten_ += key.value;
  if (unwritten_.size() < kBufferBytes) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(file_->Append(unwritten_));
  unwritten_.clear();
  return absl::OkStatus();
}

absl::Status SortedRuns::EndRun() {
  CAIRN_RETURN_IF_ERROR(file_->Append(unwritten_));
  unwritten_.clear();
  const std::uint64_t begin = runs_.empty() ? 0 : runs_.back().end;
  runs_.push_back({.begin = begin, .end = file_->size()});
  return absl::OkStatus();
}

std::size_t SortedRuns::ReadableRuns() const {
  return std::max<std::size_t>(options_.bytes / std::max(kBufferBytes, 2 * largest_), 2);
}

absl::StatusOr<bool> SortedRuns::Finish(KeyBudget& budget) {
  if (runs_.empty()) {
    std::sort_heap(keys_.begin(), keys_.end(), before_);
    std::reverse(keys_.begin(), keys_.end());
    return true;
  }
  if (!keys_.empty()) CAIRN_RETURN_IF_ERROR(Spill());
  std::vector<SortKey>().swap(keys_);  // Frees the memory for the merge.
  while (true) {
    const bool last = merge_ == nullptr && runs_.size() - merged_ <= ReadableRuns();
    if (merge_ == nullptr) {
      CAIRN_RETURN_IF_ERROR(BeginMerge());
    }
    if (last) return true;
    CAIRN_PROBE("sorted_runs_merge_into_a_run");
    for (const SortKey* key = merge_->front();
         key != nullptr && (options_.limit == 0 || in_run_ < options_.limit); key = merge_->front()) {
      if (!budget.TryConsume()) return false;
      budget.Charge(key->bytes() / KeyBudget::kValueBytesPerKey);
      CAIRN_RETURN_IF_ERROR(Write(*key));
      CAIRN_RETURN_IF_ERROR(merge_->PopFront());
      ++in_run_;
    }
    in_run_ = 0;
    merge_.reset();
    CAIRN_RETURN_IF_ERROR(EndRun());
    file_->DiscardPrefix(runs_[merged_ - 1].end);
  }
}

absl::Status SortedRuns::BeginMerge() {
  const std::size_t count = std::min(runs_.size() - merged_, ReadableRuns());
  std::vector<RunReader> readers;
  for (std::size_t i = 0; i < count; ++i) {
    readers.emplace_back(*file_, runs_[merged_ + i], options_.bytes / count / 2);
  }
  merged_ += count;
  merge_ = std::make_unique<Merge>(before_, std::move(readers));
  return merge_->Begin();
}

const SortKey* SortedRuns::front() const {
  if (merge_ != nullptr) return merge_->front();
  return keys_.empty() ? nullptr : &keys_.back();
}

absl::Status SortedRuns::PopFront() {
  if (merge_ != nullptr) return merge_->PopFront();
  keys_bytes_ -= keys_.back().bytes();
  keys_.pop_back();
  return absl::OkStatus();
}

std::size_t SortedRuns::bytes() const { return merge_ == nullptr ? keys_bytes_ : options_.bytes; }

}  // namespace cairn::kv
