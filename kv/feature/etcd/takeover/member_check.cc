#include "kv/feature/etcd/takeover/member_check.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/feature/etcd/compare/choice.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/join_text.h"

namespace cairn::kv::etcd::takeover {

absl::Status CheckSourceMembers(Source& source, CheckBefore step, absl::FunctionRef<absl::Status()> check) {
  CAIRN_RETURN_IF_ERROR(source.Header().status());  // Succeeds only if a majority of etcd runs.
  const Progress progress = [&](std::string_view, std::uint64_t, std::uint64_t) { return check(); };
  const compare::EtcdEndpoints access{.urls = source.connection().settings().endpoints,
                                      .tls = source.connection().tls(),
                                      .channel = source.connection().channel_options(),
                                      .call = {.timeout = std::chrono::seconds(10)}};
  CAIRN_ASSIGN_OR_RETURN(compare::EtcdMemberList cluster, compare::FindMembers(access, progress));
  const std::string& trusted = source.connection().settings().trusted_member;
  if (cluster.listed && cluster.members.size() == 1 && trusted.empty()) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(compare::CheckVersionsFollowable(cluster));

  LogInfo("comparing etcd's members");
  CAIRN_ASSIGN_OR_RETURN(const compare::Comparison result, compare::CompareMembers(cluster, progress));
  const absl::Status followable = compare::CheckFollowable(cluster, result, trusted);
  // A load may go ahead if the members differ only in their leases. The takeover keeps copying the leases
  // until the cut-over, so the load does not decide whose survive. The check before the cut-over fails if
  // they still differ.
  const bool can_wait =
      step == CheckBefore::kLoad && trusted.empty() && result.differences == result.lease_differences;
  if (!can_wait) CAIRN_RETURN_IF_ERROR(followable);
  // The header names the member that will send the snapshot. Before a cut-over, that member and a majority of
  // etcd must have been compared, unless --trust-etcd-member is set.
  CAIRN_ASSIGN_OR_RETURN(const pb::ResponseHeader header, source.Header());
  const auto serving = std::ranges::find(cluster.members, header.member_id(), &compare::EtcdMemberInfo::id);
  if (serving != cluster.members.end() && serving->found()) CAIRN_RETURN_IF_ERROR(serving->failure);
  const bool unchecked =
      result.compared() < cluster.majority() || serving == cluster.members.end() || !serving->found();
  if (unchecked && step != CheckBefore::kLoad && trusted.empty()) {
    return absl::UnavailableError(fmt::format(
        "the followed member cannot be compared with a majority of etcd ({}): give each member's own URL to "
        "--follow-etcd, or one URL and --trust-etcd-member",
        JoinText(compare::DescribeLeftOut(cluster), "; ")));
  }

  for (const std::string& cause : compare::DescribeLeftOut(cluster))
    LogWarning("the comparison of etcd's members may be incomplete", {{"cause", cause}});
  if (!followable.ok()) {
    LogWarning("a cut-over would fail", {{"cause", std::string(MessageOf(followable))}});
  } else if (result.differ()) {
    LogWarning("etcd's members differ; taking the data of --trust-etcd-member",
               {{"member", trusted}, {"differences", result.Describe()}});
  } else {
    LogInfo("found no difference among etcd's members",
            {{"compared", compare::NamesOf(result.groups.front())}});
  }
  return absl::OkStatus();
}

// A rejection is returned again without a new comparison, so that comparing keeps etcd busy for at most a
// fifth of the time. After a comparison that took 10 s, the next one waits for 40 s.
absl::Status RetriedMemberCheck::Run(Source& source, absl::FunctionRef<absl::Status()> check) {
  const auto began = std::chrono::steady_clock::now();
  if (began < next_) return last_;
  last_ = CheckSourceMembers(source, CheckBefore::kLoad, check);
  if (absl::IsFailedPrecondition(last_) && check().ok())
    next_ = began + 5 * (std::chrono::steady_clock::now() - began);
  return last_;
}

}  // namespace cairn::kv::etcd::takeover
