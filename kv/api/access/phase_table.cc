#include "kv/api/access/phase_table.h"

#include <algorithm>
#include <utility>

#include "kv/model/errors.h"

namespace cairn::kv::api {
namespace phase_table {
namespace {

using enum BackgroundJob;
using enum Handling;
using enum Surface;

// clang-format off
//                                empty    loading  follow   verify   fenced   finish   no flag
constexpr Handlings kAlways    = {kLocal,  kLocal,  kLocal,  kLocal,  kLocal,  kLocal,  kLocal};
constexpr Handlings kWithUsers = {kReject, kLocal,  kLocal,  kLocal,  kLocal,  kLocal,  kReject};
constexpr Handlings kLoaded    = {kReject, kReject, kLocal,  kLocal,  kLocal,  kLocal,  kReject};
constexpr Handlings kKeys      = {kReject, kReject, kBoth,   kBoth,   kBoth,   kLocal,  kReject};
constexpr Handlings kRelayed   = {kReject, kReject, kRelay,  kRelay,  kRelay,  kLocal,  kReject};
constexpr Handlings kControl   = {kRelay,  kRelay,  kRelay,  kRelay,  kRelay,  kLocal,  kLocal};
constexpr Handlings kTakenOver = {kReject, kReject, kReject, kReject, kReject, kLocal,  kReject};

constexpr auto kJobs = std::to_array<std::pair<BackgroundJob, Handlings>>({
    {kProbeEtcd,                 {kLocal,  kLocal,  kLocal,  kLocal,  kLocal,  kReject, kReject}},
    {kCopyKeys,                  {kLocal,  kLocal,  kLocal,  kLocal,  kLocal,  kReject, kReject}},
    {kCopyUsers,                 {kReject, kReject, kLocal,  kLocal,  kReject, kReject, kReject}},
    {kCopyPasswords,             {kReject, kReject, kLocal,  kReject, kReject, kReject, kReject}},
    {kCopyLeases,                {kReject, kReject, kLocal,  kReject, kReject, kReject, kReject}},
    {kCutover,                   {kReject, kReject, kReject, kLocal,  kLocal,  kLocal,  kReject}},
    {kFenceTimeout,              {kReject, kReject, kReject, kReject, kLocal,  kReject, kReject}},
    {kFenceCleanup,              {kLocal,  kLocal,  kLocal,  kLocal,  kReject, kReject, kReject}},
    {kPublication,               kAlways},
    {kPromotion,                 kLoaded},
    {kSelfManagement,            kTakenOver},
    {kSpaceChecks,               kAlways},
    {kStateComparison,           kAlways},
    {kPermissionCleanup,         kTakenOver},
    {kAutoCompaction,            kTakenOver},
    {kBackups,                   kLoaded},
});
// clang-format on

constexpr auto kRules = std::to_array<PhaseRule>({
    {kClientRpc, "/etcdserverpb.KV/Range", kKeys},
    {kClientRpc, "/etcdserverpb.KV/RangeStream", kKeys},
    {kClientRpc, "/etcdserverpb.KV/Put", kKeys},
    {kClientRpc, "/etcdserverpb.KV/DeleteRange", kKeys},
    {kClientRpc, "/etcdserverpb.KV/Txn", kKeys},
    {kClientRpc, "/etcdserverpb.KV/Compact", kKeys},
    {kClientRpc, "/etcdserverpb.Watch/Watch", kKeys},
    {kClientRpc, "/etcdserverpb.Lease/LeaseGrant", kKeys},
    {kClientRpc, "/etcdserverpb.Lease/LeaseRevoke", kKeys},
    {kClientRpc, "/etcdserverpb.Lease/LeaseKeepAlive", kKeys},
    {kClientRpc, "/etcdserverpb.Lease/LeaseTimeToLive", kRelayed},
    {kClientRpc, "/etcdserverpb.Lease/LeaseLeases", kRelayed},
    {kClientRpc, "/etcdserverpb.Cluster/MemberAdd", kLoaded},
    {kClientRpc, "/etcdserverpb.Cluster/MemberRemove", kLoaded},
    {kClientRpc, "/etcdserverpb.Cluster/MemberUpdate", kLoaded},
    {kClientRpc, "/etcdserverpb.Cluster/MemberList", kAlways},
    {kClientRpc, "/etcdserverpb.Cluster/MemberPromote", kLoaded},
    {kClientRpc, "/etcdserverpb.Maintenance/Alarm", kWithUsers},
    {kClientRpc, "/etcdserverpb.Maintenance/Status", kAlways},
    {kClientRpc, "/etcdserverpb.Maintenance/Defragment", kWithUsers},
    {kClientRpc, "/etcdserverpb.Maintenance/Hash", kLoaded},
    {kClientRpc, "/etcdserverpb.Maintenance/HashKV", kLoaded},
    {kClientRpc, "/etcdserverpb.Maintenance/Snapshot", kLoaded},
    {kClientRpc, "/etcdserverpb.Maintenance/MoveLeader", kWithUsers},
    {kClientRpc, "/etcdserverpb.Maintenance/Downgrade", kLoaded},
    {kClientRpc, "/etcdserverpb.Auth/AuthEnable", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/AuthDisable", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/AuthStatus", kLoaded},
    {kClientRpc, "/etcdserverpb.Auth/Authenticate", kControl},
    {kClientRpc, "/etcdserverpb.Auth/UserAdd", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/UserGet", kLoaded},
    {kClientRpc, "/etcdserverpb.Auth/UserList", kLoaded},
    {kClientRpc, "/etcdserverpb.Auth/UserDelete", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/UserChangePassword", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/UserGrantRole", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/UserRevokeRole", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/RoleAdd", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/RoleGet", kLoaded},
    {kClientRpc, "/etcdserverpb.Auth/RoleList", kLoaded},
    {kClientRpc, "/etcdserverpb.Auth/RoleDelete", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/RoleGrantPermission", kRelayed},
    {kClientRpc, "/etcdserverpb.Auth/RoleRevokePermission", kRelayed},
    {kClientRpc, "/v3lockpb.Lock/Lock", kKeys},
    {kClientRpc, "/v3lockpb.Lock/Unlock", kKeys},
    {kClientRpc, "/v3electionpb.Election/Campaign", kKeys},
    {kClientRpc, "/v3electionpb.Election/Proclaim", kKeys},
    {kClientRpc, "/v3electionpb.Election/Leader", kKeys},
    {kClientRpc, "/v3electionpb.Election/Observe", kKeys},
    {kClientRpc, "/v3electionpb.Election/Resign", kKeys},
    {kClientRpc, "/grpc.health.v1.Health/Check", kAlways},
    {kClientRpc, "/grpc.health.v1.Health/Watch", kLoaded},
    {kClientRpc, "/cairn.v1.Members/Replace", kLoaded},
    {kClientRpc, "/cairn.v1.Members/Resize", kTakenOver},
    {kClientRpc, "/cairn.v1.Members/Version", kAlways},
    {kClientRpc, "/cairn.v1.Integrity/Digest", kWithUsers},
    {kClientRpc, "/cairn.v1.History/Resolve", kKeys},
    {kClientRpc, "/cairn.v1.History/Changes", kKeys},
    {kClientRpc, "/cairn.v1.Space/PrefixSizes", kKeys},
    {kClientRpc, "/cairn.v1.Space/SetQuota", kTakenOver},
    {kClientRpc, "/cairn.v1.Space/RemoveQuota", kTakenOver},
    {kClientRpc, "/cairn.v1.Space/ListQuotas", kTakenOver},
    {kClientRpc, "/cairn.v1.Migration/Status", kControl},
    {kClientRpc, "/cairn.v1.Migration/Cutover", kControl},
    {kClientRpc, "/cairn.v1.Migration/Abort", kControl},
    {kClientRpc, "/cairn.v1.Session/Open", kRelayed},
    {kClientRpc, "/cairn.v1.Session/KeepAlive", kKeys},
    {kClientRpc, "/cairn.v1.Session/Close", kKeys},
    {kClientRpc, "/cairn.v1.Session/Pipeline", kKeys},
    {kClientRpc, "/cairn.v1.Tokens/Logout", kLoaded},
    {kClientRpc, "/cairn.v1.Diagnosis/Diagnose", kAlways},
    {kClientRpc, "/cairn.v1.Diagnosis/SlowRequests", kWithUsers},

    {kPeerRpc, "/etcdserverpb.Maintenance/Status", kAlways},
    {kPeerRpc, "/etcdserverpb.Cluster/MemberList", kAlways},
    {kPeerRpc, "/cairn.kv.v1.MemberChanges/Make", kLoaded},
    {kPeerRpc, "/cairn.kv.v1.MemberChanges/Join", kAlways},
    {kPeerRpc, "/cairn.v1.Members/Version", kAlways},
    {kPeerRpc, "/cairn.v1.Diagnosis/Diagnose", kAlways},
    {kPeerRpc, "/cairn.kv.v1.Tracing/TraceEntries", kAlways},
    {kPeerRpc, "/cairn.kv.v1.Repair/Call", kAlways},
    {kPeerRpc, "/cairn.kv.v1.Clocks/Read", kAlways},
    {kPeerRpc, "/cairn.kv.v1.PeerReports/Exchange", kAlways},
    {kPeerRpc, "/cairn.kv.v1.Enrollment/Probe", kAlways},
    {kPeerRpc, "/cairn.kv.v1.Enrollment/Enroll", kTakenOver},

    // The linearizable checks of /health and /readyz fail where Range is rejected.
    {kHttp, "/version", kAlways},
    {kHttp, "/metrics", kAlways},
    {kHttp, "/health", kAlways},
    {kHttp, "/livez", kAlways},
    {kHttp, "/livez/", kAlways},
    {kHttp, "/readyz", kAlways},
    {kHttp, "/readyz/", kAlways},
    {kHttp, "/ui", kAlways},
    {kHttp, "/ui/", kAlways},
    {kHttp, "/debug/pprof/", kWithUsers},
});

Handlings RowOf(const AccessRule& rule) {
  const auto found = std::ranges::find_if(
      kRules, [&](const PhaseRule& each) { return each.surface == rule.surface && each.path == rule.path; });
  return found == kRules.end() ? Handlings() : found->handlings;
}

Handling Cell(const Handlings& row, MemberPhase phase) {
  if (phase == MemberPhase::kAwaitsAuth) return row.front() == kLocal ? kLocal : kReject;
  return phase == MemberPhase::kIndependent ? kLocal : row[static_cast<std::size_t>(phase)];
}

}  // namespace
}  // namespace phase_table

MemberPhase MemberPhaseOf(FollowPhase phase, bool has_flag, Revision revision, std::uint64_t auth_revision) {
  if (!has_flag) return EtcdIsAuthority(phase) ? MemberPhase::kNoFlag : MemberPhase::kIndependent;
  switch (phase) {
    case FollowPhase::kNone:
      return MemberPhase::kEmpty;
    case FollowPhase::kLoading:  // A load copies the users before the first key.
      return revision > kFirstRevision || auth_revision > 1 ? MemberPhase::kLoading : MemberPhase::kEmpty;
    case FollowPhase::kFollowing:
      return MemberPhase::kFollowing;
    case FollowPhase::kVerifying:
      return MemberPhase::kVerifying;
    case FollowPhase::kFencing:
    case FollowPhase::kUnfencing:
      return MemberPhase::kFenced;
    case FollowPhase::kFinishing:
      return MemberPhase::kFinishing;
    case FollowPhase::kComplete:
      break;
  }
  return MemberPhase::kIndependent;
}

std::span<const PhaseRule> PhaseRules() { return phase_table::kRules; }

Handling HandlingOf(const AccessRule& rule, MemberPhase phase) {
  return phase_table::Cell(phase_table::RowOf(rule), phase);
}

Handling HandlingOf(MethodIndex method, MemberPhase phase) {
  static const auto by_method = [] {
    std::array<Handlings, kMethods> rows{};
    for (MethodIndex i = 0; i < kMethods; ++i) rows[i] = phase_table::RowOf(RuleFor(i));
    return rows;
  }();
  return phase_table::Cell(by_method[method], phase);
}

bool Runs(BackgroundJob job, MemberPhase phase) {
  const auto found =
      std::ranges::find_if(phase_table::kJobs, [&](const auto& row) { return row.first == job; });
  return phase_table::Cell(found == phase_table::kJobs.end() ? Handlings() : found->second, phase) !=
         Handling::kReject;
}

absl::Status RejectionIn(MemberPhase phase) {
  if (phase == MemberPhase::kAwaitsAuth)
    return absl::UnavailableError(
        "etcdserver: not available until authentication is enabled, as this member's settings require; see "
        "its log");
  if (phase == MemberPhase::kNoFlag) return errors::MemberDoesNotFollow();
  if (phase <= MemberPhase::kLoading) return errors::LoadingFromEtcd();
  return absl::UnavailableError("etcdserver: not available until the takeover from etcd is complete");
}

absl::Status CheckPhase(Surface surface, std::string_view path, MemberPhase phase) {
  const AccessRule& rule = RuleFor(surface, path);
  const bool rejected = rule.level != AccessLevel::kUnlisted && HandlingOf(rule, phase) == Handling::kReject;
  return rejected ? RejectionIn(phase) : absl::OkStatus();
}

}  // namespace cairn::kv::api
