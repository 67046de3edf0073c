#include "kv/config/follow_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/status.h"

namespace cairn::kv {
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
    if (entry.find('@') != std::string::npos && !entry.starts_with("unix"))
      return absl::InvalidArgumentError("a URL must not have a login; use --follow-etcd-user");
    if (entry.find("://") == std::string::npos) urls += tls ? "https://" : "http://";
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

}  // namespace cairn::kv
