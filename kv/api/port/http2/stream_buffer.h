#pragma once

#include <absl/functional/function_ref.h>

#include <span>
#include <string>
#include <vector>

#include "kv/model/message_writer.h"

namespace cairn::kv::api {

// The unread input or the unsent output of a stream, in memory or in files. The first small pieces are
// copied; others are referenced until they are removed. Not thread-safe.
class StreamBuffer {
 public:
  void Append(std::string_view bytes);
  void Append(Bytes piece);
  void Reserve(std::size_t more_bytes);

  // REQUIRES: the buffer has that many bytes.
  void Peek(std::span<char> out) const;
  void MoveTo(std::string& out, std::size_t bytes);
  std::string Take(std::size_t bytes);
  void Clear();

  // `visit` may replace each piece with an equal one elsewhere.
  void ForEachMemoryPiece(absl::FunctionRef<void(Bytes&)> visit);

  [[nodiscard]] std::size_t size() const { return size_; }
  [[nodiscard]] std::size_t memory_bytes() const { return size_ == 0 ? 0 : piece_memory_ + tail_.capacity(); }

 private:
  void SealTail();

  std::vector<Bytes> pieces_;
  std::size_t first_ = 0;         // Earlier pieces are removed.
  std::size_t piece_memory_ = 0;  // Invariant: MemoryBytesOf(pieces_).
  std::string tail_;              // Follows the pieces.
  std::size_t tail_removed_ = 0;
  std::size_t size_ = 0;
};

}  // namespace cairn::kv::api
