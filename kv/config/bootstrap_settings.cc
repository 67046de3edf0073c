#include "kv/config/bootstrap_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <initializer_list>
#include <utility>

#include "kv/config/srv_records.h"
#include "kv/config/urls.h"
#include "kv/model/member.h"
#include "kv/model/stamp.h"
#include "raft/base/join_text.h"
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
                    JoinText(TextsOf(urls), ","), JoinText(settings.advertise_peer_urls, ",")));
  }
  // With public CAs, a forged record could name any host that has a valid certificate.
  if (settings.peer_tls && settings.peer_tls->ca_file.empty()) settings.peer_tls->server_name = domain;
  std::ranges::sort(own.urls);
  members.push_back(std::move(own));
  std::ranges::sort(members, {}, &ClusterEntry::name);
  return members;
}

namespace {

absl::Status CheckFollowCombination(const FlagValues& flags) {
  for (const auto& [flag, needed] : {std::pair{"follow-etcd-cacert", "follow-etcd"},
                                     {"follow-etcd-cert", "follow-etcd"},
                                     {"follow-etcd-user", "follow-etcd"},
                                     {"follow-etcd-cert", "follow-etcd-key"},
                                     {"follow-etcd-key", "follow-etcd-cert"},
                                     {"follow-etcd-user", "follow-etcd-password-file"},
                                     {"follow-etcd-password-file", "follow-etcd-user"}}) {
    if (flags.Has(flag) && !flags.Has(needed))
      return absl::InvalidArgumentError(fmt::format("--{} needs --{}", flag, needed));
  }
  return absl::OkStatus();
}

// As in etcdctl's --endpoints, host:port means TLS if a TLS flag is given.
absl::StatusOr<std::vector<Url>> ParseSourceUrls(const std::string& list, bool tls) {
  std::string urls;
  for (std::string& entry : SplitAtCommas(list)) {
    if (entry.contains('@') && !entry.starts_with("unix"))
      return absl::InvalidArgumentError("a URL must not have a login; use --follow-etcd-user");
    if (!entry.contains("://")) urls += tls ? "https://" : "http://";
    if (entry.ends_with('/')) entry.pop_back();
    urls += entry + ",";
  }
  return ParseUrls(urls);
}

}  // namespace

absl::Status ApplyFollowFlags(const FlagValues& flags, Settings& settings) {
  CAIRN_RETURN_IF_ERROR(CheckFollowCombination(flags));
  if (!flags.Has("follow-etcd")) return absl::OkStatus();
  const bool tls = flags.Has("follow-etcd-cacert") || flags.Has("follow-etcd-cert");
  const auto urls = ParseSourceUrls(flags.Text("follow-etcd", ""), tls);
  if (!urls.ok()) return Annotate(urls.status(), "--follow-etcd");
  for (const Url& url : *urls) {
    if (url.path.empty() && (url.host.empty() || url.port == 0))
      return absl::InvalidArgumentError(fmt::format("--follow-etcd: {} needs a host and a port", url.text));
    if (tls && !url.tls) {
      return absl::InvalidArgumentError(fmt::format(
          "--follow-etcd: {} would not use the TLS files that are given; use https://", url.text));
    }
    // Only a warning: after the cut-over, cairn may take over etcd's address with the flag still set.
    if (std::ranges::count(settings.listen_client_urls, url) != 0)
      settings.warnings.push_back(fmt::format("--follow-etcd names {}, this member's own URL", url.text));
  }
  settings.follow = {.endpoints = TextsOf(*urls),
                     .ca_file = flags.Text("follow-etcd-cacert", ""),
                     .cert_file = flags.Text("follow-etcd-cert", ""),
                     .key_file = flags.Text("follow-etcd-key", ""),
                     .user = flags.Text("follow-etcd-user", ""),
                     .password_file = flags.Text("follow-etcd-password-file", ""),
                     .trusted_member = settings.trusted_etcd_member};
  return absl::OkStatus();
}

namespace {

absl::Status RejectAnyOf(const FlagValues& flags, std::initializer_list<std::string_view> names,
                         std::string_view need) {
  for (const std::string_view name : names) {
    if (flags.Has(name)) return absl::InvalidArgumentError(fmt::format("--{} needs {}", name, need));
  }
  return absl::OkStatus();
}

absl::Status ApplyRestoreFlags(const FlagValues& flags, Settings& settings) {
  RestoreSettings restore{.source = flags.Text("restore-from", ""),
                          .key_file = flags.Text("restore-key-file", ""),
                          .history = flags.Text("restore-history", "")};
  CAIRN_RETURN_IF_ERROR(
      restore.is_archive()
          ? Annotate(ParseObjectUrl(restore.source).status(), "--restore-from")
          : RejectAnyOf(flags, {"restore-to", "restore-history"}, "an archive's URL in --restore-from"));
  if (restore.source.empty())
    return RejectAnyOf(flags, {"restore-bump-revision", "restore-key-file"}, "--restore-from");
  if (settings.follow) return absl::InvalidArgumentError("give either --restore-from or --follow-etcd");
  if (flags.Has("restore-to")) {
    restore.to = flags.Text("restore-to", "");
    CAIRN_RETURN_IF_ERROR(Annotate(ParseMoment(*restore.to).status(), "--restore-to"));
  }
  if (flags.Has("restore-bump-revision")) restore.revision_bump = flags.Number("restore-bump-revision", 0);
  if (restore.revision_bump.value_or(0) < 0)
    return absl::InvalidArgumentError("--restore-bump-revision must not be negative");
  settings.restore = std::move(restore);
  return absl::OkStatus();
}

}  // namespace

absl::Status ApplyFoundingFlags(const FlagValues& flags, Settings& settings) {
  if (!settings.self_managed)
    CAIRN_RETURN_IF_ERROR(RejectAnyOf(flags, {"found-before", "grow-to", "restore-from"}, "--self-managed"));
  if (const std::string text = flags.Text("found-before", ""); !text.empty()) {
    const absl::StatusOr<Moment> moment = ParseMoment(text);
    if (!moment.ok() || !std::holds_alternative<WallTime>(*moment)) {
      return absl::InvalidArgumentError(
          fmt::format("--found-before is '{}', which is not a time such as 2026-03-01T14:05:00Z", text));
    }
    settings.found_before = std::get<WallTime>(*moment);
  }
  const std::int64_t size = flags.Number("grow-to", 0);
  if (size < 0 || size > kMaxDeclaredSize)
    return absl::InvalidArgumentError(
        fmt::format("--grow-to is {}; a cluster has 1 to {} voters", size, kMaxDeclaredSize));
  settings.grow_to = static_cast<std::uint32_t>(size);
  return ApplyRestoreFlags(flags, settings);
}

}  // namespace cairn::kv
