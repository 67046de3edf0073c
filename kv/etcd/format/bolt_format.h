#pragma once

#include <cstdint>
#include <string_view>

namespace cairn::kv::etcd::bolt {

// Constants of the bbolt file format. See docs/formats/etcd-database.md.
inline constexpr std::uint32_t kMagic = 0xed0cdaed;
inline constexpr std::uint32_t kVersion = 2;

inline constexpr std::size_t kPageHeaderBytes = 16;
inline constexpr std::size_t kElementBytes = 16;
inline constexpr std::size_t kBucketHeaderBytes = 16;
inline constexpr std::size_t kMetaBytes = 56;  // Without the checksum.

inline constexpr std::uint16_t kBranchPage = 0x01;
inline constexpr std::uint16_t kLeafPage = 0x02;
inline constexpr std::uint16_t kMetaPage = 0x04;
inline constexpr std::uint16_t kFreelistPage = 0x10;
inline constexpr std::uint32_t kBucketElement = 0x01;

// FNV-1a.
constexpr std::uint64_t MetaChecksum(std::string_view meta) {
  std::uint64_t hash = 0xcbf29ce484222325;
  for (const char byte : meta) hash = (hash ^ static_cast<std::uint8_t>(byte)) * 0x100000001b3;
  return hash;
}

}  // namespace cairn::kv::etcd::bolt
