#pragma once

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

// What an index knows of one version of a key: everything but the value.
struct VersionInfo {
  RevisionId id{};
  Revision create{};
  std::int64_t version = 0;
  LeaseId lease{};
  bool deletion = false;  // A tombstone; the other fields but `id` are 0.
  // The record's checksum, for the state digest. 0: written before there was one, and to be read.
  std::uint64_t hash = 0;

  friend bool operator==(const VersionInfo&, const VersionInfo&) = default;
};

// An ordered map (key, descending revision) -> VersionInfo in memory: the keys in a skip list and, for those
// who know which one they want, in a hash table; the versions of a key in a list of their own. All in an
// arena.
//
// One thread inserts, any number read at the same time without a lock. Nothing is ever removed; the whole
// table is dropped when it has been written to the index family. Why this layout: docs/key-index.md.
class KeyTable {
 public:
  // `expected_bytes`: how large it will grow, roughly; the hash table is made for that.
  explicit KeyTable(std::size_t expected_bytes);
  ~KeyTable();
  KeyTable(const KeyTable&) = delete;
  KeyTable& operator=(const KeyTable&) = delete;

  // REQUIRES: newer than every version of `key` that is there. Copies the key. `replaced`: the version just
  // before `info`, if the caller has it at hand.
  void Insert(std::string_view key, const VersionInfo& info, const std::optional<VersionInfo>& replaced = {});

  // The newest version of `key` at or below `at`.
  [[nodiscard]] std::optional<VersionInfo> Newest(std::string_view key, RevisionId at) const;

  // These two change no answer. They have the processor fetch what look-ups and inserts of some dozen keys
  // will read: one after the other each step of each would wait for the memory, here all wait together.
  //
  // Leaves in `keys`, in no order, those that are not in the table.
  void Sift(std::vector<std::string_view>& keys) const;
  // For keys that are not in the table.
  void PrefetchPlaces(std::span<const std::string_view> keys) const;

  // Versions.
  [[nodiscard]] std::size_t size() const { return size_.load(std::memory_order_relaxed); }
  // Of keys and versions; the hash table, 1 MiB at most, is not counted.
  [[nodiscard]] std::size_t bytes() const { return bytes_.load(std::memory_order_relaxed); }

 private:
  struct Version;
  struct Entry;

 public:
  // Walks (key ascending, revision descending). Sees what was inserted before it stepped past the place; the
  // table must outlive it.
  class Iterator {
   public:
    explicit Iterator(const KeyTable& table) : table_(&table) {}
    [[nodiscard]] bool Valid() const { return entry_ != nullptr; }
    [[nodiscard]] std::string_view key() const;
    [[nodiscard]] VersionInfo info() const;
    // The version before the key's oldest one in this table; nothing: there is none, or Insert() was not
    // told.
    [[nodiscard]] std::optional<VersionInfo> predecessor() const;
    void Next();
    // To the newest version of the next key.
    void NextKey();
    // To the key's first version at or below `at`, not back; to the next key if there is none.
    void SkipNewerThan(RevisionId at);
    void SeekToFirst();
    // First version at or below `at` of `key`, or the newest one of a later key.
    void Seek(std::string_view key, RevisionId at);

   private:
    void Enter(const Entry* entry);

    const KeyTable* table_;
    const Entry* entry_ = nullptr;
    const Version* version_ = nullptr;  // Of entry_.
  };

 private:
  static constexpr int kHeightMax = 13;  // One in four goes up: enough for 4^13 = 67 million keys.

  [[nodiscard]] Entry* NewEntry(std::string_view key, std::size_t hash, int height);
  [[nodiscard]] const Version* NewVersion(const VersionInfo& info, const Version* older);
  [[nodiscard]] char* Allocate(std::size_t bytes);
  [[nodiscard]] int RandomHeight();
  [[nodiscard]] std::size_t BucketOf(std::size_t hash) const { return hash & (buckets_.size() - 1); }
  [[nodiscard]] Entry* Find(std::string_view key, std::size_t hash) const;
  // The first key not before `key`; `before`, if given, takes the last one before it on every level.
  [[nodiscard]] Entry* FindNotBefore(std::string_view key, Entry** before) const;
  void AddEntry(std::string_view key, std::size_t hash, const VersionInfo& info,
                const std::optional<VersionInfo>& replaced);

  std::vector<std::unique_ptr<char[]>> blocks_;
  char* free_ = nullptr;
  std::size_t free_bytes_ = 0;
  std::atomic<std::size_t> size_{0};
  std::atomic<std::size_t> bytes_{0};
  Entry* head_;                               // Made after what counts it.
  std::vector<std::atomic<Entry*>> buckets_;  // As many as a power of two.
  std::atomic<int> height_{1};
  Rng rng_{0x6b657973};  // The shape of the list shows in no answer; a fixed seed keeps runs repeatable.
};

}  // namespace cairn::kv
