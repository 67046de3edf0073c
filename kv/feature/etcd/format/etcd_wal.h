#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cairn/etcd_wal.pb.h"
#include "kv/feature/recovery/backup/backup_reader.h"
#include "kv/model/revision.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {

enum WalRecordType : std::uint8_t {
  kMetadataRecord = 1,
  kEntryRecord,
  kStateRecord,
  kCrcRecord,
  kSnapshotRecord
};
enum ConfChangeType : std::uint8_t { kAddNode, kRemoveNode, kUpdateNode, kAddLearnerNode };

// Parses a message of etcd's log. DataLoss if it is malformed; unknown fields are accepted.
absl::Status ParseLogged(std::string_view bytes, google::protobuf::MessageLite& message);
template <class Message>
absl::StatusOr<Message> ParseLogged(std::string_view bytes) {
  Message message;
  CAIRN_RETURN_IF_ERROR(ParseLogged(bytes, message));
  return message;
}

// The request in an entry that does not change the membership.
struct EtcdRequest {
  static absl::StatusOr<EtcdRequest> Decode(std::string_view entry);

  walpb::RequestField kind = walpb::NO_EFFECT;  // Unnamed for a request of a later etcd.
  std::string_view body = {};                   // Points into the entry.
  std::string user = {};
  std::uint64_t auth_revision = 0;
};

// Splits consecutive segments of etcd's write-ahead log into records, and verifies their checksums. Visits
// only known types, whose data is valid during the visit. Damage is a Corruption(). One thread.
class WalReader {
 public:
  struct Record {
    std::uint64_t type = 0;
    std::string_view data;
    std::uint64_t offset = 0;  // Of the walpb::Record in its segment.
    std::uint64_t length = 0;
  };
  using Visit = absl::FunctionRef<absl::Status(const Record&)>;
  enum class TornEnd : std::uint8_t { kReject, kIgnore };

  absl::Status Read(recovery::BackupBytesInput& segment, TornEnd torn_end, Visit visit);

 private:
  [[nodiscard]] bool Verify(const walpb::Record& record);

  std::optional<std::uint32_t> crc_;
};

// The applied state recorded in etcd's database.
struct AppliedState {
  std::uint64_t index = 0;  // The consistent index.
  Revision compacted = kNeverCompacted;
  std::set<LeaseId> leases = {};
};

// Decides whether etcd's write-ahead log holds a change that its database may lack. One thread.
class WalCheck {
 public:
  explicit WalCheck(AppliedState applied) : applied_(std::move(applied)) {}

  // Segments come in order, starting at or before the entry after the consistent index.
  absl::Status Read(recovery::BackupBytesInput& segment);
  // OK if the database reflects every entry, committed or not.
  [[nodiscard]] absl::Status Finish() const;
  // OK if the log's member was alone in its cluster. `listed` are the rows of the database's members bucket,
  // which after a restore by etcd 3.4 are still those of the snapshot's cluster.
  [[nodiscard]] absl::Status CheckSoleMember(const std::set<std::uint64_t>& listed) const;

 private:
  // A request after the consistent index that may change keys, leases, users or roles.
  struct Request {
    std::uint64_t index = 0;
    walpb::RequestField kind = walpb::NO_EFFECT;
    std::int64_t argument = 0;  // A lease ID or a compact revision.
  };

  struct MemberChange {
    std::uint64_t index = 0;
    std::uint64_t member = 0;
    bool removal = false;
    bool initial = false;  // Written by the first start or a restore, so it cannot have been rejected.
  };

  absl::Status AddRecord(const WalReader::Record& record);
  absl::Status AddEntry(std::string_view bytes);

  const AppliedState applied_;
  WalReader reader_;
  std::uint64_t member_ = 0;
  std::uint64_t last_index_ = 0;
  std::uint64_t snapshot_index_ = 0;
  std::uint64_t commit_index_ = 0;
  bool from_first_entry_ = true;  // No entry is missing, from index 1 on.
  std::vector<Request> tail_;
  std::vector<MemberChange> member_changes_;
};

}  // namespace cairn::kv::etcd
