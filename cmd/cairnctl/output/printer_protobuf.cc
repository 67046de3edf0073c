#include "cairn/ctl.pb.h"
#include "cmd/cairnctl/output/printer.h"

namespace cairn::ctl {
namespace {

// Prints the serialized message, without framing.
class ProtobufPrinter final : public Printer {
 public:
  std::string Get(const pb::RangeResponse& response) const override { return response.SerializeAsString(); }
  std::string Put(const pb::PutResponse& response) const override { return response.SerializeAsString(); }
  std::string Del(const pb::DeleteRangeResponse& response) const override {
    return response.SerializeAsString();
  }
  std::string Txn(const pb::TxnResponse& response) const override { return response.SerializeAsString(); }
  std::string MemberList(const pb::MemberListResponse& response) const override {
    return response.SerializeAsString();
  }
  std::string Auth(std::string_view, const pb::ResponseHeader&,
                   const google::protobuf::Message& response) const override {
    return response.SerializeAsString();
  }
  std::string MemberChange(std::string_view, const google::protobuf::Message& response) const override {
    return response.SerializeAsString();
  }
  std::string Alarms(const pb::AlarmResponse& response) const override {
    return response.SerializeAsString();
  }

  // etcdctl encodes only the header of lease responses, and fails on LeaseRevoke.
  std::string LeaseGrant(const pb::LeaseGrantResponse& response) const override {
    return response.SerializeAsString();
  }
  std::string LeaseRevoke(std::int64_t, const pb::LeaseRevokeResponse& response) const override {
    return response.SerializeAsString();
  }
  std::string LeaseTimeToLive(const LeaseTime& time) const override { return time.left.SerializeAsString(); }
  std::string LeaseList(const pb::LeaseLeasesResponse& response) const override {
    return response.SerializeAsString();
  }
  std::string LeaseKeepAlive(const pb::LeaseKeepAliveResponse& response) const override {
    return response.SerializeAsString();
  }
  std::string LeaseGone(std::int64_t) const override { return ""; }

  std::string MoveLeader(std::uint64_t, std::uint64_t,
                         const pb::MoveLeaderResponse& response) const override {
    return response.SerializeAsString();
  }

  std::string Watch(const pb::WatchResponse& response) const override {
    // These fields belong to the stream, and change when the watch fails over.
    pb::WatchResponse shown = response;
    shown.clear_watch_id();
    shown.clear_fragment();
    return shown.SerializeAsString();
  }

  // These use cairn's own messages, from proto/cairn/ctl.proto.
  std::string Status(const std::vector<EndpointStatus>& endpoints) const override {
    v1::EndpointStatuses all;
    for (const EndpointStatus& endpoint : endpoints) {
      v1::EndpointStatuses::Endpoint& one = *all.add_endpoints();
      one.set_endpoint(endpoint.endpoint);
      *one.mutable_status() = endpoint.status;
    }
    return all.SerializeAsString();
  }
  std::string Health(const std::vector<EndpointHealth>& endpoints) const override {
    v1::EndpointHealths all;
    for (const EndpointHealth& endpoint : endpoints) {
      v1::EndpointHealths::Endpoint& one = *all.add_endpoints();
      one.set_endpoint(endpoint.endpoint);
      one.set_healthy(endpoint.healthy);
      one.set_took(endpoint.took);
      one.set_error(endpoint.error);
    }
    return all.SerializeAsString();
  }
  std::string Hash(const std::vector<EndpointHash>& endpoints) const override {
    v1::EndpointHashes all;
    for (const EndpointHash& endpoint : endpoints) {
      v1::EndpointHashes::Endpoint& one = *all.add_endpoints();
      one.set_endpoint(endpoint.endpoint);
      *one.mutable_hash() = endpoint.hash;
    }
    return all.SerializeAsString();
  }
  std::string Snapshot(const SnapshotStatus& snapshot) const override {
    v1::BackupStatus status;
    status.set_hash(snapshot.hash);
    status.set_revision(snapshot.revision);
    status.set_keys(snapshot.keys);
    status.set_bytes(snapshot.bytes);
    return status.SerializeAsString();
  }
};

}  // namespace

std::unique_ptr<Printer> MakeProtobufPrinter() { return std::make_unique<ProtobufPrinter>(); }

}  // namespace cairn::ctl
