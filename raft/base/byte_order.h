#pragma once

#include <cstdint>
#include <string>
#include <string_view>

namespace cairn {

// Fixed-width encodings of unsigned integers of up to eight bytes.

inline std::string LittleEndian(std::uint64_t value, int bytes) {
  std::string out;
  for (int i = 0; i < bytes; ++i) out.push_back(static_cast<char>(value >> 8 * i));
  return out;
}

inline std::uint64_t FromLittleEndian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (std::size_t i = bytes.size(); i > 0; --i) value = value << 8 | static_cast<std::uint8_t>(bytes[i - 1]);
  return value;
}

inline std::string BigEndian64(std::uint64_t value) {
  const std::string little = LittleEndian(value, 8);
  return {little.rbegin(), little.rend()};
}

inline std::uint64_t FromBigEndian(std::string_view bytes) {
  std::uint64_t value = 0;
  for (const char byte : bytes) value = value << 8 | static_cast<std::uint8_t>(byte);
  return value;
}

}  // namespace cairn
