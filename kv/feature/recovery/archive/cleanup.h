#pragma once

#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <chrono>
#include <deque>
#include <optional>
#include <string>
#include <utility>

#include "kv/feature/recovery/archive/catalog.h"

namespace cairn::kv::recovery::archive {

// Smaller objects are merged.
inline constexpr std::size_t kMergeBelowBytes = 512 << 10;

// The small objects that this member has uploaded, so that merging them takes no download. Thread-safe.
class RecentSegments {
 public:
  void Add(const std::string& name, const std::string& frame) {
    if (frame.size() >= kMergeBelowBytes) return;
    const absl::MutexLock lock(&mu_);
    frames_.emplace_back(name, frame);
    bytes_ += frame.size();
    for (; bytes_ > kMaxBytes || frames_.size() > kMaxFrames; frames_.pop_front())
      bytes_ -= frames_.front().second.size();
  }

  std::optional<std::string> Take(const std::string& name) {
    const absl::MutexLock lock(&mu_);
    const auto found = std::ranges::find(frames_, name, &Frame::first);
    if (found == frames_.end()) return std::nullopt;
    std::string frame = std::move(found->second);
    bytes_ -= frame.size();
    frames_.erase(found);
    return frame;
  }

 private:
  using Frame = std::pair<std::string, std::string>;
  // What a bucket gets between two cleanups, with a margin.
  static constexpr std::size_t kMaxFrames = 100;
  static constexpr std::size_t kMaxBytes = 40 << 20;

  absl::Mutex mu_;
  std::deque<Frame> frames_ ABSL_GUARDED_BY(mu_);  // Oldest first.
  std::size_t bytes_ ABSL_GUARDED_BY(mu_) = 0;
};

// Deletes the history's expired objects and superseded manifests, and merges small objects. It is safe to
// interrupt, and to run with an old manifest. `recent` may be null. Blocks the archiver's cleanup thread.
// REQUIRES: `manifest` was stored. A `write_once` destination keeps young objects, so only expired ones are
// touched.
absl::Status CleanUp(ObjectStore& objects, const pb::Manifest& manifest, const Inventory& inventory,
                     RecentSegments* recent, bool write_once = false);

// A base in cold storage counts as intact, as it was when it was read back after its upload.
// Returns the ID of a base before which no moment is within the retention, unless that is the first. It goes
// by the manifest's age, never by a date. It reads the whole base, because those before it are the only
// substitute, and notes damage in the inventory. A base keeps a longer retention of its own, because the
// present writer may be a copy of the cluster. Blocks the archiver's cleanup thread.
absl::StatusOr<std::optional<std::uint64_t>> FindNewFirstBase(ObjectStore& objects,
                                                              const pb::Manifest& manifest,
                                                              std::chrono::milliseconds retention,
                                                              Inventory& inventory);

// Removes from the manifest all that precedes the base. False if the manifest does not list it.
bool ExpireBefore(pb::Manifest& manifest, std::uint64_t base_id);

}  // namespace cairn::kv::recovery::archive
