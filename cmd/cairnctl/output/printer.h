#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "kv/client/proto.h"

namespace cairn::ctl {

namespace pb = ::etcdserverpb;

// Empty and zero for a server that does not report them.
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
  bool keys_asked = false;  // An empty list of keys is told as well.
};

// Of a file.
struct SnapshotStatus {
  std::uint32_t hash = 0;
  std::int64_t revision = 0;
  std::int64_t keys = 0;
  std::uint64_t bytes = 0;
};

// Turns answers into text, complete with the last line break. Pure: it neither writes nor fails. Byte for
// byte what etcdctl prints, where it prints all of the answer in that format.
class Printer {
 public:
  virtual ~Printer() = default;

  virtual std::string Get(const pb::RangeResponse& response) const = 0;
  // Of an answer that comes in pieces; only the last of them has a header.
  virtual std::string GetPiece(const pb::RangeResponse& piece) const { return Get(piece); }
  virtual std::string Put(const pb::PutResponse& response) const = 0;
  virtual std::string Del(const pb::DeleteRangeResponse& response) const = 0;
  virtual std::string Txn(const pb::TxnResponse& response) const = 0;
  virtual std::string Watch(const pb::WatchResponse& response) const = 0;
  virtual std::string LeaseGrant(const pb::LeaseGrantResponse& response) const = 0;
  virtual std::string LeaseRevoke(std::int64_t lease, const pb::LeaseRevokeResponse& response) const = 0;
  virtual std::string LeaseTimeToLive(const LeaseTime& time) const = 0;
  virtual std::string LeaseList(const pb::LeaseLeasesResponse& response) const = 0;
  virtual std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const = 0;
  // There is no such lease (any more), so keeping it alive ends.
  virtual std::string LeaseGone(std::int64_t lease) const = 0;
  virtual std::string MoveLeader(std::uint64_t leader, std::uint64_t target,
                                 const pb::MoveLeaderResponse& response) const = 0;
  virtual std::string MemberList(const pb::MemberListResponse& response) const = 0;
  // `sentence` is for people and says what became of a member, `answer` is what the cluster said of it.
  virtual std::string MemberChange(std::string_view sentence,
                                   const google::protobuf::Message& answer) const = 0;
  // Any response of the Auth service; `simple` is its text in the simple format.
  virtual std::string Auth(std::string_view simple, const pb::ResponseHeader& header,
                           const google::protobuf::Message& response) const = 0;
  virtual std::string Alarms(const pb::AlarmResponse& response) const = 0;
  virtual std::string Status(const std::vector<EndpointStatus>& endpoints) const = 0;
  virtual std::string Health(const std::vector<EndpointHealth>& endpoints) const = 0;
  virtual std::string Hash(const std::vector<EndpointHash>& endpoints) const = 0;
  virtual std::string Snapshot(const SnapshotStatus& snapshot) const = 0;

 protected:
  // One of the answers in that of a transaction.
  std::string Answer(const pb::ResponseOp& op) const;
};

struct PrinterOptions {
  std::string format = "simple";
  bool hex = false;         // Keys and values as \x61\x62; only "simple" does that.
  bool value_only = false;  // No keys; only "simple" can.
};

// Null for an unknown format.
std::unique_ptr<Printer> MakePrinter(const PrinterOptions& options);

// One per file.
std::unique_ptr<Printer> MakeSimplePrinter(bool hex, bool value_only);
std::unique_ptr<Printer> MakeFieldsPrinter();
std::unique_ptr<Printer> MakeJsonPrinter();
std::unique_ptr<Printer> MakeTablePrinter();
std::unique_ptr<Printer> MakeProtobufPrinter();

}  // namespace cairn::ctl
