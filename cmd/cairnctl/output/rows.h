#pragma once

#include <string>
#include <vector>

#include "cmd/cairnctl/output/printer.h"

namespace cairn::ctl {

// A response as rows of cells, which `simple` joins with commas and `table` draws.
struct Rows {
  std::vector<std::string> header;
  std::vector<std::vector<std::string>> rows;
};

Rows KeyValueRows(const google::protobuf::RepeatedPtrField<mvccpb::KeyValue>& kvs);
Rows EventRows(const pb::WatchResponse& response);
Rows LeaseTimeRows(const LeaseTime& time);
Rows AlarmRows(const pb::AlarmResponse& response);
Rows MemberRows(const pb::MemberListResponse& response);
Rows StatusRows(const std::vector<EndpointStatus>& endpoints, Dialect dialect);
Rows HealthRows(const std::vector<EndpointHealth>& endpoints);
Rows HashRows(const std::vector<EndpointHash>& endpoints, Dialect dialect);
Rows SnapshotRows(const SnapshotStatus& snapshot, Dialect dialect);

// Extracts the member list from a membership response. REQUIRES: it has the fields `header` and `members`.
pb::MemberListResponse MembersOf(const google::protobuf::Message& response);

}  // namespace cairn::ctl
