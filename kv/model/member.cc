#include "kv/model/member.h"

#include <algorithm>
#include <cstring>

namespace cairn::kv {

bool SharePeerUrl(const MemberInfo& a, const MemberInfo& b) {
  return std::ranges::find_first_of(a.peer_urls, b.peer_urls) != a.peer_urls.end();
}

const MemberInfo* Members::Find(raft::NodeId id) const {
  const auto found = std::ranges::find(members, id, &MemberInfo::id);
  return found == members.end() ? nullptr : &*found;
}

bool Members::HasPeerUrl(std::string_view url, raft::NodeId except) const {
  return std::ranges::any_of(members, [&](const MemberInfo& member) {
    return member.id != except && std::ranges::contains(member.peer_urls, url);
  });
}

bool Members::IsOnlyVoter(raft::NodeId id) const {
  return !config.joint() && config.voters.size() == 1 && config.voters.front() == id;
}

bool Members::WasRemoved(raft::NodeId id) const { return std::ranges::binary_search(removed, id); }

bool NamePrecedes(const std::string& a, const std::string& b) { return strverscmp(a.c_str(), b.c_str()) < 0; }

}  // namespace cairn::kv
