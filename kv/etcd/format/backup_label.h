#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/etcd/format/bolt_format.h"
#include "raft/base/byte_order.h"

namespace cairn::kv::etcd {

// Tells a snapshot that a cairn member served, whose restore raises the revision, from one that moves a
// cluster. It lies in unused bytes of page 0, which etcd ignores and clears with its first write.
struct BackupLabel {
  std::int64_t keys = 0;  // Live keys.
};

inline constexpr std::string_view kLabelMagic = "cairnsnp";
inline constexpr std::size_t kLabelOffset = bolt::kPageHeaderBytes + bolt::kMetaBytes + 8;
inline constexpr std::size_t kLabelBytes = kLabelMagic.size() + 8;
inline constexpr std::size_t kLabelEnd = kLabelOffset + kLabelBytes;

// `head` is the start of a file.
inline std::optional<BackupLabel> BackupLabelOf(std::string_view head) {
  if (head.size() < kLabelEnd || !head.substr(kLabelOffset).starts_with(kLabelMagic)) return std::nullopt;
  return BackupLabel{.keys = static_cast<std::int64_t>(FromLittleEndian(head.substr(kLabelEnd - 8, 8)))};
}

// nullopt removes the label. REQUIRES: `head` holds page 0.
inline void SetBackupLabel(std::string& head, std::optional<BackupLabel> label) {
  head.replace(kLabelOffset, kLabelBytes,
               label ? std::string(kLabelMagic) + LittleEndian(static_cast<std::uint64_t>(label->keys), 8)
                     : std::string(kLabelBytes, '\0'));
}

}  // namespace cairn::kv::etcd
