#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "raft/core/entry.h"
#include "raft/log/format.h"

namespace cairn::raft {

struct Truncation {
  EntryId keep;  // The new last entry.
};
using Record = std::variant<Entry, HardState, Truncation>;

// The file offset and cause of a batch's failed validation.
struct BatchDamage {
  std::uint64_t offset = 0;
  std::string what;
};

// Decodes the batch whose frame is at `offset`, and verifies headers, payloads, padding, record count and
// order. `segment` holds the file from its first byte; the payloads point into it and keep it alive.
std::variant<std::vector<Record>, BatchDamage> ReadBatch(const std::shared_ptr<const std::string>& segment,
                                                         std::uint64_t offset, const FrameHeader& header);

// Encodes one batch. Headers and small payloads are copied into a reused buffer; larger payloads are
// referenced. Not thread-safe.
class RecordWriter {
 public:
  RecordWriter() { Begin(); }

  // Starts a new batch.
  void Begin();
  void Add(const HardState& hard_state);
  void AddTruncation(const EntryId& keep);
  // The payload must stay alive until the result of Finish() is written.
  void Add(const Entry& entry);
  void set_uncommitted(std::uint32_t entries) { uncommitted_ = entries; }

  [[nodiscard]] bool empty() const { return records_ == 0; }
  [[nodiscard]] std::uint64_t frame_bytes() const { return FrameBytes(body_bytes_); }

  // Returns the frame, followed by `end_bytes` zeroes that terminate the log. Valid until the next Begin().
  std::span<const std::string_view> Finish(Generation generation, Salt salt, BatchNumber batch,
                                           std::uint64_t end_bytes);

 private:
  // Up to this size, a copy is cheaper than another iovec.
  static constexpr std::size_t kCopiedPayloadBytes = 1024;

  struct Reference {
    std::size_t buffer_before;  // How much of buffer_ comes before it.
    std::string_view bytes;
  };

  char* Extend(std::uint64_t bytes);
  void Count(std::uint64_t record_checksum, std::uint64_t bytes);

  std::string buffer_;  // The frame without the payloads in references_.
  std::vector<Reference> references_;
  std::vector<std::string_view> pieces_;
  std::uint64_t body_bytes_ = 0;
  std::uint32_t records_ = 0;
  std::uint64_t chain_ = 0;
  std::optional<std::uint32_t> uncommitted_;
};

}  // namespace cairn::raft
