#include "cmd/cairnctl/output/rows.h"

#include <fmt/format.h>

#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/assert.h"

namespace cairn::ctl {
namespace {

std::string Bool(bool value) { return value ? "true" : "false"; }

std::string JoinAll(const google::protobuf::RepeatedPtrField<std::string>& parts,
                    std::string_view separator) {
  return Join({parts.begin(), parts.end()}, separator);
}

// Quotes the bytes as Go does, but only if they need escaping.
std::string Cell(const std::string& bytes) {
  std::string quoted = Quoted(bytes);
  return quoted.size() == bytes.size() + 2 ? bytes : quoted;
}

std::vector<std::string> KeyValueHeader() {
  return {"key", "value", "create revision", "mod revision", "version", "lease"};
}

std::vector<std::string> KeyValueRow(const mvccpb::KeyValue& kv) {
  return {Cell(kv.key()),
          Cell(kv.value()),
          std::to_string(kv.create_revision()),
          std::to_string(kv.mod_revision()),
          std::to_string(kv.version()),
          kv.lease() == 0 ? "" : fmt::format("{:016x}", kv.lease())};
}

}  // namespace

std::string Join(const std::vector<std::string>& parts, std::string_view separator) {
  std::string out;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    if (i > 0) out += separator;
    out += parts[i];
  }
  return out;
}

Rows KeyValueRows(const google::protobuf::RepeatedPtrField<mvccpb::KeyValue>& kvs) {
  Rows rows{.header = KeyValueHeader(), .rows = {}};
  for (const mvccpb::KeyValue& kv : kvs) rows.rows.push_back(KeyValueRow(kv));
  return rows;
}

Rows EventRows(const pb::WatchResponse& response) {
  Rows rows{.header = KeyValueHeader(), .rows = {}};
  rows.header.insert(rows.header.begin(), "type");
  rows.header.emplace_back("previous value");
  for (const mvccpb::Event& event : response.events()) {
    rows.rows.push_back(KeyValueRow(event.kv()));
    rows.rows.back().insert(rows.rows.back().begin(),
                            event.type() == mvccpb::Event::DELETE ? "DELETE" : "PUT");
    rows.rows.back().push_back(event.has_prev_kv() ? Cell(event.prev_kv().value()) : "");
  }
  return rows;
}

Rows LeaseTimeRows(const LeaseTime& time) {
  const pb::LeaseTimeToLiveResponse& left = time.left;
  Rows rows{.header = {"lease", "granted TTL", "TTL"},
            .rows = {{fmt::format("{:016x}", left.id()), std::to_string(left.grantedttl()),
                      std::to_string(left.ttl())}}};
  if (time.keys_requested) {
    std::vector<std::string> keys;
    for (const std::string& key : left.keys()) keys.push_back(Cell(key));
    rows.header.emplace_back("keys");
    rows.rows.front().push_back(Join(keys, " "));
  }
  return rows;
}

Rows AlarmRows(const pb::AlarmResponse& response) {
  Rows rows{.header = {"member", "alarm"}, .rows = {}};
  for (const pb::AlarmMember& alarm : response.alarms()) {
    rows.rows.push_back({fmt::format("{:x}", alarm.memberid()), pb::AlarmType_Name(alarm.alarm())});
  }
  return rows;
}

pb::MemberListResponse MembersOf(const google::protobuf::Message& response) {
  const google::protobuf::Reflection& fields = *response.GetReflection();
  const google::protobuf::FieldDescriptor* const header = response.GetDescriptor()->FindFieldByName("header");
  const google::protobuf::FieldDescriptor* const members =
      response.GetDescriptor()->FindFieldByName("members");
  CAIRN_ASSERT(header != nullptr && members != nullptr, "{} names no members", response.GetTypeName());
  pb::MemberListResponse result;
  result.mutable_header()->CopyFrom(fields.GetMessage(response, header));
  for (int i = 0; i < fields.FieldSize(response, members); ++i) {
    result.add_members()->CopyFrom(fields.GetRepeatedMessage(response, members, i));
  }
  return result;
}

Rows MemberRows(const pb::MemberListResponse& response) {
  Rows rows{.header = {"ID", "Status", "Name", "Peer Addrs", "Client Addrs", "Is Learner"}, .rows = {}};
  for (const pb::Member& member : response.members()) {
    rows.rows.push_back({fmt::format("{:x}", member.id()), member.name().empty() ? "unstarted" : "started",
                         member.name(), JoinAll(member.peerurls(), ","), JoinAll(member.clienturls(), ","),
                         Bool(member.islearner())});
  }
  return rows;
}

Rows StatusRows(const std::vector<EndpointStatus>& endpoints) {
  Rows rows{.header = {"endpoint", "ID", "version", "db size", "is leader", "is learner", "raft term",
                       "raft index", "raft applied index", "errors"},
            .rows = {}};
  for (const EndpointStatus& endpoint : endpoints) {
    const pb::StatusResponse& status = endpoint.status;
    rows.rows.push_back({endpoint.endpoint, fmt::format("{:x}", status.header().member_id()),
                         status.version(), HumanBytes(static_cast<std::uint64_t>(status.dbsize())),
                         Bool(status.leader() == status.header().member_id()), Bool(status.islearner()),
                         std::to_string(status.raftterm()), std::to_string(status.raftindex()),
                         std::to_string(status.raftappliedindex()), JoinAll(status.errors(), ", ")});
    if (const std::optional<CairnVersions>& versions = endpoint.versions) {
      std::vector<std::string>& row = rows.rows.back();
      row.insert(row.end(),
                 {versions->server, versions->commit, std::to_string(versions->supported_cluster_version),
                  std::to_string(versions->cluster_version)});
    }
  }
  if (!endpoints.empty() && endpoints.front().versions.has_value()) {
    rows.header.insert(rows.header.end(),
                       {"cairn version", "commit", "supported cluster version", "cluster version"});
  }
  return rows;
}

Rows HealthRows(const std::vector<EndpointHealth>& endpoints) {
  Rows rows{.header = {"endpoint", "health", "took", "error"}, .rows = {}};
  for (const EndpointHealth& endpoint : endpoints) {
    rows.rows.push_back({endpoint.endpoint, Bool(endpoint.healthy), endpoint.took, endpoint.error});
  }
  return rows;
}

Rows HashRows(const std::vector<EndpointHash>& endpoints) {
  Rows rows{.header = {"endpoint", "hash"}, .rows = {}};
  for (const EndpointHash& endpoint : endpoints) {
    rows.rows.push_back({endpoint.endpoint, std::to_string(endpoint.hash.hash())});
  }
  return rows;
}

Rows SnapshotRows(const SnapshotStatus& snapshot) {
  return {.header = {"hash", "revision", "total keys", "total size"},
          .rows = {{fmt::format("{:x}", snapshot.hash), std::to_string(snapshot.revision),
                    std::to_string(snapshot.keys), HumanBytes(snapshot.bytes)}}};
}

}  // namespace cairn::ctl
