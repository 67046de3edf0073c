#pragma once

#include <cstddef>
#include <cstdint>
#include <string_view>

// RocksDB exports this function but does not install its header, util/crc32c.h (docs/internals/rocksdb.md).
namespace rocksdb::crc32c {
std::uint32_t Extend(std::uint32_t crc, const char* data, std::size_t size);
}  // namespace rocksdb::crc32c

namespace cairn::kv {

// Extends the CRC-32C (Castagnoli) `crc` with `bytes`. The initial value is 0.
inline std::uint32_t ExtendCrc32c(std::uint32_t crc, std::string_view bytes) {
  return rocksdb::crc32c::Extend(crc, bytes.data(), bytes.size());
}

}  // namespace cairn::kv
