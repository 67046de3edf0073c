#include "kv/store/index/key_table.h"

#include <absl/hash/hash.h>
#include <absl/strings/string_view.h>

#include <algorithm>
#include <bit>
#include <cstring>
#include <new>

#include "raft/base/assert.h"

namespace cairn::kv {
namespace {

constexpr std::size_t kBlockBytes = std::size_t{256} << 10;
constexpr std::size_t kBytesPerBucket = 96;         // Less than the size of one key's entry.
constexpr std::uint32_t kMaxSize = (1U << 26) - 1;  // Of a record whose size a version can hold.
constexpr std::size_t kCacheLine = 64;
constexpr std::size_t kMaxBuckets = std::size_t{1} << 17;

// With std::string_view, Abseil would hash twice, first with std::hash.
std::size_t HashOfKey(std::string_view key) {
  return absl::HashOf(absl::string_view(key.data(), key.size()));
}

// Steps all walks round-robin until `step` has returned false for each.
template <typename Walk, typename Step>
void Interleave(std::vector<Walk>& walks, Step step) {
  while (!walks.empty()) {
    std::size_t going = 0;
    for (Walk& walk : walks) {
      if (step(walk)) walks[going++] = walk;
    }
    walks.resize(going);
  }
}

}  // namespace

// Immutable. Its 64 bytes span one or two cache lines.
struct KeyTable::Version {
  std::int64_t main;
  std::int64_t create;
  std::int64_t version;
  std::int64_t lease;
  std::uint64_t hash;
  std::uint32_t sub;
  std::uint32_t deletion : 1;
  std::uint32_t rank : 5;  // `jump` leads back by 2^rank - 1 versions.
  std::uint32_t size : 26;
  const Version* older;  // Null for the oldest one.
  // A skip pointer to an older version; the oldest points to itself. Finds any version in O(log n) steps (E.
  // Myers, An applicative random-access stack, 1983).
  const Version* jump;

  [[nodiscard]] RevisionId id() const {
    return {.main = Revision{main}, .sub = static_cast<std::int64_t>(sub)};
  }
  [[nodiscard]] VersionInfo info() const {
    return {.id = id(),
            .create = Revision{create},
            .version = version,
            .lease = LeaseId{lease},
            .deletion = deletion != 0,
            .hash = hash,
            .size = size};
  }
  static void Prefetch(const Version* maybe) {
    if (maybe == nullptr) return;
    __builtin_prefetch(maybe);
    __builtin_prefetch(&maybe->jump);
  }
  // Returns the newest version at or below `at`, starting at this one, or null.
  [[nodiscard]] const Version* AtOrBelow(RevisionId at) const {
    const Version* found = this;
    while (found != nullptr && found->id() > at) {
      found = found->jump != found && found->jump->id() > at ? found->jump : found->older;
    }
    return found;
  }
};

// The struct is followed in memory by `height` links and then by the key.
struct KeyTable::Entry {
  std::atomic<const Version*> newest;
  const Version* predecessor;  // Not in the list of versions; may be null. Does not change.
  Entry* next_in_bucket;       // Immutable.
  std::uint32_t tag;           // High hash bits; avoids most key comparisons.
  std::uint32_t key_size;
  std::uint32_t height;
  bool existed;  // Whether the key existed before its oldest version here.

  using Link = std::atomic<Entry*>;

  Link* links() {
    return std::launder(reinterpret_cast<Link*>(reinterpret_cast<char*>(this) + sizeof(Entry)));
  }
  [[nodiscard]] const Link* links() const {
    return std::launder(reinterpret_cast<const Link*>(reinterpret_cast<const char*>(this) + sizeof(Entry)));
  }
  [[nodiscard]] Entry* next(int level) const { return links()[level].load(std::memory_order_acquire); }
  [[nodiscard]] std::string_view key() const {
    return {reinterpret_cast<const char*>(links() + height), key_size};
  }
  [[nodiscard]] bool Is(std::string_view wanted, std::size_t hash) const {
    return tag == TagOf(hash) && key() == wanted;
  }
  // `entry` may be null. The second cache line holds most of a short key.
  static void Prefetch(const Entry* entry) {
    if (entry == nullptr) return;
    __builtin_prefetch(entry);
    __builtin_prefetch(reinterpret_cast<const char*>(entry) + kCacheLine);
  }
  static std::uint32_t TagOf(std::size_t hash) { return static_cast<std::uint32_t>(hash >> 32); }
};

KeyTable::KeyTable(std::size_t expected_bytes)
    : head_(NewEntry({}, 0, kHeightMax)),
      buckets_(
          std::bit_floor(std::min(std::max(expected_bytes, kBlockBytes) / kBytesPerBucket, kMaxBuckets))) {
  last_.fill(head_);
  bytes_ = 0;  // Excludes the head, so that an empty table is never full.
}

KeyTable::~KeyTable() = default;

char* KeyTable::Allocate(std::size_t bytes) {
  bytes = (bytes + alignof(Entry) - 1) & ~(alignof(Entry) - 1);
  if (bytes > free_bytes_) {
    const std::size_t block = std::max(bytes, kBlockBytes);
    blocks_.push_back(std::make_unique_for_overwrite<char[]>(block));
    free_ = blocks_.back().get();
    free_bytes_ = block;
    if (blocks_.size() > 1) bytes_.fetch_add(block, std::memory_order_relaxed);
  }
  // The first block is counted as it fills, so that limits below the block size work.
  if (blocks_.size() == 1) bytes_.fetch_add(bytes, std::memory_order_relaxed);
  char* result = free_;
  free_ += bytes;
  free_bytes_ -= bytes;
  return result;
}

KeyTable::Entry* KeyTable::NewEntry(std::string_view key, std::size_t hash, int height) {
  const auto links = static_cast<std::size_t>(height);
  char* place = Allocate(sizeof(Entry) + links * sizeof(Entry::Link) + key.size());
  Entry* entry = new (place) Entry{.newest = nullptr,
                                   .predecessor = nullptr,
                                   .next_in_bucket = nullptr,
                                   .tag = Entry::TagOf(hash),
                                   .key_size = static_cast<std::uint32_t>(key.size()),
                                   .height = static_cast<std::uint32_t>(links),
                                   .existed = false};
  for (std::size_t i = 0; i < links; ++i) {
    new (place + sizeof(Entry) + i * sizeof(Entry::Link)) Entry::Link(nullptr);
  }
  if (!key.empty()) {
    std::memcpy(place + sizeof(Entry) + links * sizeof(Entry::Link), key.data(), key.size());
  }
  return entry;
}

const KeyTable::Version* KeyTable::NewVersion(const VersionInfo& info, const Version* older) {
  auto* version =
      new (Allocate(sizeof(Version))) Version{.main = info.id.main.value(),
                                              .create = info.create.value(),
                                              .version = info.version,
                                              .lease = info.lease.value(),
                                              .hash = info.hash,
                                              .sub = static_cast<std::uint32_t>(info.id.sub),
                                              .deletion = info.deletion ? 1U : 0U,
                                              .rank = 0,
                                              .size = (info.size <= kMaxSize ? info.size : 0) & kMaxSize,
                                              .older = older,
                                              .jump = nullptr};
  if (older == nullptr) {
    version->jump = version;
    return version;
  }
  const Version* const jump = older->jump;
  const bool two_alike = older->rank == jump->rank;
  version->rank = (two_alike ? older->rank + 1U : 1U) & 31U;
  version->jump = two_alike ? jump->jump : older;
  return version;
}

int KeyTable::RandomHeight() {
  int height = 1;
  while (height < kHeightMax && rng_.Below(4) == 0) ++height;
  return height;
}

KeyTable::Entry* KeyTable::Find(std::string_view key, std::size_t hash) const {
  Entry* entry = buckets_[BucketOf(hash)].load(std::memory_order_acquire);
  while (entry != nullptr && !entry->Is(key, hash)) entry = entry->next_in_bucket;
  return entry;
}

KeyTable::Entry* KeyTable::FindNotBefore(std::string_view key, Entry** before) const {
  Entry* entry = head_;
  const Entry* known_not_before = nullptr;  // Avoids repeating a comparison one level down.
  for (int level = height_.load(std::memory_order_relaxed) - 1;; --level) {
    Entry* next = entry->next(level);
    while (next != nullptr && next != known_not_before && next->key() < key) {
      entry = next;
      next = entry->next(level);
    }
    if (before != nullptr) before[level] = entry;
    if (level == 0) return next;
    known_not_before = next;
  }
}

void KeyTable::Insert(std::string_view key, const VersionInfo& info,
                      const std::optional<VersionInfo>& replaced) {
  if (size() == 0) first_inserted_ = info.id;
  const std::size_t hash = HashOfKey(key);
  if (Entry* const entry = key > last_[0]->key() ? nullptr : Find(key, hash); entry != nullptr) {
    const Version* const newest = entry->newest.load(std::memory_order_relaxed);
    CAIRN_ASSERT(newest->id() < info.id, "version {}.{} inserted after {}.{}", info.id.main, info.id.sub,
                 newest->main, newest->sub);
    // Release: a reader that sees the version also sees its fields.
    entry->newest.store(NewVersion(info, newest), std::memory_order_release);
  } else {
    AddEntry(key, hash, info, replaced);
  }
  last_inserted_ = info.id;
  size_.fetch_add(1, std::memory_order_relaxed);
}

void KeyTable::AddEntry(std::string_view key, std::size_t hash, const VersionInfo& info,
                        const std::optional<VersionInfo>& replaced) {
  std::array<Entry*, kHeightMax> before = last_;
  if (key <= last_[0]->key()) (void)FindNotBefore(key, before.data());
  const int height = RandomHeight();
  const int levels = height_.load(std::memory_order_relaxed);
  // Readers that see the new height early find null links in the head and go one level down.
  if (height > levels) height_.store(height, std::memory_order_relaxed);
  Entry* const entry = NewEntry(key, hash, height);
  entry->newest.store(NewVersion(info, nullptr), std::memory_order_relaxed);
  entry->existed = replaced.has_value();
  if (replaced && replaced->id != RevisionId{}) entry->predecessor = NewVersion(*replaced, nullptr);
  std::atomic<Entry*>& bucket = buckets_[BucketOf(hash)];
  entry->next_in_bucket = bucket.load(std::memory_order_relaxed);
  for (int level = 0; level < height; ++level) {
    entry->links()[level].store(before[level]->next(level), std::memory_order_relaxed);
    // Release: a reader that sees the entry also sees its fields and links.
    before[level]->links()[level].store(entry, std::memory_order_release);
    if (before[level] == last_[level]) last_[level] = entry;
  }
  bucket.store(entry, std::memory_order_release);
}

std::optional<VersionInfo> KeyTable::Newest(std::string_view key, RevisionId at) const {
  const Entry* const entry = Find(key, HashOfKey(key));
  if (entry == nullptr) return std::nullopt;
  const Version* const found = entry->newest.load(std::memory_order_acquire)->AtOrBelow(at);
  if (found == nullptr) return std::nullopt;
  return found->info();
}

void KeyTable::FilterAbsent(std::vector<std::string_view>& keys) const {
  struct Probe {
    std::string_view key;
    std::size_t hash;
    const Entry* entry = nullptr;
  };
  std::vector<Probe> probes;
  probes.reserve(keys.size());
  for (const std::string_view key : keys) {
    probes.push_back({.key = key, .hash = HashOfKey(key)});
    __builtin_prefetch(&buckets_[BucketOf(probes.back().hash)]);
  }
  keys.clear();
  for (Probe& probe : probes) {
    probe.entry = buckets_[BucketOf(probe.hash)].load(std::memory_order_acquire);
    Entry::Prefetch(probe.entry);
  }
  Interleave(probes, [&keys](Probe& probe) {
    if (probe.entry == nullptr) {
      keys.push_back(probe.key);
      return false;
    }
    if (probe.entry->Is(probe.key, probe.hash)) {
      Version::Prefetch(probe.entry->newest.load(std::memory_order_acquire));
      return false;
    }
    probe.entry = probe.entry->next_in_bucket;
    Entry::Prefetch(probe.entry);
    return true;
  });
}

void KeyTable::PrefetchInsertPositions(std::span<const std::string_view> keys) const {
  struct Descent {
    std::string_view key;
    const Entry* before;
    int level;
  };
  std::vector<Descent> descents;
  descents.reserve(keys.size());
  const int top = height_.load(std::memory_order_relaxed) - 1;
  for (const std::string_view key : keys) descents.push_back({.key = key, .before = head_, .level = top});
  Interleave(descents, [](Descent& descent) {
    const Entry* const next = descent.before->next(descent.level);
    if (next != nullptr && next->key() < descent.key) {
      descent.before = next;
    } else if (descent.level-- == 0) {
      return false;
    }
    Entry::Prefetch(descent.before->next(descent.level));
    return true;
  });
}

std::string_view KeyTable::Iterator::key() const { return entry_->key(); }
VersionInfo KeyTable::Iterator::info() const { return version_->info(); }

std::optional<VersionInfo> KeyTable::Iterator::predecessor() const {
  if (entry_->predecessor == nullptr) return std::nullopt;
  return entry_->predecessor->info();
}

bool KeyTable::Iterator::IsLiveAt(RevisionId at) const {
  const Version* const found = at < table_->first_inserted_ ? nullptr : version_->AtOrBelow(at);
  return found == nullptr ? entry_->existed : found->deletion == 0;
}

void KeyTable::Iterator::PrefetchVersions(std::size_t keys) const {
  std::vector<const Version*> lists;
  lists.reserve(keys);
  for (const Entry* entry = entry_; entry != nullptr && lists.size() < keys; entry = entry->next(0)) {
    Entry::Prefetch(entry->next(static_cast<int>(entry->height) - 1));
    Version::Prefetch(entry->predecessor);
    Version::Prefetch(lists.emplace_back(entry->newest.load(std::memory_order_acquire)));
  }
  Interleave(lists, [](const Version*& version) {
    version = version->older;
    Version::Prefetch(version);
    return version != nullptr;
  });
}

void KeyTable::Iterator::Enter(const Entry* entry) {
  entry_ = entry;
  if (entry != nullptr) version_ = entry->newest.load(std::memory_order_acquire);
}

void KeyTable::Iterator::Next() {
  version_ = version_->older;
  if (version_ == nullptr) NextKey();
}

void KeyTable::Iterator::NextKey() { Enter(entry_->next(0)); }

void KeyTable::Iterator::SkipNewerThan(RevisionId at) {
  version_ = version_->AtOrBelow(at);
  if (version_ == nullptr) NextKey();
}

void KeyTable::Iterator::SeekToFirst() { Enter(table_->head_->next(0)); }

void KeyTable::Iterator::Seek(std::string_view key, RevisionId at) {
  Enter(table_->FindNotBefore(key, nullptr));
  if (entry_ != nullptr && entry_->key() == key) SkipNewerThan(at);
}

}  // namespace cairn::kv
