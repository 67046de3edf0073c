#pragma once

#include <absl/status/statusor.h>

#include <map>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/proto.h"

namespace cairn::ctl {

namespace pb = ::etcdserverpb;

// A member's version information; empty and zero if the server does not report it.
struct CairnVersions {
  std::string server = {};
  std::string commit = {};
  std::uint32_t supported_cluster_version = 0;
  std::uint32_t cluster_version = 0;
};

struct EndpointStatus {
  std::string endpoint;
  pb::StatusResponse status;
  std::optional<CairnVersions> versions = {};  // Set for all endpoints or for none.
};

struct EndpointHealth {
  std::string endpoint;
  bool healthy = false;
  std::string took;   // As Go prints a duration.
  std::string error;  // Empty if healthy.
};

struct EndpointHash {
  std::string endpoint;
  pb::HashKVResponse hash;
};

struct LeaseTime {
  pb::LeaseTimeToLiveResponse left;
  bool keys_requested = false;  // Print the key list even if it is empty.
};

// A summary of a backup file.
struct SnapshotStatus {
  std::uint32_t hash = 0;
  std::int64_t revision = 0;
  std::int64_t keys = 0;
  std::uint64_t bytes = 0;
  std::string storage_version = {};
  std::uint32_t cluster_version = 0;  // 0: not recorded.
  std::string oldest_release = {};    // That can restore it. Empty if etcd made it.
};

// Formats responses in one output format, including the final line break. Does no I/O and cannot fail.
// Matches etcdctl byte for byte wherever etcdctl prints the whole response in that format.
class Printer {
 public:
  virtual ~Printer() = default;

  virtual std::string Get(const pb::RangeResponse& response) const = 0;
  // Formats one chunk of a streamed range. Only the last chunk has a header.
  virtual std::string GetChunk(const pb::RangeResponse& chunk) const { return Get(chunk); }
  virtual std::string Put(const pb::PutResponse& response) const = 0;
  virtual std::string Del(const pb::DeleteRangeResponse& response) const = 0;
  virtual std::string Txn(const pb::TxnResponse& response) const = 0;
  virtual std::string Watch(const pb::WatchResponse& response) const = 0;
  virtual std::string LeaseGrant(const pb::LeaseGrantResponse& response) const = 0;
  virtual std::string LeaseRevoke(std::int64_t lease, const pb::LeaseRevokeResponse& response) const = 0;
  virtual std::string LeaseTimeToLive(const LeaseTime& time) const = 0;
  virtual std::string LeaseList(const pb::LeaseLeasesResponse& response) const = 0;
  virtual std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const = 0;
  // Reports that a keepalive ended because the lease does not exist.
  virtual std::string LeaseGone(std::int64_t lease) const = 0;
  virtual std::string MoveLeader(std::uint64_t leader, std::uint64_t target,
                                 const pb::MoveLeaderResponse& response) const = 0;
  virtual std::string MemberList(const pb::MemberListResponse& response) const = 0;
  // Formats a membership change; `summary` is its text in the simple format.
  virtual std::string MemberChange(std::string_view summary,
                                   const google::protobuf::Message& response) const = 0;
  // Any response of the Auth service; `simple` is its text in the simple format.
  virtual std::string Auth(std::string_view simple, const pb::ResponseHeader& header,
                           const google::protobuf::Message& response) const = 0;
  virtual std::string Alarms(const pb::AlarmResponse& response) const = 0;
  virtual std::string Status(const std::vector<EndpointStatus>& endpoints) const = 0;
  virtual std::string Health(const std::vector<EndpointHealth>& endpoints) const = 0;
  virtual std::string Hash(const std::vector<EndpointHash>& endpoints) const = 0;
  virtual std::string Snapshot(const SnapshotStatus& snapshot) const = 0;

 protected:
  // Formats one response within a transaction.
  std::string TxnOp(const pb::ResponseOp& op) const;
};

// Which columns and fields are printed. cairnctl has those of etcdctl 3.4.
enum class Dialect : std::uint8_t { kCairn, kEtcd36 };

// The TTLs that leases have left; negative if one has ended.
using SecondsByLease = std::map<std::int64_t, std::int64_t>;

struct PrinterOptions {
  std::string format = "simple";
  bool hex = false;         // Simple format only: prints keys and values as \x61\x62.
  bool value_only = false;  // Simple format only: omits keys.
  bool keys_only = false;   // The response has no values, which jsonl and `pretty` do not show as empty ones.
  bool pretty = false;      // Simple format only: decodes, indents and escapes values.
  const SecondsByLease* seconds_left = nullptr;  // For `pretty`. Its owner fills it before each response.
  Dialect dialect = Dialect::kCairn;  // With kEtcd36, `hex` also applies to IDs in fields and JSON.
};

// Null for an unknown format.
std::unique_ptr<Printer> MakePrinter(const PrinterOptions& options);

// Defined in printer_FORMAT.cc, each variant beside the format that it extends.
std::unique_ptr<Printer> MakeSimplePrinter(bool hex, bool value_only, Dialect dialect = Dialect::kCairn);
std::unique_ptr<Printer> MakePrettyPrinter(const PrinterOptions& options);
std::unique_ptr<Printer> MakeFieldsPrinter(Dialect dialect = Dialect::kCairn, bool hex_ids = false);
std::unique_ptr<Printer> MakeJsonPrinter(Dialect dialect = Dialect::kCairn, bool hex_ids = false);
std::unique_ptr<Printer> MakeJsonLinesPrinter(const PrinterOptions& options);
std::unique_ptr<Printer> MakeTablePrinter(Dialect dialect = Dialect::kCairn);
std::unique_ptr<Printer> MakeProtobufPrinter();

}  // namespace cairn::ctl
