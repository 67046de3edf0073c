#include "kv/store/count/key_change_log.h"

#include <algorithm>
#include <atomic>
#include <span>
#include <utility>
#include <vector>

namespace cairn::kv {

// The vectors never grow, so readers need no lock for the first `size` changes.
struct KeyChangeLog::Block {
  struct Change {
    Revision revision;
    std::uint32_t key_end = 0;  // In `keys`; the next key starts there.
    int delta = 0;
  };

  std::int64_t position = 0;  // Before the block's first change.
  Revision first_revision;
  std::vector<Change> changes;
  std::vector<char> keys;
  std::atomic<std::size_t> size{0};

  [[nodiscard]] std::size_t KeyBegin(std::size_t i) const { return i == 0 ? 0 : changes[i - 1].key_end; }
  [[nodiscard]] bool Fits(std::string_view key) const {
    return size < changes.size() && KeyBegin(size) + key.size() <= keys.size();
  }
  [[nodiscard]] std::int64_t end() const { return position + static_cast<std::int64_t>(size); }
  [[nodiscard]] std::size_t bytes() const { return changes.size() * sizeof(Change) + keys.size(); }
};

KeyChangeLog::KeyChangeLog(Revision revision, std::size_t max_bytes)
    : max_bytes_(max_bytes), complete_after_(revision) {}

void KeyChangeLog::Append(Revision revision, std::string_view key, int delta) {
  if (tail_ == nullptr || !tail_->Fits(key)) AddBlock(revision, key.size());
  const std::size_t size = tail_->size;
  const std::size_t begin = tail_->KeyBegin(size);
  key.copy(tail_->keys.data() + begin, key.size());
  tail_->changes[size] = {
      .revision = revision, .key_end = static_cast<std::uint32_t>(begin + key.size()), .delta = delta};
  tail_->size.store(size + 1, std::memory_order_release);
}

void KeyChangeLog::AddBlock(Revision revision, std::size_t key_bytes) {
  constexpr std::size_t kBlocks = 64;
  constexpr std::size_t kTypicalKeyBytes = 48;
  auto block = std::make_shared<Block>();
  block->position = tail_ == nullptr ? 0 : tail_->end();
  block->first_revision = revision;
  block->changes.resize(1 + max_bytes_ / kBlocks / (sizeof(Block::Change) + kTypicalKeyBytes));
  block->keys.resize(std::max(key_bytes, block->changes.size() * kTypicalKeyBytes));
  tail_ = block.get();

  absl::MutexLock lock(&mu_);
  bytes_ += block->bytes();
  while (bytes_ > max_bytes_ && !blocks_.empty()) {
    const Block& oldest = *blocks_.front();
    complete_after_ = oldest.changes[oldest.size - 1].revision;
    first_position_ = oldest.end();
    bytes_ -= oldest.bytes();
    blocks_.pop_front();
  }
  blocks_.push_back(std::move(block));
}

std::optional<std::int64_t> KeyChangeLog::PositionAfter(Revision revision) const {
  absl::MutexLock lock(&mu_);
  if (revision < complete_after_) return std::nullopt;
  const auto later = std::ranges::upper_bound(blocks_, revision, {}, &Block::first_revision);
  if (later == blocks_.begin()) return first_position_;
  const Block& block = **(later - 1);
  const auto changes = std::span(block.changes).first(block.size);
  return block.position +
         (std::ranges::upper_bound(changes, revision, {}, &Block::Change::revision) - changes.begin());
}

std::int64_t KeyChangeLog::first_position() const {
  absl::MutexLock lock(&mu_);
  return first_position_;
}

bool KeyChangeLog::Replay(std::int64_t from, std::int64_t to,
                          absl::FunctionRef<void(std::string_view key, int delta)> visit) const {
  if (from == to) return true;
  const int sign = from < to ? 1 : -1;
  if (to < from) std::swap(from, to);
  std::vector<std::shared_ptr<const Block>> blocks;
  {
    absl::MutexLock lock(&mu_);
    if (from < first_position_) return false;
    blocks.assign(std::ranges::upper_bound(blocks_, from, {}, &Block::position) - 1,
                  std::ranges::lower_bound(blocks_, to, {}, &Block::position));
  }
  for (const auto& block : blocks) {
    for (const std::int64_t end = std::min(to, block->end()); from < end; ++from) {
      const auto i = static_cast<std::size_t>(from - block->position);
      const char* const keys = block->keys.data();
      visit(std::string_view(keys + block->KeyBegin(i), keys + block->changes[i].key_end),
            sign * block->changes[i].delta);
    }
  }
  return true;
}

}  // namespace cairn::kv
