#include <fmt/format.h>

#include "cmd/cairnctl/output/auth_text.h"
#include "cmd/cairnctl/output/printer.h"
#include "cmd/cairnctl/output/rows.h"

namespace cairn::ctl {
namespace {

// Prints every response as a table. etcdctl does so only for members, endpoints and snapshots.
class TablePrinter final : public Printer {
 public:
  explicit TablePrinter(Dialect dialect) : dialect_(dialect) {}

  std::string Get(const pb::RangeResponse& response) const override {
    return DrawTable(KeyValueRows(response.kvs()));
  }
  std::string Put(const pb::PutResponse& response) const override {
    std::string out = Draw({"revision"}, {std::to_string(response.header().revision())});
    if (response.has_prev_kv()) {
      google::protobuf::RepeatedPtrField<mvccpb::KeyValue> before;
      *before.Add() = response.prev_kv();
      out += DrawTable(KeyValueRows(before));
    }
    return out;
  }
  std::string Del(const pb::DeleteRangeResponse& response) const override {
    std::string out = Draw({"deleted", "revision"}, {std::to_string(response.deleted()),
                                                     std::to_string(response.header().revision())});
    if (response.prev_kvs_size() > 0) out += DrawTable(KeyValueRows(response.prev_kvs()));
    return out;
  }
  std::string Txn(const pb::TxnResponse& response) const override {
    std::string out = Draw({"succeeded", "revision"}, {response.succeeded() ? "true" : "false",
                                                       std::to_string(response.header().revision())});
    for (const pb::ResponseOp& op : response.responses()) out += TxnOp(op);
    return out;
  }
  std::string Watch(const pb::WatchResponse& response) const override {
    return DrawTable(EventRows(response));
  }

  std::string LeaseGrant(const pb::LeaseGrantResponse& response) const override {
    return LeaseAndTtl(response.id(), response.ttl());
  }
  std::string LeaseRevoke(std::int64_t lease, const pb::LeaseRevokeResponse& response) const override {
    return Draw({"revoked lease", "revision"}, {Lease(lease), std::to_string(response.header().revision())});
  }
  std::string LeaseTimeToLive(const LeaseTime& time) const override { return DrawTable(LeaseTimeRows(time)); }
  std::string LeaseList(const pb::LeaseLeasesResponse& response) const override {
    Rows rows{.header = {"lease"}, .rows = {}};
    for (const pb::LeaseStatus& lease : response.leases()) rows.rows.push_back({Lease(lease.id())});
    return DrawTable(rows);
  }
  std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const override {
    return LeaseAndTtl(response.id(), response.ttl());
  }
  std::string LeaseGone(std::int64_t lease) const override {
    return Draw({"expired or revoked lease"}, {Lease(lease)});
  }

  std::string MoveLeader(std::uint64_t leader, std::uint64_t target,
                         const pb::MoveLeaderResponse&) const override {
    return Draw({"old leader", "new leader"}, {fmt::format("{:x}", leader), fmt::format("{:x}", target)});
  }
  std::string MemberList(const pb::MemberListResponse& response) const override {
    return DrawTable(MemberRows(response));
  }
  std::string Auth(std::string_view simple, const pb::ResponseHeader&,
                   const google::protobuf::Message& response) const override {
    const std::optional<Rows> rows = AuthRows(response);
    return rows.has_value() ? DrawTable(*rows) : std::string(simple);
  }
  std::string MemberChange(std::string_view, const google::protobuf::Message& response) const override {
    return MemberList(MembersOf(response));
  }
  std::string Alarms(const pb::AlarmResponse& response) const override {
    return DrawTable(AlarmRows(response));
  }
  std::string Status(const std::vector<EndpointStatus>& endpoints) const override {
    return DrawTable(StatusRows(endpoints, dialect_));
  }
  std::string Health(const std::vector<EndpointHealth>& endpoints) const override {
    return DrawTable(HealthRows(endpoints));
  }
  std::string Hash(const std::vector<EndpointHash>& endpoints) const override {
    return DrawTable(HashRows(endpoints, dialect_));
  }
  std::string Snapshot(const SnapshotStatus& snapshot) const override {
    return DrawTable(SnapshotRows(snapshot, dialect_));
  }

 private:
  static std::string Lease(std::int64_t id) { return fmt::format("{:016x}", id); }
  static std::string LeaseAndTtl(std::int64_t id, std::int64_t ttl) {
    return Draw({"lease", "TTL"}, {Lease(id), std::to_string(ttl)});
  }
  // Draws a table with one row.
  static std::string Draw(std::vector<std::string> header, std::vector<std::string> row) {
    return DrawTable({.header = std::move(header), .rows = {std::move(row)}});
  }

  const Dialect dialect_;
};

}  // namespace

std::unique_ptr<Printer> MakeTablePrinter(Dialect dialect) { return std::make_unique<TablePrinter>(dialect); }

}  // namespace cairn::ctl
