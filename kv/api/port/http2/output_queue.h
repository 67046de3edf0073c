#pragma once

#include <string>
#include <vector>

#include "kv/model/bytes.h"

namespace cairn::kv::api {

// The unsent bytes of a stream. The first small pieces are copied; others are referenced until they are sent.
// Not thread-safe.
class OutputQueue {
 public:
  void Append(std::string_view bytes);
  void Append(Bytes piece);
  void MoveTo(std::string& out, std::size_t bytes);  // REQUIRES: bytes <= size().
  void Clear();
  [[nodiscard]] std::size_t size() const { return size_; }

 private:
  std::vector<Bytes> pieces_;
  std::size_t first_ = 0;  // Earlier pieces are sent.
  std::string tail_;       // Follows the pieces.
  std::size_t size_ = 0;
};

}  // namespace cairn::kv::api
