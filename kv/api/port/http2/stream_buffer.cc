#include "kv/api/port/http2/stream_buffer.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {

void StreamBuffer::Append(std::string_view bytes) {
  if (tail_removed_ > size_) tail_.erase(0, std::exchange(tail_removed_, 0));
  tail_ += bytes;
  size_ += bytes.size();
}

void StreamBuffer::Append(Bytes piece) {
  constexpr std::size_t kReferencedBytes = 2048;
  constexpr std::size_t kMaxCopiedBytes = 32 << 10;
  if (piece.view.size() < kReferencedBytes && size_ < kMaxCopiedBytes) return Append(piece.view);
  SealTail();
  size_ += piece.view.size();
  if (!piece.in_file) piece_memory_ += piece.view.size();
  pieces_.push_back(std::move(piece));
}

void StreamBuffer::Reserve(std::size_t more_bytes) {
  if (!pieces_.empty() || tail_.size() + more_bytes <= tail_.capacity())
    return;  // Take() copies pieces anyway.
  std::string larger;
  larger.reserve(size_ + more_bytes);
  larger.append(tail_, std::exchange(tail_removed_, 0)).swap(tail_);
}

void StreamBuffer::SealTail() {
  pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(std::exchange(first_, 0)));
  if (tail_.empty()) return;
  // A copy, because spare capacity would no longer be counted.
  pieces_.push_back(Bytes::Own(tail_.substr(std::exchange(tail_removed_, 0))));
  piece_memory_ += pieces_.back().view.size();
  std::string().swap(tail_);
}

void StreamBuffer::Peek(std::span<char> out) const {
  CAIRN_ASSERT(out.size() <= size_, "{} of {} bytes", out.size(), size_);
  for (std::size_t i = first_; i < pieces_.size() && !out.empty(); ++i)
    out = out.subspan(pieces_[i].view.copy(out.data(), out.size()));
  tail_.copy(out.data(), out.size(), tail_removed_);
}

void StreamBuffer::MoveTo(std::string& out, std::size_t bytes) {
  CAIRN_ASSERT(bytes <= size_, "{} of {} bytes", bytes, size_);
  size_ -= bytes;
  while (bytes > 0 && first_ < pieces_.size()) {
    Bytes& piece = pieces_[first_];
    const std::string_view taken = piece.view.substr(0, bytes);
    out += taken;
    bytes -= taken.size();
    if (!piece.in_file) piece_memory_ -= taken.size();
    piece.view.remove_prefix(taken.size());
    if (piece.view.empty()) pieces_[first_++].owner.reset();
  }
  out.append(tail_, tail_removed_, bytes);
  tail_removed_ += bytes;
  if (size_ == 0) Clear();
}

std::string StreamBuffer::Take(std::size_t bytes) {
  std::string taken;
  // Budgets count a message's size, so it must not keep a much larger buffer.
  if (pieces_.empty() && tail_removed_ == 0 && tail_.capacity() <= bytes + bytes / 8 + 64) {
    taken.swap(tail_);
    Clear();
    Append(std::string_view(taken).substr(bytes));
    taken.resize(bytes);
  } else {
    taken.reserve(bytes);
    MoveTo(taken, bytes);
  }
  return taken;
}

void StreamBuffer::Clear() {
  std::vector<Bytes>().swap(pieces_);
  std::string().swap(tail_);
  first_ = piece_memory_ = tail_removed_ = size_ = 0;
}

void StreamBuffer::ForEachMemoryPiece(absl::FunctionRef<void(Bytes&)> visit) {
  SealTail();
  for (Bytes& piece : pieces_) {
    if (!piece.in_file && !piece.view.empty()) visit(piece);
  }
  piece_memory_ = MemoryBytesOf(pieces_);
}

}  // namespace cairn::kv::api
