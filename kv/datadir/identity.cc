#include "kv/datadir/identity.h"

#include <openssl/sha.h>

#include <algorithm>
#include <array>
#include <utility>

#include "raft/base/byte_order.h"

namespace cairn::kv {
namespace {

// The first eight bytes of the SHA-1, big-endian. Used as an identifier, not for security.
std::uint64_t ShortHash(std::string_view bytes) {
  std::array<unsigned char, SHA_DIGEST_LENGTH> digest;
  SHA1(reinterpret_cast<const unsigned char*>(bytes.data()), bytes.size(), digest.data());
  return FromBigEndian({reinterpret_cast<const char*>(digest.data()), 8});
}

}  // namespace

raft::NodeId MemberIdOf(const std::vector<std::string>& sorted_peer_urls, std::string_view cluster_token) {
  std::string bytes;
  for (const std::string& url : sorted_peer_urls) bytes += url;
  bytes += cluster_token;
  return raft::NodeId{ShortHash(bytes)};
}

raft::ClusterId ClusterIdOf(std::vector<raft::NodeId> members) {
  std::sort(members.begin(), members.end());
  std::string bytes;
  for (const raft::NodeId member : members) bytes += BigEndian64(member.value());
  return raft::ClusterId{ShortHash(bytes)};
}

Bootstrap MakeBootstrap(const Settings& settings) {
  Bootstrap bootstrap;
  bootstrap.self = MemberIdOf(settings.advertise_peer_urls, settings.cluster_token);
  for (const ClusterEntry& entry : settings.initial_cluster) {
    MemberInfo member;
    member.id = MemberIdOf(entry.urls, settings.cluster_token);
    member.peer_urls = entry.urls;  // Each member publishes its own name once it has started.
    bootstrap.members.config.voters.push_back(member.id);
    bootstrap.members.members.push_back(std::move(member));
  }
  std::sort(bootstrap.members.config.voters.begin(), bootstrap.members.config.voters.end());
  std::sort(bootstrap.members.members.begin(), bootstrap.members.members.end(),
            [](const MemberInfo& a, const MemberInfo& b) { return a.id < b.id; });
  bootstrap.cluster = ClusterIdOf(bootstrap.members.config.voters);
  return bootstrap;
}

}  // namespace cairn::kv
