#pragma once

#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace cairn::kv {

// A piece of an encoded message. `owner` keeps `view` alive, and is null for static data.
struct Bytes {
  std::shared_ptr<const void> owner;
  std::string_view view;
  bool in_file = false;  // A mapping of a temporary file, which no memory budget counts.

  static Bytes Own(std::string bytes) {
    auto owner = std::make_shared<const std::string>(std::move(bytes));
    const std::string_view view = *owner;
    return {.owner = std::move(owner), .view = view};
  }
};

// An encoded protobuf message in pieces, so that records can be sent without copying.
using EncodedMessage = std::vector<Bytes>;

// The size of the pieces that are not in a file.
inline std::size_t MemoryBytesOf(const EncodedMessage& message) {
  std::size_t bytes = 0;
  for (const Bytes& piece : message) bytes += piece.in_file ? 0 : piece.view.size();
  return bytes;
}

}  // namespace cairn::kv
