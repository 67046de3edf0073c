#pragma once

#include <cstddef>
#include <cstdint>

namespace cairn::kv::api {

// The result of a non-blocking read. Only kData has bytes.
struct ReadResult {
  enum class Kind : std::uint8_t { kData, kWouldBlock, kEnded, kFailed };

  [[nodiscard]] bool closed() const { return kind == Kind::kEnded || kind == Kind::kFailed; }

  Kind kind = Kind::kData;
  std::size_t bytes = 0;
};

}  // namespace cairn::kv::api
