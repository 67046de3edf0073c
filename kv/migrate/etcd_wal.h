#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string_view>
#include <utility>
#include <vector>

#include "kv/backup/backup_reader.h"
#include "kv/model/revision.h"

namespace cairn::kv::etcd {

// The applied state recorded in etcd's database.
struct AppliedState {
  std::uint64_t index = 0;  // The consistent index.
  Revision compacted = kNeverCompacted;
  std::set<LeaseId> leases = {};
};

// Decides whether etcd's write-ahead log holds a change that its database may lack.
class WalCheck {
 public:
  explicit WalCheck(AppliedState applied) : applied_(std::move(applied)) {}

  // Segments come in order, starting at or before the entry after the consistent index.
  absl::Status Read(BackupBytesInput& segment);
  // OK if the database reflects every entry, committed or not.
  [[nodiscard]] absl::Status Finish() const;
  // OK if the log's member was alone in its cluster. `listed` are the rows of the database's members bucket,
  // which after a restore by etcd 3.4 are still those of the snapshot's cluster.
  [[nodiscard]] absl::Status CheckSoleMember(const std::set<std::uint64_t>& listed) const;

 private:
  // A request after the consistent index that may change keys, leases, users or roles.
  struct Request {
    std::uint64_t index = 0;
    std::uint32_t kind = 0;     // A field number of InternalRaftRequest.
    std::int64_t argument = 0;  // A lease ID or a compact revision.
  };

  struct MemberChange {
    std::uint64_t index = 0;
    std::uint64_t member = 0;
    bool removal = false;
    bool initial = false;  // Written by the first start or a restore, so it cannot have been rejected.
  };

  [[nodiscard]] bool ParseRecord(std::string_view record);
  [[nodiscard]] bool ParseEntry(std::string_view entry);

  const AppliedState applied_;
  std::optional<std::uint32_t> crc_;
  std::uint64_t member_ = 0;
  std::uint64_t last_index_ = 0;
  std::uint64_t snapshot_index_ = 0;
  std::uint64_t commit_index_ = 0;
  bool from_first_entry_ = true;  // No entry is missing, from index 1 on.
  std::vector<Request> tail_;
  std::vector<MemberChange> member_changes_;
};

}  // namespace cairn::kv::etcd
