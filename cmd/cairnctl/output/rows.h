#pragma once

#include <string>
#include <string_view>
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

// Draws an ASCII table with centred upper-case headings and right-aligned cells. Cells wider than 30 columns
// wrap at spaces, as evenly as possible.
std::string DrawTable(const Rows& rows);

// Wraps one cell. Exposed for testing.
std::vector<std::string> BreakLines(std::string_view text, std::size_t width);

}  // namespace cairn::ctl
