#include "raft/log/disk.h"

#include "raft/base/status.h"

namespace cairn::raft {

absl::Status WriteZeroes(File& file, std::uint64_t begin, std::uint64_t end) {
  // Linux sizes the page cache's folios by the write that creates them, and every later append and sync
  // walks a whole folio.
  static const std::string zeroes(32 << 10, '\0');
  for (std::uint64_t at = begin; at < end; at += zeroes.size()) {
    const std::string_view piece = std::string_view(zeroes).substr(0, end - at);
    CAIRN_RETURN_IF_ERROR(file.WriteAt(at, {&piece, 1}));
  }
  return absl::OkStatus();
}

}  // namespace cairn::raft
