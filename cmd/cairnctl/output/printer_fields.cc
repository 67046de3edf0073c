#include <fmt/format.h>

#include "cmd/cairnctl/output/auth_text.h"
#include "cmd/cairnctl/output/go_text.h"
#include "cmd/cairnctl/output/printer.h"
#include "cmd/cairnctl/output/rows.h"
#include "raft/base/join_text.h"

namespace cairn::ctl {
namespace {

// Every field on a line of its own: "Name" : value.
class FieldsPrinter final : public Printer {
 public:
  FieldsPrinter(Dialect dialect, bool hex_ids) : dialect_(dialect), hex_ids_(hex_ids) {}

  std::string Get(const pb::RangeResponse& response) const override {
    return Header(response.header()) + KeyValues(response) + Totals(response);
  }

  std::string GetChunk(const pb::RangeResponse& chunk) const override {
    std::string out = KeyValues(chunk);
    if (chunk.has_header()) out += Header(chunk.header()) + Totals(chunk);
    return out;
  }

  std::string Put(const pb::PutResponse& response) const override {
    std::string out = Header(response.header());
    if (response.has_prev_kv()) out += KeyValue("Prev", response.prev_kv());
    return out;
  }

  std::string Del(const pb::DeleteRangeResponse& response) const override {
    std::string out = Header(response.header()) + fmt::format("\"Deleted\" : {}\n", response.deleted());
    for (const mvccpb::KeyValue& kv : response.prev_kvs()) out += KeyValue("Prev", kv);
    return out;
  }

  std::string Txn(const pb::TxnResponse& response) const override {
    std::string out = Header(response.header()) + fmt::format("\"Succeeded\" : {}\n", response.succeeded());
    for (const pb::ResponseOp& op : response.responses()) out += TxnOp(op);
    return out;
  }

  std::string Watch(const pb::WatchResponse& response) const override {
    std::string out = Header(response.header());
    for (const mvccpb::Event& event : response.events()) {
      out += event.type() == mvccpb::Event::DELETE ? "\"Type\" : DELETE\n" : "\"Type\" : PUT\n";
      if (event.has_prev_kv()) out += KeyValue("Prev", event.prev_kv());
      out += KeyValue("", event.kv());
    }
    return out;
  }

  std::string LeaseGrant(const pb::LeaseGrantResponse& response) const override {
    return Header(response.header()) + IdAndTtl(response.id(), response.ttl());
  }

  std::string LeaseRevoke(std::int64_t, const pb::LeaseRevokeResponse& response) const override {
    return Header(response.header());
  }

  std::string LeaseTimeToLive(const LeaseTime& time) const override {
    const pb::LeaseTimeToLiveResponse& left = time.left;
    std::string out = Header(left.header()) + IdAndTtl(left.id(), left.ttl());
    out += fmt::format("\"GrantedTTL\" : {}\n", left.grantedttl());
    for (const std::string& key : left.keys()) out += fmt::format("\"Key\" : {}\n", Quoted(key));
    return out;
  }

  std::string LeaseList(const pb::LeaseLeasesResponse& response) const override {
    std::string out = Header(response.header());
    for (const pb::LeaseStatus& lease : response.leases())
      out += fmt::format("\"ID\" : {}\n", LeaseId(lease.id()));
    return out;
  }

  std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const override {
    return Header(response.header()) + IdAndTtl(response.id(), response.ttl());
  }

  std::string LeaseGone(std::int64_t) const override { return ""; }

  std::string MoveLeader(std::uint64_t, std::uint64_t,
                         const pb::MoveLeaderResponse& response) const override {
    return Header(response.header());
  }

  std::string MemberList(const pb::MemberListResponse& response) const override {
    std::string out = Header(response.header());
    for (const pb::Member& member : response.members()) {
      out += fmt::format("\"ID\" : {}\n\"Name\" : {}\n", Id(member.id()), Quoted(member.name()));
      for (const std::string& url : member.peerurls()) out += fmt::format("\"PeerURL\" : {}\n", Quoted(url));
      for (const std::string& url : member.clienturls())
        out += fmt::format("\"ClientURL\" : {}\n", Quoted(url));
      out += fmt::format("\"IsLearner\" : {}\n\n", member.islearner());
    }
    return out;
  }

  std::string Auth(std::string_view, const pb::ResponseHeader& header,
                   const google::protobuf::Message& response) const override {
    return Header(header) + AuthFields(response);
  }
  std::string MemberChange(std::string_view, const google::protobuf::Message& response) const override {
    return MemberList(MembersOf(response));
  }

  std::string Alarms(const pb::AlarmResponse& response) const override {
    // A merged response has no header.
    std::string out = response.has_header() ? Header(response.header()) : "";
    for (const pb::AlarmMember& alarm : response.alarms()) {
      out += fmt::format("\"MemberID\" : {}\n\"AlarmType\" : {}\n\n", Id(alarm.memberid()),
                         pb::AlarmType_Name(alarm.alarm()));
    }
    return out;
  }

  std::string Status(const std::vector<EndpointStatus>& endpoints) const override {
    std::string out;
    for (const EndpointStatus& endpoint : endpoints) {
      const pb::StatusResponse& status = endpoint.status;
      out += Header(status.header());
      if (const std::optional<CairnVersions>& versions = endpoint.versions) {
        out += fmt::format("\"CairnVersion\" : {}\n\"Commit\" : {}\n", Quoted(versions->server),
                           Quoted(versions->commit));
        out += fmt::format("\"SupportedClusterVersion\" : {}\n\"ClusterVersion\" : {}\n",
                           versions->supported_cluster_version, versions->cluster_version);
      }
      out += fmt::format("\"Version\" : {}\n", Quoted(status.version()));
      out += Since36("StorageVersion", Quoted(status.storageversion()));
      out += fmt::format("\"DBSize\" : {}\n", status.dbsize());
      out += Since36("DBSizeInUse", status.dbsizeinuse()) + Since36("DBSizeQuota", status.dbsizequota());
      out += fmt::format("\"Leader\" : {}\n\"IsLearner\" : {}\n", status.leader(), status.islearner());
      out += fmt::format("\"RaftIndex\" : {}\n\"RaftTerm\" : {}\n\"RaftAppliedIndex\" : {}\n",
                         status.raftindex(), status.raftterm(), status.raftappliedindex());
      out += fmt::format("\"Errors\" : [{}]\n\"Endpoint\" : {}\n", Printable(JoinText(status.errors(), " ")),
                         Quoted(endpoint.endpoint));
      out += Since36("DowngradeTargetVersion", Quoted(status.downgradeinfo().targetversion()));
      out += Since36("DowngradeEnabled", status.downgradeinfo().enabled()) + "\n";
    }
    return out;
  }

  std::string Health(const std::vector<EndpointHealth>& endpoints) const override {
    std::string out;
    for (const EndpointHealth& endpoint : endpoints) {
      out +=
          fmt::format("\"Endpoint\" : {}\n\"Health\" : {}\n\"Took\" : {}\n\"Error\" : {}\n\n",
                      Quoted(endpoint.endpoint), endpoint.healthy, endpoint.took, Printable(endpoint.error));
    }
    return out;
  }

  std::string Hash(const std::vector<EndpointHash>& endpoints) const override {
    std::string out;
    for (const EndpointHash& endpoint : endpoints) {
      out += Header(endpoint.hash.header());
      out +=
          fmt::format("\"Endpoint\" : {}\n\"Hash\" : {}\n", Quoted(endpoint.endpoint), endpoint.hash.hash());
      out += Since36("HashRevision", endpoint.hash.hash_revision()) + "\n";
    }
    return out;
  }

  std::string Snapshot(const SnapshotStatus& snapshot) const override {
    return fmt::format("\"Hash\" : {}\n\"Revision\" : {}\n\"Keys\" : {}\n\"Size\" : {}\n", snapshot.hash,
                       snapshot.revision, snapshot.keys, snapshot.bytes) +
           Since36("Version", snapshot.storage_version);
  }

 private:
  template <typename Value>
  std::string Since36(std::string_view name, const Value& value) const {
    return dialect_ == Dialect::kEtcd36 ? fmt::format("\"{}\" : {}\n", name, value) : "";
  }

  std::string Id(std::uint64_t id) const { return hex_ids_ ? fmt::format("{:x}", id) : fmt::to_string(id); }
  std::string LeaseId(std::int64_t id) const {
    return hex_ids_ ? fmt::format("{:016x}", id) : fmt::to_string(id);
  }

  std::string Header(const pb::ResponseHeader& header) const {
    std::string out = fmt::format("\"ClusterID\" : {}\n\"MemberID\" : {}\n", Id(header.cluster_id()),
                                  Id(header.member_id()));
    if (header.revision() > 0 || dialect_ == Dialect::kCairn)
      out += fmt::format("\"Revision\" : {}\n", header.revision());
    return out + fmt::format("\"RaftTerm\" : {}\n", header.raft_term());
  }

  std::string IdAndTtl(std::int64_t id, std::int64_t ttl) const {
    return fmt::format("\"ID\" : {}\n\"TTL\" : {}\n", LeaseId(id), ttl);
  }

  std::string KeyValues(const pb::RangeResponse& response) const {
    std::string out;
    for (const mvccpb::KeyValue& kv : response.kvs()) out += KeyValue("", kv);
    return out;
  }

  static std::string Totals(const pb::RangeResponse& response) {
    return fmt::format("\"More\" : {}\n\"Count\" : {}\n", response.more(), response.count());
  }

  std::string KeyValue(std::string_view prefix, const mvccpb::KeyValue& kv) const {
    std::string out = fmt::format("\"{}Key\" : {}\n", prefix, Quoted(kv.key()));
    out += fmt::format("\"{}CreateRevision\" : {}\n", prefix, kv.create_revision());
    out += fmt::format("\"{}ModRevision\" : {}\n", prefix, kv.mod_revision());
    out += fmt::format("\"{}Version\" : {}\n", prefix, kv.version());
    out += fmt::format("\"{}Value\" : {}\n", prefix, Quoted(kv.value()));
    out += fmt::format("\"{}Lease\" : {}\n", prefix, LeaseId(kv.lease()));
    return out;
  }

  const Dialect dialect_;
  const bool hex_ids_;
};

}  // namespace

std::unique_ptr<Printer> MakeFieldsPrinter(Dialect dialect, bool hex_ids) {
  return std::make_unique<FieldsPrinter>(dialect, hex_ids);
}

}  // namespace cairn::ctl
