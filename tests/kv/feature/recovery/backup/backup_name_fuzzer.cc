// No file name without this member's prefix is taken for one of its backups.

#include "kv/feature/recovery/backup/backup_name.h"
#include "raft/base/assert.h"

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  const std::string text(data, data + size);
  if (cairn::kv::recovery::BackupName::Parse("a-", text))
    CAIRN_ASSERT(text.starts_with("a-"), "accepted {}", text);
  return 0;
}
