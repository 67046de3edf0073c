#include "cmd/cairnctl/commands/member/new_member.h"

#include <absl/strings/str_replace.h>
#include <fmt/format.h>

#include <algorithm>
#include <functional>

#include "cmd/cairnctl/output/go_text.h"
#include "kv/config/settings_text.h"
#include "kv/model/text.h"

namespace cairn::ctl {
namespace {

// Returns "n1=http://n1.example:2380,n2=…". `name_of` names the other members.
std::string InitialCluster(const AddedMember& member, const MemberViews& members,
                           const std::function<std::string(const pb::Member&)>& name_of) {
  std::string list;
  for (const pb::Member& each : members) {
    for (const std::string& url : each.peerurls()) {
      if (!list.empty()) list += ',';
      list += (each.id() == member.id ? member.name : name_of(each)) + "=" + url;
    }
  }
  return list;
}

// The scheme is that of the old client URL, since a cluster may have TLS on only one of its ports.
std::string ClientUrlAt(std::string_view peer_url, std::string_view old_client_url) {
  const std::string_view without_port = peer_url.substr(0, peer_url.rfind(':'));
  if (old_client_url.empty()) return fmt::format("{}:2379", without_port);
  return fmt::format("{}:{}:{}", old_client_url.substr(0, old_client_url.find(':')),
                     without_port.substr(without_port.find(':') + 1),
                     old_client_url.substr(old_client_url.rfind(':') + 1));
}

// Uses etcdctl's double quotes where they are safe. systemd's EnvironmentFile reads single quotes too.
std::string ShellValue(const std::string& text) {
  if (text.find_first_of("$`!") != std::string::npos || Printable(text) != text) return kv::ShellWord(text);
  return '"' + absl::StrReplaceAll(text, {{"\\", "\\\\"}, {"\"", "\\\""}}) + '"';
}

}  // namespace

std::string SettingsOf(const AddedMember& member, const MemberViews& members) {
  return fmt::format(
      "\nETCD_NAME={}\nETCD_INITIAL_CLUSTER={}\nETCD_INITIAL_ADVERTISE_PEER_URLS={}\n"
      "ETCD_INITIAL_CLUSTER_STATE=\"existing\"\n",
      ShellValue(member.name),
      ShellValue(InitialCluster(member, members, [](const pb::Member& other) { return other.name(); })),
      ShellValue(member.peer_urls));
}

std::string StartCommandOf(const AddedMember& member, const MemberViews& members,
                           std::string_view old_client_url) {
  // Names in --initial-cluster must be unique, but a replacement often reuses one and an unstarted member has
  // none. Such members are listed by ID.
  const auto name_of = [&](const pb::Member& other) {
    const auto same = [&](const pb::Member& each) { return each.name() == other.name(); };
    const bool unique = std::count_if(members.begin(), members.end(), same) == 1;
    return unique && IsPlainName(other.name()) && other.name() != member.name
               ? other.name()
               : fmt::format("{:x}", other.id());
  };
  const std::string url = kv::ShellWord(member.peer_urls);
  const std::string client_url = kv::ShellWord(ClientUrlAt(member.peer_urls, old_client_url));
  return fmt::format(
      "cairnd --name {} --listen-peer-urls {} --initial-advertise-peer-urls {} --listen-client-urls {} "
      "--advertise-client-urls {} --initial-cluster {} --initial-cluster-state existing",
      member.name, url, url, client_url, client_url, kv::ShellWord(InitialCluster(member, members, name_of)));
}

bool IsPlainName(std::string_view name) {
  return !name.empty() && name.front() != '-' && kv::IsAlphanumericOr(name, ".-_");
}

}  // namespace cairn::ctl
