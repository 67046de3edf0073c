#pragma once

#include <absl/synchronization/mutex.h>

#include <algorithm>
#include <deque>
#include <optional>
#include <string>
#include <utility>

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

}  // namespace cairn::kv::recovery::archive
