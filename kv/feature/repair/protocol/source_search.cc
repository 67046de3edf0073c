#include "kv/feature/repair/protocol/source_search.h"

#include <fmt/format.h>

#include <algorithm>

#include "kv/store/schema/schema.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/core/quorum.h"

namespace cairn::kv::repair {

std::vector<std::string> PeerUrlsWithout(const Members& members, raft::NodeId self) {
  std::vector<std::string> urls;
  for (const MemberInfo& member : members.members) {
    if (member.id != self) urls.insert(urls.end(), member.peer_urls.begin(), member.peer_urls.end());
  }
  return urls;
}

absl::StatusOr<RepairCall> SourceSearch::Step(std::span<const Response> responses) {
  if (responses.empty()) return TryNext();
  return config_ ? OnDigests(responses) : OnFence(responses.front());
}

absl::StatusOr<RepairCall> SourceSearch::TryNext() {
  if (candidates_.empty()) {
    return absl::UnavailableError(
        fmt::format("no healthy majority of the other members ({})", JoinText(rejections_, "; ")));
  }
  config_.reset();
  source_ = {.url = std::move(candidates_.front())};
  candidates_.pop_front();
  RepairCall call{.urls = {source_.url}};
  call.request.set_fence(true);
  return call;
}

absl::StatusOr<RepairCall> SourceSearch::Reject(std::string_view reason) {
  rejections_.push_back(fmt::format("{}: {}", source_.url, reason));
  return TryNext();
}

absl::StatusOr<RepairCall> SourceSearch::OnFence(const Response& response) {
  if (!response.ok()) return Reject(MessageOf(response.status()));
  if (response->removed())
    return absl::NotFoundError(fmt::format("member {:x} was removed from its cluster", self_));
  const absl::StatusOr<Members> members = schema::DecodeMembers(response->members());
  if (!members.ok()) return Reject(MessageOf(members.status()));
  RepairCall call{.urls = PeerUrlsWithout(*members, self_)};
  if (call.urls.empty()) return Reject("it lists no other member");
  call.request.set_digest_at(response->index());
  source_.fence = {.index = raft::Index{response->index()}, .value = response->digest()};
  config_ = members->config;
  return call;
}

absl::StatusOr<RepairCall> SourceSearch::OnDigests(std::span<const Response> responses) {
  const auto confirms = [&](raft::NodeId voter) {
    return std::ranges::any_of(responses, [&](const Response& response) {
      return response.ok() && response->header().member_id() == voter.value() &&
             response->digest() == source_.fence.value;
    });
  };
  const auto confirms_independently = [&](raft::NodeId voter) {
    return confirms(voter) && std::ranges::none_of(responses, [&](const Response& response) {
             return response.ok() && response->header().member_id() == voter.value() &&
                    response->unconfirmed_copy();
           });
  };
  // Copies still count as a source, since their confirmation may need this member's report.
  source_.relies_on_copies = !raft::QuorumAgrees(*config_, confirms_independently);
  if (raft::QuorumAgrees(*config_, confirms)) return RepairCall();
  return Reject(fmt::format("no majority confirms its digest after entry {}", source_.fence.index));
}

}  // namespace cairn::kv::repair
