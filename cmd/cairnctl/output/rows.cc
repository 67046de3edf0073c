#include "cmd/cairnctl/output/rows.h"

#include <absl/strings/ascii.h>
#include <absl/strings/str_join.h>
#include <absl/strings/str_split.h>
#include <fmt/format.h>

#include <algorithm>
#include <cmath>
#include <limits>

#include "cmd/cairnctl/output/go_text.h"
#include "raft/base/assert.h"
#include "raft/utf8/utf8.h"

namespace cairn::ctl {
namespace {

std::string Bool(bool value) { return value ? "true" : "false"; }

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

std::string SizeCell(std::int64_t bytes) { return HumanBytes(static_cast<std::uint64_t>(bytes)); }

std::string UnusedPercentage(const pb::StatusResponse& status) {
  if (status.dbsize() <= 0) return "0%";
  const double used = 100 * static_cast<double>(status.dbsizeinuse()) / static_cast<double>(status.dbsize());
  return fmt::format("{:.0f}%", 100 - std::floor(used));
}

struct Column {
  const char* title;
  std::string cell;
  bool shown = true;
};

std::vector<Column> ColumnsOf(const EndpointStatus& endpoint, bool since_36) {
  const pb::StatusResponse& status = endpoint.status;
  const bool has_versions = endpoint.versions.has_value();
  const CairnVersions versions = endpoint.versions.value_or(CairnVersions());
  return {{"endpoint", endpoint.endpoint},
          {"ID", fmt::format("{:x}", status.header().member_id())},
          {"version", status.version()},
          {"storage version", status.storageversion(), since_36},
          {"db size", SizeCell(status.dbsize())},
          {"in use", SizeCell(status.dbsizeinuse()), since_36},
          {"percentage not in use", UnusedPercentage(status), since_36},
          {"quota", SizeCell(status.dbsizequota()), since_36},
          {"is leader", Bool(status.leader() == status.header().member_id())},
          {"is learner", Bool(status.islearner())},
          {"raft term", std::to_string(status.raftterm())},
          {"raft index", std::to_string(status.raftindex())},
          {"raft applied index", std::to_string(status.raftappliedindex())},
          {"errors", absl::StrJoin(status.errors(), ", ")},
          {"downgrade target version", status.downgradeinfo().targetversion(), since_36},
          {"downgrade enabled", Bool(status.downgradeinfo().enabled()), since_36},
          {"cairn version", versions.server, has_versions},
          {"commit", versions.commit, has_versions},
          {"supported cluster version", std::to_string(versions.supported_cluster_version), has_versions},
          {"cluster version", std::to_string(versions.cluster_version), has_versions}};
}

std::vector<Column> ColumnsOf(const EndpointHash& endpoint, bool since_36) {
  return {{"endpoint", endpoint.endpoint},
          {"hash", std::to_string(endpoint.hash.hash())},
          {"hash revision", std::to_string(endpoint.hash.hash_revision()), since_36}};
}

std::vector<Column> ColumnsOf(const SnapshotStatus& snapshot, bool since_36) {
  return {{"hash", fmt::format("{:x}", snapshot.hash)},
          {"revision", std::to_string(snapshot.revision)},
          {"total keys", std::to_string(snapshot.keys)},
          {"total size", HumanBytes(snapshot.bytes)},
          {"version", snapshot.storage_version, since_36}};
}

template <typename Item>
Rows ShownColumns(const std::vector<Item>& items, Dialect dialect) {
  const bool since_36 = dialect == Dialect::kEtcd36;
  Rows rows;
  for (const Column& column : ColumnsOf(items.empty() ? Item() : items.front(), since_36)) {
    if (column.shown) rows.header.emplace_back(column.title);
  }
  for (const Item& item : items) {
    std::vector<std::string>& row = rows.rows.emplace_back();
    for (const Column& column : ColumnsOf(item, since_36)) {
      if (column.shown) row.push_back(column.cell);
    }
  }
  return rows;
}

constexpr std::size_t kCellWidth = 30;

// Approximates the display width by counting code points, so wide characters count as one.
std::size_t Width(std::string_view text) {
  std::size_t width = 0;
  while (!text.empty()) {
    text.remove_prefix(std::max<std::size_t>(DecodeUtf8(text).first, 1));
    ++width;
  }
  return width;
}

std::string Right(const std::string& text, std::size_t width) {
  return std::string(width - std::min(width, Width(text)), ' ') + text;
}

std::string Centred(const std::string& text, std::size_t width) {
  const std::size_t gap = width - std::min(width, Width(text));
  return std::string(gap / 2, ' ') + text + std::string(gap - gap / 2, ' ');
}

}  // namespace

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
    rows.rows.front().push_back(absl::StrJoin(keys, " "));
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
                         member.name(), absl::StrJoin(member.peerurls(), ","),
                         absl::StrJoin(member.clienturls(), ","), Bool(member.islearner())});
  }
  return rows;
}

Rows StatusRows(const std::vector<EndpointStatus>& endpoints, Dialect dialect) {
  return ShownColumns(endpoints, dialect);
}

Rows HealthRows(const std::vector<EndpointHealth>& endpoints) {
  Rows rows{.header = {"endpoint", "health", "took", "error"}, .rows = {}};
  for (const EndpointHealth& endpoint : endpoints) {
    rows.rows.push_back({endpoint.endpoint, Bool(endpoint.healthy), endpoint.took, endpoint.error});
  }
  return rows;
}

Rows HashRows(const std::vector<EndpointHash>& endpoints, Dialect dialect) {
  return ShownColumns(endpoints, dialect);
}

Rows SnapshotRows(const SnapshotStatus& snapshot, Dialect dialect) {
  return ShownColumns(std::vector{snapshot}, dialect);
}

std::vector<std::string> BreakLines(std::string_view text, std::size_t width) {
  const std::vector<std::string> words = absl::StrSplit(std::string(text), ' ', absl::SkipEmpty());
  if (words.empty()) return {""};
  for (const std::string& word : words) width = std::max(width, Width(word));
  // Minimum-raggedness wrapping: cost[i] is the least sum of squared slack for the words from i on. The last
  // line is free.
  const std::size_t count = words.size();
  std::vector<std::size_t> cost(count + 1, std::numeric_limits<std::size_t>::max());
  std::vector<std::size_t> next(count + 1, count);
  cost[count] = 0;
  for (std::size_t i = count; i-- > 0;) {
    std::size_t length = 0;
    for (std::size_t j = i; j < count; ++j) {
      length += Width(words[j]) + (j > i ? 1 : 0);
      if (length > width) break;
      const std::size_t slack = width - length;
      const std::size_t total = j + 1 == count ? 0 : cost[j + 1] + slack * slack;
      if (total < cost[i]) {
        cost[i] = total;
        next[i] = j + 1;
      }
    }
  }
  std::vector<std::string> lines;
  for (std::size_t i = 0; i < count; i = next[i]) {
    lines.push_back(absl::StrJoin(words.begin() + static_cast<std::ptrdiff_t>(i),
                                  words.begin() + static_cast<std::ptrdiff_t>(next[i]), " "));
  }
  return lines;
}

std::string DrawTable(const Rows& rows) {
  const std::size_t columns = rows.header.size();
  std::vector<std::size_t> widths;
  for (const std::string& title : rows.header) widths.push_back(Width(title));
  // broken[row][column]: the lines of a cell.
  std::vector<std::vector<std::vector<std::string>>> broken;
  for (const std::vector<std::string>& row : rows.rows) {
    broken.emplace_back();
    for (std::size_t column = 0; column < columns; ++column) {
      broken.back().push_back(BreakLines(Printable(row[column]), kCellWidth));
      for (const std::string& line : broken.back().back()) {
        widths[column] = std::max(widths[column], Width(line));
      }
    }
  }

  std::string border = "+";
  for (const std::size_t width : widths) border += std::string(width + 2, '-') + '+';
  border += '\n';
  std::string out = border + '|';
  for (std::size_t column = 0; column < columns; ++column) {
    out += ' ' + Centred(absl::AsciiStrToUpper(rows.header[column]), widths[column]) + " |";
  }
  out += '\n' + border;
  for (const auto& row : broken) {
    std::size_t height = 0;
    for (const auto& cell : row) height = std::max(height, cell.size());
    for (std::size_t line = 0; line < height; ++line) {
      out += '|';
      for (std::size_t column = 0; column < columns; ++column) {
        const std::string text = line < row[column].size() ? row[column][line] : "";
        out += ' ' + Right(text, widths[column]) + " |";
      }
      out += '\n';
    }
  }
  return out + border;
}

}  // namespace cairn::ctl
