#include "kv/api/port/http2/output_queue.h"

#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::api {

void OutputQueue::Append(std::string_view bytes) {
  tail_ += bytes;
  size_ += bytes.size();
}

void OutputQueue::Append(Bytes piece) {
  constexpr std::size_t kReferencedBytes = 2048;
  // No budget counts a copy, and each frame moves the rest of it.
  constexpr std::size_t kMaxCopiedBytes = 32 << 10;
  if (piece.view.size() < kReferencedBytes && size_ < kMaxCopiedBytes) return Append(piece.view);
  pieces_.erase(pieces_.begin(), pieces_.begin() + static_cast<std::ptrdiff_t>(std::exchange(first_, 0)));
  if (!tail_.empty()) pieces_.push_back(Bytes::Own(std::exchange(tail_, {})));
  size_ += piece.view.size();
  pieces_.push_back(std::move(piece));
}

void OutputQueue::MoveTo(std::string& out, std::size_t bytes) {
  CAIRN_ASSERT(bytes <= size_, "{} of {} bytes", bytes, size_);
  size_ -= bytes;
  while (bytes > 0 && first_ < pieces_.size()) {
    std::string_view& rest = pieces_[first_].view;
    const std::string_view taken = rest.substr(0, bytes);
    out += taken;
    bytes -= taken.size();
    rest.remove_prefix(taken.size());
    if (rest.empty()) pieces_[first_++].owner.reset();
  }
  out.append(tail_, 0, bytes);
  tail_.erase(0, bytes);
  if (size_ == 0) Clear();
}

void OutputQueue::Clear() {
  std::vector<Bytes>().swap(pieces_);
  std::string().swap(tail_);
  first_ = size_ = 0;
}

}  // namespace cairn::kv::api
