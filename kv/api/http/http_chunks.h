#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

namespace cairn::kv::api {

// Takes a body out of its chunks (HTTP/1.1's Transfer-Encoding: chunked), as they arrive. Safe for any bytes.
class HttpChunks {
 public:
  enum class State : std::uint8_t { kMore, kDone, kBad, kTooLarge };

  // Removes from `in` what it understands of it and appends the body's bytes to `body`, which gets no more
  // than `limit`. After anything but kMore nothing may follow.
  State Take(std::string& in, std::string& body, std::size_t limit);

 private:
  enum class Expects : std::uint8_t { kSize, kData, kEndOfData, kTrailer };

  State Step(std::string_view& rest, std::string& body, std::size_t limit, bool& stuck);

  Expects expects_ = Expects::kSize;
  std::size_t left_ = 0;           // Of the chunk.
  std::size_t trailer_bytes_ = 0;  // So far.
};

}  // namespace cairn::kv::api
