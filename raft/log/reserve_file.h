#pragma once

#include <atomic>
#include <cstdint>
#include <string>

namespace cairn::raft {

// A file of allocated blocks that shrinks when another write of this process needs the space. Other programs
// therefore get next to none of it, however fast they fill the disk. Thread-safe.
//
// The static functions find the reserve by the file system of a directory, because the log and the storage
// engine write through layers that are shared by the whole process.
class ReserveFile {
 public:
  // Keeps up to `most_bytes` of the file of an earlier run, since another program may be waiting for the
  // space.
  explicit ReserveFile(const std::string& directory, std::uint64_t most_bytes = UINT64_MAX);
  ~ReserveFile();  // The file stays.
  ReserveFile(const ReserveFile&) = delete;
  ReserveFile& operator=(const ReserveFile&) = delete;

  // Returns false if the file system cannot allocate blocks at all.
  [[nodiscard]] bool GrowTo(std::uint64_t bytes);
  [[nodiscard]] std::uint64_t bytes() const;
  // Writes that can be repeated later leave that many bytes.
  void SetFloor(std::uint64_t bytes) { floor_ = bytes; }

  // Releases `bytes` in the file system of `directory`, if `above_floor` only those that exceed the floor.
  // Returns whether it has released anything.
  static bool Release(const std::string& directory, std::uint64_t bytes, bool above_floor);
  // What such a write in `directory` may take, of the free space and the reserve.
  [[nodiscard]] static std::uint64_t SpareBytes(const std::string& directory);

 private:
  static ReserveFile* Find(const std::string& directory);

  const std::string path_;
  const std::uint64_t device_;
  std::atomic<std::uint64_t> floor_{0};
  std::uint64_t bytes_ = 0;  // Guarded by the lock of all reserves.
};

}  // namespace cairn::raft
