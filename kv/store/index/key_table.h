#pragma once

#include <array>
#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string_view>
#include <vector>

#include "kv/model/revision.h"
#include "raft/base/rng.h"

namespace cairn::kv {

// An index entry: one version of a key, without its value.
struct VersionInfo {
  RevisionId id{};
  Revision create{};
  std::int64_t version = 0;
  LeaseId lease{};
  bool deletion = false;  // A tombstone; all other fields except `id` are 0.
  // The record's checksum, for the state digest. 0 in packed rows and in entries that predate digests; read
  // the record instead.
  std::uint64_t hash = 0;
  std::uint32_t size = 0;  // Of the record. 0 if unknown, as in entries of earlier releases.

  friend bool operator==(const VersionInfo&, const VersionInfo&) = default;
};

// An in-memory ordered map (key, descending revision) -> VersionInfo. Keys are in a skip list for scans and
// in a hash table for point lookups; each has a list of versions. All nodes are in an arena.
//
// One thread inserts while any number read without locks. Entries are never removed; the table is dropped
// after its write-behind. See docs/internals/store.md.
class KeyTable {
 public:
  // `expected_bytes`, the approximate final size, determines the size of the hash table.
  explicit KeyTable(std::size_t expected_bytes);
  ~KeyTable();
  KeyTable(const KeyTable&) = delete;
  KeyTable& operator=(const KeyTable&) = delete;

  // Copies the key. `replaced` is the live version before `info`: nullopt if there was none, and with a zero
  // ID if its fields are unknown. REQUIRES: `info` is the key's newest version.
  void Insert(std::string_view key, const VersionInfo& info, const std::optional<VersionInfo>& replaced = {});

  // The newest version of `key` at or below `at`.
  [[nodiscard]] std::optional<VersionInfo> Newest(std::string_view key, RevisionId at) const;

  // The next two methods prefetch the memory for lookups and inserts of a few dozen keys, so that the CPU
  // cache misses overlap.
  //
  // Leaves only the keys that are absent from the table in `keys`, in any order.
  void FilterAbsent(std::vector<std::string_view>& keys) const;
  // For keys that are not in the table.
  void PrefetchInsertPositions(std::span<const std::string_view> keys) const;

  // Not thread-safe while the table grows.
  [[nodiscard]] RevisionId last_inserted() const { return last_inserted_; }
  // The number of versions.
  [[nodiscard]] std::size_t size() const { return size_.load(std::memory_order_relaxed); }
  // The memory of keys and versions. Excludes the hash table, which has at most 1 MiB.
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

 private:
  struct Version;
  struct Entry;

 public:
  // Iterates by ascending key and descending revision. Sees concurrent inserts ahead of its position. The
  // table must outlive it.
  class Iterator {
   public:
    explicit Iterator(const KeyTable& table) : table_(&table) {}
    [[nodiscard]] bool Valid() const { return entry_ != nullptr; }
    [[nodiscard]] std::string_view key() const;
    [[nodiscard]] VersionInfo info() const;
    // The version before the key's oldest in this table; nullopt if there is none or it is unknown.
    [[nodiscard]] std::optional<VersionInfo> predecessor() const;
    // Whether the key exists after this table's changes up to `at`. REQUIRES: no version was skipped.
    [[nodiscard]] bool IsLiveAt(RevisionId at) const;
    // Prefetches all versions of the next `keys` keys, so that the CPU cache misses overlap.
    void PrefetchVersions(std::size_t keys) const;
    void Next();
    // Moves to the newest version of the next key.
    void NextKey();
    // Advances to the key's first version at or below `at`, or else to the next key.
    void SkipNewerThan(RevisionId at);
    void SeekToFirst();
    // Moves to the first version of `key` at or below `at`, or else to the newest version of the next key.
    void Seek(std::string_view key, RevisionId at);

   private:
    void Enter(const Entry* entry);

    const KeyTable* table_;
    const Entry* entry_ = nullptr;
    const Version* version_ = nullptr;
  };

 private:
  static constexpr int kHeightMax = 13;  // With branching factor 4, enough for 67 million keys.

  [[nodiscard]] Entry* NewEntry(std::string_view key, std::size_t hash, int height);
  [[nodiscard]] const Version* NewVersion(const VersionInfo& info, const Version* older);
  [[nodiscard]] char* Allocate(std::size_t bytes);
  [[nodiscard]] int RandomHeight();
  [[nodiscard]] std::size_t BucketOf(std::size_t hash) const { return hash & (buckets_.size() - 1); }
  [[nodiscard]] Entry* Find(std::string_view key, std::size_t hash) const;
  // Returns the first entry at or after `key`. Fills `before`, if given, with its predecessor on each level.
  [[nodiscard]] Entry* FindNotBefore(std::string_view key, Entry** before) const;
  void AddEntry(std::string_view key, std::size_t hash, const VersionInfo& info,
                const std::optional<VersionInfo>& replaced);

  std::vector<std::unique_ptr<char[]>> blocks_;
  char* free_ = nullptr;
  std::size_t free_bytes_ = 0;
  std::atomic<std::size_t> size_{0};
  std::atomic<std::size_t> bytes_{0};
  Entry* head_;                               // Must be initialized after the arena fields.
  std::vector<std::atomic<Entry*>> buckets_;  // The size is a power of two.
  std::atomic<int> height_{1};
  RevisionId first_inserted_{};  // Set before any entry is visible.
  RevisionId last_inserted_{};
  std::array<Entry*, kHeightMax> last_{};  // On each level, so that ascending keys need no search.
  Rng rng_{0x6b657973};                    // A fixed seed keeps runs repeatable; results do not depend on it.
};

}  // namespace cairn::kv
