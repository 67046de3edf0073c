#pragma once

#include <memory>
#include <string>
#include <vector>

#include "kv/feature/etcd/swap/etcd_log.h"
#include "tests/kv/feature/etcd/format/etcd_files.h"

namespace cairn::kv::etcd::swap {

inline std::string Field(std::uint32_t number, std::int64_t value) {
  std::string out;
  kv::wire::AppendInt(out, number, value);
  return out;
}

// Keeps an empty message.
inline std::string Nested(std::uint32_t number, std::string_view bytes) {
  std::string out;
  kv::wire::AppendTag(out, number, kv::wire::Type::kBytes);
  kv::wire::AppendVarint(out, bytes.size());
  return out.append(bytes);
}

inline std::string ConfChange(int type, int member, std::string_view json) {
  return Field(2, type) + Field(3, member) + Nested(4, json);
}

inline std::string SnapFile(std::string_view json) {
  const std::string snapshot = Nested(1, json);
  return Field(1, kv::ExtendCrc32c(0, snapshot)) + Nested(2, snapshot);
}

inline constexpr std::string_view kV2Store =
    R"({"Root":{"Children":{"1":{"Children":{"k":{}}},"0":{"Children":{"removed_members":{"Children":{"b":{}}},)"
    R"("members":{"Children":{"a":{"Children":{"attributes":{"Value":"{\"name\":\"first\"}"},)"
    R"("raftAttributes":{"Value":"{\"peerURLs\":[\"a\"]}"}}}}}}}}}})";

inline absl::StatusOr<EtcdLog> ReadLog(const std::vector<std::string_view>& files) {
  EtcdLog::Segments segments;
  for (const std::string_view file : files) segments.push_back(std::make_unique<kv::test::MemoryFile>(file));
  return EtcdLog::Read(std::move(segments));
}

}  // namespace cairn::kv::etcd::swap
