#include "kv/api/access/access_table.h"

#include <algorithm>
#include <array>

namespace cairn::kv::api {
namespace access_table {
namespace {

using enum AccessLevel;
using enum Surface;

constexpr bool kAudited = true;

constexpr auto kRules = std::to_array<AccessRule>({
    {kClientRpc, "/etcdserverpb.KV/Range", kPermission},
    {kClientRpc, "/etcdserverpb.KV/RangeStream", kPermission},
    {kClientRpc, "/etcdserverpb.KV/Put", kPermission},
    {kClientRpc, "/etcdserverpb.KV/DeleteRange", kPermission},
    {kClientRpc, "/etcdserverpb.KV/Txn", kPermission},
    {kClientRpc, "/etcdserverpb.KV/Compact", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Watch/Watch", kPerWatch},
    {kClientRpc, "/etcdserverpb.Lease/LeaseGrant", kUser},
    {kClientRpc, "/etcdserverpb.Lease/LeaseRevoke", kPermission},
    {kClientRpc, "/etcdserverpb.Lease/LeaseKeepAlive", kPermission},
    {kClientRpc, "/etcdserverpb.Lease/LeaseTimeToLive", kPermission},
    {kClientRpc, "/etcdserverpb.Lease/LeaseLeases", kPermission},
    {kClientRpc, "/etcdserverpb.Cluster/MemberAdd", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Cluster/MemberRemove", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Cluster/MemberUpdate", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Cluster/MemberList", kUser},
    {kClientRpc, "/etcdserverpb.Cluster/MemberPromote", kRoot, kAudited},
    // Any user may list alarms, which is not recorded. ServeAlarm() authorizes changes.
    {kClientRpc, "/etcdserverpb.Maintenance/Alarm", kUser, kAudited},
    {kClientRpc, "/etcdserverpb.Maintenance/Status", kUser},
    {kClientRpc, "/etcdserverpb.Maintenance/Defragment", kOnCall, kAudited},
    // Hashes at two revisions reveal a short value that was written between them.
    {kClientRpc, "/etcdserverpb.Maintenance/Hash", kRoot},
    {kClientRpc, "/etcdserverpb.Maintenance/HashKV", kRoot},
    {kClientRpc, "/etcdserverpb.Maintenance/Snapshot", kBackup, kAudited},
    {kClientRpc, "/etcdserverpb.Maintenance/MoveLeader", kOnCall, kAudited},
    {kClientRpc, "/etcdserverpb.Maintenance/Downgrade", kRoot},
    {kClientRpc, "/etcdserverpb.Auth/AuthEnable", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/AuthDisable", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/AuthStatus", kNothing},
    {kClientRpc, "/etcdserverpb.Auth/Authenticate", kNothing},
    {kClientRpc, "/etcdserverpb.Auth/UserAdd", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/UserGet", kPermission},
    {kClientRpc, "/etcdserverpb.Auth/UserList", kRoot},
    {kClientRpc, "/etcdserverpb.Auth/UserDelete", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/UserChangePassword", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/UserGrantRole", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/UserRevokeRole", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/RoleAdd", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/RoleGet", kPermission},
    {kClientRpc, "/etcdserverpb.Auth/RoleList", kRoot},
    {kClientRpc, "/etcdserverpb.Auth/RoleDelete", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/RoleGrantPermission", kRoot, kAudited},
    {kClientRpc, "/etcdserverpb.Auth/RoleRevokePermission", kRoot, kAudited},
    {kClientRpc, "/v3lockpb.Lock/Lock", kPermission},
    {kClientRpc, "/v3lockpb.Lock/Unlock", kPermission},
    {kClientRpc, "/v3electionpb.Election/Campaign", kPermission},
    {kClientRpc, "/v3electionpb.Election/Proclaim", kPermission},
    {kClientRpc, "/v3electionpb.Election/Leader", kPermission},
    {kClientRpc, "/v3electionpb.Election/Observe", kPermission},
    {kClientRpc, "/v3electionpb.Election/Resign", kPermission},
    {kClientRpc, "/grpc.health.v1.Health/Check", kNothing},
    {kClientRpc, "/grpc.health.v1.Health/Watch", kNothing},
    {kClientRpc, "/cairn.v1.Members/Replace", kRoot, kAudited},
    {kClientRpc, "/cairn.v1.Members/Resize", kRoot, kAudited},
    {kClientRpc, "/cairn.v1.Members/Version", kNothing},
    {kClientRpc, "/cairn.v1.Integrity/Digest", kOnCall},
    {kClientRpc, "/cairn.v1.History/Resolve", kUser},
    {kClientRpc, "/cairn.v1.History/Changes", kPermission},
    {kClientRpc, "/cairn.v1.Space/PrefixSizes", kPermission},
    {kClientRpc, "/cairn.v1.Space/SetQuota", kRoot, kAudited},
    {kClientRpc, "/cairn.v1.Space/RemoveQuota", kRoot, kAudited},
    {kClientRpc, "/cairn.v1.Space/ListQuotas", kUser},
    {kClientRpc, "/cairn.v1.Migration/Status", kRoot},
    {kClientRpc, "/cairn.v1.Migration/Cutover", kRoot, kAudited},
    {kClientRpc, "/cairn.v1.Migration/Abort", kRoot, kAudited},
    {kClientRpc, "/cairn.v1.Session/Open", kUser},
    {kClientRpc, "/cairn.v1.Session/KeepAlive", kUser},
    {kClientRpc, "/cairn.v1.Session/Close", kUser},
    {kClientRpc, "/cairn.v1.Session/Pipeline", kUser},
    {kClientRpc, "/cairn.v1.Tokens/Logout", kUser},
    {kClientRpc, "/cairn.v1.Diagnosis/Diagnose", kUser},
    {kClientRpc, "/cairn.v1.Diagnosis/SlowRequests", kOnCall},  // Names keys and users.

    // The peer port takes no tokens: only Make and Diagnose name a user, that of the client they act for.
    {kPeerRpc, "/etcdserverpb.Maintenance/Status", kUser},
    {kPeerRpc, "/etcdserverpb.Cluster/MemberList", kUser},
    {kPeerRpc, "/cairn.kv.v1.MemberChanges/Make", kRoot},
    {kPeerRpc, "/cairn.kv.v1.MemberChanges/Join", kNothing},  // Succeeds only for a member that root added.
    {kPeerRpc, "/cairn.v1.Members/Version", kNothing},
    {kPeerRpc, "/cairn.v1.Diagnosis/Diagnose", kUser},
    {kPeerRpc, "/cairn.kv.v1.Clocks/Read", kNothing},
    {kPeerRpc, "/cairn.kv.v1.Tracing/TraceEntries", kNothing},  // Returns nothing.
    // Checks the caller's incarnation, as a Raft stream does.
    {kPeerRpc, "/cairn.kv.v1.Repair/Call", kNothing},
    {kPeerRpc, "/cairn.kv.v1.PeerReports/Exchange", kNothing},  // Ask, Probe and Compare in one call.
    {kPeerRpc, "/cairn.kv.v1.Enrollment/Probe", kNothing},
    {kPeerRpc, "/cairn.kv.v1.Enrollment/Enroll", kNothing},  // Checks the caller's certificate or secret.

    // The gateway's paths have no rows: each request becomes one of the RPCs above.
    {kHttp, "/version", kNothing},
    {kHttp, "/metrics", kNothing},
    {kHttp, "/health", kNothing},
    {kHttp, "/livez", kNothing},
    {kHttp, "/livez/", kNothing},
    {kHttp, "/readyz", kNothing},
    {kHttp, "/readyz/", kNothing},
    {kHttp, "/ui", kNothing},  // Static files.
    {kHttp, "/ui/", kNothing},
    {kHttp, "/debug/pprof/", kRoot},
});
constexpr AccessRule kNoRule;

}  // namespace
}  // namespace access_table

std::span<const AccessRule> AccessRules() { return access_table::kRules; }

const AccessRule& RuleFor(Surface surface, std::string_view path) {
  const auto found = std::ranges::find_if(access_table::kRules, [&](const AccessRule& rule) {
    return rule.surface == surface &&
           (rule.path.ends_with('/') ? path.starts_with(rule.path) : path == rule.path);
  });
  return found == access_table::kRules.end() ? access_table::kNoRule : *found;
}

const AccessRule& RuleFor(MethodIndex method) {
  static const auto by_method = [] {
    std::array<AccessRule, kMethods> rules;
    for (MethodIndex i = 0; i < kMethods; ++i) rules[i] = RuleFor(Surface::kClientRpc, Methods()[i].Path());
    return rules;
  }();
  return by_method[method];
}

}  // namespace cairn::kv::api
