#include "kv/supervisor/reports.h"

#include <fmt/format.h>

#include <algorithm>
#include <map>
#include <set>
#include <string_view>
#include <utility>

#include "raft/base/join_text.h"
#include "raft/transport/wire_convert.h"

namespace cairn::kv::supervisor {
namespace {

using NamesByValue = std::map<std::string, std::set<std::string>>;

void CheckAgreement(std::string_view flag, const NamesByValue& values, cairn::v1::MemberDetails& details) {
  if (values.size() < 2) return;
  std::set<std::string> groups;
  for (const auto& [value, names] : values) groups.insert(JoinText(names, ", "));
  details.add_replacement_problems(
      fmt::format("The members differ in {}: one value on {}.", flag, JoinText(groups, "; another on ")));
}

v1::MemberProbe ProbeOf(const Situation& situation) {
  const bool founds = situation.lineage.log_is_empty() &&
                      situation.lineage.known().committed.index == raft::Index{} &&
                      situation.members().Find(situation.self()) != nullptr;
  v1::MemberProbe probe;
  probe.set_state(founds ? v1::MemberProbe::FOUNDING : v1::MemberProbe::RUNNING);
  probe.set_token(situation.options.token);
  for (const std::string& url : situation.options.peer_urls) probe.add_peer_urls(url);
  probe.set_cluster(situation.facts.raft.cluster.value());
  probe.set_member(situation.self().value());
  raft::ToWire(situation.lineage.Describe(), *probe.mutable_lineage());
  return probe;
}

}  // namespace

v1::PeerReport ReportOf(const Situation& situation, v1::HealthReport health) {
  const Facts& facts = situation.facts;
  const Options& options = situation.options;
  v1::PeerReport report;
  v1::SurveyState& survey = *report.mutable_survey();
  survey.mutable_header()->set_member_id(situation.self().value());
  survey.set_cluster(facts.raft.cluster.value());
  survey.set_incarnation(options.incarnation.value());
  raft::ToWire(situation.lineage.Describe(), *survey.mutable_lineage());
  survey.set_has_leader(facts.raft.leader.has_value());
  if (options.self_managed) *report.mutable_probe() = ProbeOf(situation);
  health.mutable_header()->set_member_id(situation.self().value());
  health.set_cluster(facts.raft.cluster.value());
  health.set_serves(health.serves() && !facts.is_stopping);
  health.set_stable(health.stable() && !facts.is_stopping);
  *report.mutable_health() = std::move(health);
  report.set_run(options.run.value());
  report.set_name(options.name);
  if (!options.peer_urls.empty()) report.set_url(options.peer_urls.front());
  for (const auto& [id, stream] : facts.streams) {
    v1::PeerReport::Stream& added = *report.add_streams();
    added.set_member(id.value());
    added.set_run(stream.run.value());
    added.set_frames_received(stream.frames_received);
  }
  raft::ToWire(situation.last_entry(), *report.mutable_last_entry());
  report.set_acknowledged(facts.acknowledged().value());
  report.set_quarantined(facts.is_corrupt);
  report.set_lacks_follow_flag(facts.lacks_follow_flag);
  report.set_reaches_etcd(facts.reaches_etcd == true);
  report.set_token_checksum(options.token_checksum);
  report.set_secret_fingerprint(facts.secret_fingerprint);
  for (const std::string& mount_point : options.mount_points) report.add_mount_points(mount_point);
  return report;
}

void RespondToProbe(const Situation& situation, const v1::MemberProbe& caller, v1::MemberProbe& response) {
  const Facts& facts = situation.facts;
  const Options& options = situation.options;
  if (const MemberInfo* const leader =
          facts.raft.leader ? facts.members->Find(*facts.raft.leader) : nullptr) {
    // A leader whose recorded URL is outdated or another process's still has to be found.
    const bool adds_own =
        leader->id == situation.self() && !SharePeerUrl(*leader, {.peer_urls = options.peer_urls});
    for (const std::string& url : adds_own ? options.peer_urls : std::vector<std::string>())
      response.add_leader_urls(url);
    for (const std::string& url : leader->peer_urls) response.add_leader_urls(url);
  }
  response.set_caller_known(options.seen_incarnation(raft::NodeId{caller.member()}).has_value());
  response.set_store_bytes(facts.store_bytes);
  response.set_caller_differs(caller.secret_fingerprint() != facts.secret_fingerprint);
  const MemberInfo claimed{.peer_urls = {caller.peer_urls().begin(), caller.peer_urls().end()}};
  for (const MemberInfo& member : facts.members->members) {
    if (!SharePeerUrl(member, claimed)) continue;
    const PeerView::Peer* const peer = situation.view.Find(member.id);
    // A copy that was forced into a cluster of its own is still listed at its original's URL.
    std::string advertised = peer != nullptr ? peer->report.url() : "";
    if (member.id == situation.self() && !options.peer_urls.empty()) advertised = options.peer_urls.front();
    if (!advertised.empty() && std::ranges::count(member.peer_urls, advertised) == 0) continue;
    response.set_lists_caller(true);
    if (!member.name.empty() && member.name != caller.name()) response.set_caller_differs(true);
    if (peer != nullptr && facts.members->config.IsVoter(member.id))
      *response.mutable_caller_mount_points() = peer->report.mount_points();
  }
}

void DescribeReplacementProblems(const Situation& situation, const JoinBackoff& backoff,
                                 cairn::v1::MemberDetails& details) {
  const Options& options = situation.options;
  NamesByValue tokens = {{options.token, {options.name}}};
  NamesByValue secrets = {{fmt::to_string(situation.facts.secret_fingerprint), {options.name}}};
  for (const MemberInfo* peer : situation.Peers()) {
    if (peer->name == options.name && situation.members().config.IsVoter(peer->id) &&
        situation.members().config.IsVoter(situation.self()) && !situation.members().config.joint())
      details.add_replacement_problems(fmt::format("Two voters have the --name {}.", options.name));
    const v1::PeerReport* const report = situation.view.ConnectedReport(peer->id);
    if (report == nullptr || !report->has_probe() || peer->name.empty()) continue;
    tokens[report->probe().token()].insert(peer->name);
    if (report->run() != 0) secrets[fmt::to_string(report->secret_fingerprint())].insert(peer->name);
  }
  CheckAgreement("--initial-cluster-token", tokens, details);
  CheckAgreement("the secret of --join-secret-file", secrets, details);
  if (!situation.facts.secret_error.empty())
    details.add_replacement_problems(
        fmt::format("{} cannot use its {}.", options.name, situation.facts.secret_error));
  for (const std::string& name : backoff.Delayed(situation.now())) {
    details.add_replacement_problems(
        fmt::format("{} has joined too often without staying, so the leader delays its attempts.", name));
  }
}

}  // namespace cairn::kv::supervisor
