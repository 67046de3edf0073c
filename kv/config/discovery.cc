#include "kv/config/discovery.h"

#include <fmt/format.h>
#include <fmt/ranges.h>

#include <algorithm>

#include "kv/config/srv_records.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

bool IsAdvertised(const Settings& settings, Url url, bool tls) {
  url.tls = tls;
  return std::ranges::any_of(settings.advertise_peer_urls,
                             [&](const std::string& own) { return IsSameEndpoint(*ParseUrl(own), url); });
}

}  // namespace

absl::StatusOr<std::vector<ClusterEntry>> DiscoverMembers(const FlagValues& flags, Settings& settings) {
  const std::string domain = flags.Text("discovery-srv", "");
  CAIRN_ASSIGN_OR_RETURN(const std::vector<Url> urls,
                         LookUpSrvUrls("etcd-server", flags.Text("discovery-srv-name", ""), domain));
  ClusterEntry own{.name = settings.name, .urls = {}};
  std::vector<ClusterEntry> members;
  for (const Url& url : urls) {
    // etcd skips the same records, and the cluster's ID depends on the list.
    if (IsAdvertised(settings, url, url.tls)) {
      own.urls.push_back(url.text);
    } else if (IsAdvertised(settings, url, !url.tls)) {
      settings.warnings.push_back(fmt::format(
          "--discovery-srv: skipping {}, since this member advertises the other scheme", url.text));
    } else if (!HasAddress(url.host)) {
      settings.warnings.push_back(fmt::format(
          "--discovery-srv: skipping {}, which has no address; a member that finds one forms another cluster",
          url.text));
    } else {
      members.push_back({.name = url.text, .urls = {url.text}});
    }
  }
  if (own.urls.empty()) {
    return absl::InvalidArgumentError(
        fmt::format("--discovery-srv gives {}, and none is this member's {} (--initial-advertise-peer-urls)",
                    fmt::join(TextsOf(urls), ","), fmt::join(settings.advertise_peer_urls, ",")));
  }
  // With public CAs, a forged record could name any host that has a valid certificate.
  if (settings.peer_tls && settings.peer_tls->ca_file.empty()) settings.peer_tls->server_name = domain;
  std::ranges::sort(own.urls);
  members.push_back(std::move(own));
  std::ranges::sort(members, {}, &ClusterEntry::name);
  return members;
}

}  // namespace cairn::kv
