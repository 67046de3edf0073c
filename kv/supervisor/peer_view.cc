#include "kv/supervisor/peer_view.h"

#include <algorithm>
#include <utility>

#include "raft/base/assert.h"

namespace cairn::kv::supervisor {
namespace {

bool IsOfMember(const v1::MemberProbe& probe) {
  return probe.state() == v1::MemberProbe::RUNNING || probe.state() == v1::MemberProbe::FOUNDING;
}

}  // namespace

raft::NodeId SenderOf(const v1::PeerReport& report) {
  if (report.has_survey()) return raft::NodeId{report.survey().header().member_id()};
  return raft::NodeId{IsOfMember(report.probe()) ? report.probe().member()
                                                 : report.health().header().member_id()};
}

raft::ClusterId ClusterOf(const v1::PeerReport& report) {
  if (report.has_survey()) return raft::ClusterId{report.survey().cluster()};
  return raft::ClusterId{IsOfMember(report.probe()) ? report.probe().cluster() : report.health().cluster()};
}

void PeerView::Update(const ClusterView& cluster, Streams streams, Time now) {
  CAIRN_ASSERT(now >= now_, "the clock went back by {} ns", (now_ - now).count());
  now_ = now;
  cluster_ = cluster.raft.cluster;
  streams_ = std::move(streams);
  std::erase_if(peers_, [&](const auto& each) { return cluster.members.Find(each.first) == nullptr; });
  std::erase_if(peers_, [&](const auto& each) {
    const auto stream = streams_.find(each.first);
    return stream != streams_.end() && each.second.report.run() != stream->second.run.value();
  });
}

std::vector<std::string> PeerView::BeginCalls(const std::map<std::string, Time>& wanted,
                                              const Members& members) {
  std::erase_if(addresses_, [&](const auto& each) {
    return !each.second.is_in_flight && !wanted.contains(each.first) && !members.HasPeerUrl(each.first, {});
  });
  std::vector<std::string> due;
  for (const auto& [url, since] : wanted) {
    Address& address = addresses_[url];
    if (address.is_in_flight || address.began >= since) continue;
    address.began = now_;
    address.is_in_flight = true;
    due.push_back(url);
  }
  return due;
}

void PeerView::OnCallEnded(const std::string& url, absl::StatusOr<v1::PeerReport> result) {
  Address& address = addresses_[url];
  CAIRN_ASSERT(address.is_in_flight, "no call to {} began", url);
  address = {.began = address.began, .ended = now_, .result = std::move(result)};
}

bool PeerView::AddReport(const v1::PeerReport& report) {
  CAIRN_ASSERT(!IsSecondProcess(report), "member {:x}", SenderOf(report));
  const raft::NodeId id = SenderOf(report);
  if (!report.has_health() || ClusterOf(report) != cluster_) return false;
  Peer& peer = peers_[id];
  peer.report = report;
  peer.time = now_;
  return true;
}

bool PeerView::IsSecondProcess(const v1::PeerReport& report) const {
  const auto stream = streams_.find(SenderOf(report));
  return stream != streams_.end() && stream->second.run.value() != report.run();
}

bool PeerView::HasResultAt(const std::string& url, Time since) const {
  const auto found = addresses_.find(url);
  return found != addresses_.end() && found->second.ended >= since;
}

bool PeerView::HasResults(const MemberInfo& member, Time since) const {
  return std::ranges::all_of(member.peer_urls,
                             [&](const std::string& url) { return HasResultAt(url, since); });
}

bool PeerView::Hangs(const MemberInfo& member) const {
  return std::ranges::all_of(member.peer_urls, [&](const std::string& url) {
    return addresses_.contains(url) && absl::IsDeadlineExceeded(addresses_.at(url).result.status());
  });
}

const v1::PeerReport* PeerView::ResponseAt(const std::string& url, Time since) const {
  return HasResultAt(url, since) && addresses_.at(url).result.ok() ? &*addresses_.at(url).result : nullptr;
}

const v1::PeerReport* PeerView::ResponseOf(const MemberInfo& member, Time since) const {
  for (const std::string& url : member.peer_urls) {
    const v1::PeerReport* const report = ResponseAt(url, since);
    if (report == nullptr || SenderOf(*report) != member.id || ClusterOf(*report) != cluster_) continue;
    if (!member.incarnation || member.incarnation->value() == report->survey().incarnation()) return report;
  }
  return nullptr;
}

const PeerView::Peer* PeerView::Find(raft::NodeId id) const {
  const auto found = peers_.find(id);
  return found == peers_.end() ? nullptr : &found->second;
}

const v1::PeerReport* PeerView::ConnectedReport(raft::NodeId id) const {
  const Peer* const peer = Find(id);
  return peer != nullptr && streams_.contains(id) ? &peer->report : nullptr;
}

}  // namespace cairn::kv::supervisor
