#pragma once

#include <absl/status/status.h>

#include <atomic>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <string>

#include "kv/model/message_writer.h"

namespace cairn::kv {

// A message that is being built is moved to a file whenever it has this much in memory.
inline constexpr std::size_t kSpillBytes = 4 << 20;

// Keeps messages in unlinked temporary files, mapped for reading: the kernel can evict them, so they need no
// memory budget. A file lives as long as a piece refers to it, which may be longer than this object, and
// holds no descriptor.
//
// A thread, started with the first file, does the unmapping: freeing a large file would stall a poller. It
// also drops the pages that have been read from the process's resident set. Thread-safe.
class SpillFiles {
 public:
  static constexpr std::uint64_t kDefaultMaxBytes = std::uint64_t{16} << 30;

  explicit SpillFiles(std::uint64_t max_bytes = kDefaultMaxBytes);
  ~SpillFiles();
  SpillFiles(const SpillFiles&) = delete;
  SpillFiles& operator=(const SpillFiles&) = delete;

  // As in ScratchFile::Open(). Until it is called, the files are in memory.
  void SetLocation(std::string path, std::uint64_t reserve_bytes);

  // Moves the pieces that are in memory to one new file. On failure, which is always ResourceExhausted and
  // counts as a shortage, the message is unchanged.
  absl::Status Spill(EncodedMessage& message);
  // Whether kSpillBytes could be spilled now. False counts as a shortage.
  [[nodiscard]] bool HasSpace();

  [[nodiscard]] std::uint64_t bytes() const;  // The total size of the files.

  // Records that a message found no space. While the count rises, unread responses are cancelled.
  void CountShortage() { shortages_.fetch_add(1, std::memory_order_relaxed); }
  [[nodiscard]] std::uint64_t shortages() const { return shortages_.load(std::memory_order_relaxed); }

 private:
  class Mappings;

  const std::shared_ptr<Mappings> mappings_;  // Shared with the pieces.
  std::atomic<std::uint64_t> shortages_{0};
};

}  // namespace cairn::kv
