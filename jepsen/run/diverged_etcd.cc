#include "jepsen/run/diverged_etcd.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include "raft/base/files.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

constexpr char kDivergedKey[] = "diverged";
constexpr char kMajorityValue[] = "the value of the majority";
constexpr char kMinorityValue[] = "the value of the minority";
static_assert(sizeof(kMajorityValue) == sizeof(kMinorityValue));
constexpr std::chrono::milliseconds kDivergeTimeout{60'000};

absl::Status ExpectDivergedKey(TortureCluster& cluster, std::size_t node, std::string_view expected) {
  kv::client::pb::RangeRequest request;
  request.set_key(kDivergedKey);
  const auto read = [&] { return cluster.client().kv().GetAt(node, request); };
  CAIRN_ASSIGN_OR_RETURN(const kv::client::pb::RangeResponse response, cluster.RetryForValue(read));
  const std::string value = response.kvs().empty() ? "" : response.kvs(0).value();
  if (value == expected) return absl::OkStatus();
  return absl::InternalError(
      fmt::format("{} has \"{}\", not \"{}\"", cluster.node(node).config().name, value, expected));
}

}  // namespace

absl::Status DivergeEtcd(TortureCluster& etcd) {
  if (etcd.size() < 3) return absl::InvalidArgumentError("--diverged needs at least three members");
  kv::client::pb::PutRequest put;
  put.set_key(kDivergedKey);
  put.set_value(kMajorityValue);
  CAIRN_RETURN_IF_ERROR(etcd.Retry([&] { return etcd.client().kv().Put(put).status(); }));
  CAIRN_RETURN_IF_ERROR(ExpectDivergedKey(etcd, kDivergedMember, kMajorityValue));

  ServerNode& node = etcd.node(kDivergedMember);
  node.Stop(kDivergeTimeout);  // Commits the database, whose values have no checksum.
  const std::string folder = node.data() + "/member/snap";
  CAIRN_ASSIGN_OR_RETURN(const std::string database, files::ReadAll(folder + "/db"));
  CAIRN_RETURN_IF_ERROR(
      files::Replace(folder, "db", absl::StrReplaceAll(database, {{kMajorityValue, kMinorityValue}})));
  CAIRN_RETURN_IF_ERROR(node.Start());
  CAIRN_RETURN_IF_ERROR(ExpectDivergedKey(etcd, kDivergedMember, kMinorityValue));

  return etcd.Retry([&]() -> absl::Status {
    CAIRN_ASSIGN_OR_RETURN(const std::size_t leader, etcd.FindLeader(kDivergeTimeout));
    CAIRN_ASSIGN_OR_RETURN(const auto status, etcd.StatusOf(kDivergedMember));
    return etcd.client().maintenance().MoveLeader(leader, status.header().member_id()).status();
  });
}

absl::Status CheckMajorityValue(TortureCluster& cairn) {
  for (std::size_t node = 0; node < cairn.size(); ++node)
    CAIRN_RETURN_IF_ERROR(ExpectDivergedKey(cairn, node, kMajorityValue));
  return absl::OkStatus();
}

}  // namespace cairn::jepsen
