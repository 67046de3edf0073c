#pragma once

#include <cstddef>
#include <cstdint>
#include <cstring>
#include <string_view>

// RocksDB exports this function but does not install its header, util/crc32c.h (docs/internals/store.md).
namespace rocksdb::crc32c {
std::uint32_t Extend(std::uint32_t crc, const char* data, std::size_t size);
}  // namespace rocksdb::crc32c

namespace cairn::kv {

#if defined(__x86_64__)
// Debian builds RocksDB without this instruction.
[[gnu::target("sse4.2")]] inline std::uint32_t ExtendCrc32cWithSse(std::uint32_t crc,
                                                                   std::string_view bytes) {
  std::uint64_t state = ~crc;
  for (std::uint64_t word = 0; bytes.size() >= sizeof(word); bytes.remove_prefix(sizeof(word))) {
    std::memcpy(&word, bytes.data(), sizeof(word));
    state = __builtin_ia32_crc32di(state, word);
  }
  crc = static_cast<std::uint32_t>(state);
  for (const char byte : bytes) crc = __builtin_ia32_crc32qi(crc, static_cast<unsigned char>(byte));
  return ~crc;
}
#endif

// Extends the CRC-32C (Castagnoli) `crc` with `bytes`. The initial value is 0.
inline std::uint32_t ExtendCrc32c(std::uint32_t crc, std::string_view bytes) {
#if defined(__x86_64__)
  if (__builtin_cpu_supports("sse4.2")) return ExtendCrc32cWithSse(crc, bytes);
#endif
  return rocksdb::crc32c::Extend(crc, bytes.data(), bytes.size());
}

}  // namespace cairn::kv
