#include "kv/config/make_settings.h"

#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <filesystem>
#include <optional>
#include <string_view>
#include <utility>

#include "kv/config/bootstrap_settings.h"
#include "kv/config/flag_syntax.h"
#include "kv/config/flags.h"
#include "kv/config/ignored_settings.h"
#include "kv/config/security_settings.h"
#include "kv/config/settings.h"
#include "kv/config/stray_text.h"
#include "kv/config/telemetry_settings.h"
#include "kv/config/urls.h"
#include "raft/base/checksum.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "raft/utf8/utf8.h"

namespace cairn::kv {
namespace {

// Keepalive and the stream limit of clients' connections. Values out of range are adjusted, never rejected.
void ApplyConnectionFlags(const FlagValues& flags, Settings& settings) {
  using std::chrono::milliseconds;
  const auto duration = [&flags](std::string_view flag, milliseconds fallback) {
    // The cap keeps deadlines in nanoseconds from overflowing.
    return std::min<milliseconds>(milliseconds(flags.Milliseconds(flag, fallback.count())),
                                  std::chrono::days(365));
  };
  // Never stricter than the default, which cairn's own client relies on.
  if (const milliseconds least = duration("grpc-keepalive-min-time", settings.keepalive_min_time);
      least.count() > 0)
    settings.keepalive_min_time = std::min(least, settings.keepalive_min_time);
  // In etcd, 0 turns nothing off: it leaves grpc-go's defaults in force.
  const milliseconds interval = duration("grpc-keepalive-interval", settings.keepalive_interval);
  const milliseconds timeout = duration("grpc-keepalive-timeout", settings.keepalive_timeout);
  if (interval.count() > 0 && timeout.count() > 0) {
    settings.keepalive_interval = std::max<milliseconds>(interval, std::chrono::seconds(1));
    settings.keepalive_timeout = timeout;
  }
  const std::int64_t streams = flags.Number("max-concurrent-streams", 0);
  if (streams > 0 && streams < kMaxConcurrentStreams)
    settings.max_concurrent_streams = static_cast<int>(streams);
}

using std::chrono::milliseconds;

// The core counts in ticks of 10 ms.
constexpr std::int64_t kTickMs = 10;
constexpr std::int64_t kLongestElectionMs = 50000;

constexpr std::string_view kAdvertisePeer = "initial-advertise-peer-urls";

template <typename... Arguments>
absl::Status InvalidSetting(fmt::format_string<Arguments...> format, Arguments&&... arguments) {
  return absl::InvalidArgumentError(fmt::format(format, std::forward<Arguments>(arguments)...));
}

absl::StatusOr<std::vector<Url>> UrlsOf(const FlagValues& flags, std::string_view flag,
                                        std::string_view fallback) {
  absl::StatusOr<std::vector<Url>> urls = ParseUrls(flags.Text(flag, fallback));
  if (!urls.ok()) return Annotate(urls.status(), fmt::format("--{}", flag));
  return urls;
}

// Returns the URLs in `flag`, or else the listen URLs.
absl::StatusOr<std::vector<std::string>> AdvertisedUrls(const FlagValues& flags, std::string_view flag,
                                                        std::vector<Url> urls,
                                                        std::vector<std::string>& warnings) {
  if (flags.Has(flag)) {
    CAIRN_ASSIGN_OR_RETURN(urls, UrlsOf(flags, flag, ""));
  }
  for (Url& url : urls) {
    if (!url.IsWildcard() && (url.port != 0 || !url.path.empty())) continue;
    if (!flags.Has(flag)) url.text = fmt::format("{}://localhost:{}", url.tls ? "https" : "http", url.port);
    warnings.push_back(fmt::format("advertising {}, which other hosts cannot reach; name this host in --{}",
                                   url.text, flag));
  }
  return TextsOf(urls);
}

absl::Status ApplyAddressFlags(const FlagValues& flags, Settings& settings) {
  CAIRN_ASSIGN_OR_RETURN(settings.listen_client_urls,
                         UrlsOf(flags, "listen-client-urls", "http://127.0.0.1:2379"));
  CAIRN_ASSIGN_OR_RETURN(settings.listen_peer_urls,
                         UrlsOf(flags, "listen-peer-urls", "http://127.0.0.1:2380"));
  CAIRN_ASSIGN_OR_RETURN(
      settings.advertise_client_urls,
      AdvertisedUrls(flags, "advertise-client-urls", settings.listen_client_urls, settings.warnings));
  return absl::OkStatus();
}

absl::Status ApplyHttpFlags(const FlagValues& flags, Settings& settings) {
  // Empty means the default, as in etcd.
  if (!flags.Text("listen-metrics-urls", "").empty()) {
    CAIRN_ASSIGN_OR_RETURN(settings.listen_metrics_urls, UrlsOf(flags, "listen-metrics-urls", ""));
  }
  if (!flags.Text("listen-client-http-urls", "").empty()) {
    CAIRN_ASSIGN_OR_RETURN(settings.listen_client_http_urls, UrlsOf(flags, "listen-client-http-urls", ""));
  }
  settings.http_hosts = SplitAtCommas(flags.Text("host-whitelist", "*"));
  settings.http_origins = SplitAtCommas(flags.Text("cors", ""));
  settings.quota_metrics = flags.Switch("quota-metrics");
  settings.gateway = flags.Switch("enable-grpc-gateway", true);
  return absl::OkStatus();
}

// REQUIRES: all are valid URLs.
bool AreSameEndpoints(const std::vector<std::string>& a, const std::vector<std::string>& b) {
  return std::ranges::is_permutation(a, b, [](const std::string& one, const std::string& other) {
    return IsSameEndpoint(*ParseUrl(one), *ParseUrl(other));
  });
}

// On a restart the stored membership applies. The URLs are still needed for a self-signed certificate.
void ApplyRestartFlags(const FlagValues& flags, Settings& settings) {
  settings.advertise_peer_urls =
      TextsOf(UrlsOf(flags, kAdvertisePeer, "").value_or(settings.listen_peer_urls));
  std::ranges::sort(settings.advertise_peer_urls);
  settings.force_new_cluster = settings.has_force_flag;
  settings.previous_etcd_version = flags.Text("previous-etcd-version", "");
  settings.serves_v2 = flags.Switch("enable-v2");
}

absl::Status ApplyInitialMembers(const FlagValues& flags, bool has_data, Settings& settings) {
  // etcd adapts its default to the other flags, even if that default is given explicitly.
  constexpr std::string_view kEtcdDefault = "default=http://localhost:2380";
  const bool listed = flags.Text("initial-cluster", kEtcdDefault) != kEtcdDefault;
  if (listed && flags.Has("discovery-srv"))
    return InvalidSetting("give either --initial-cluster or --discovery-srv");
  if (!listed && !flags.Has("discovery-srv")) {
    settings.initial_cluster = {{.name = settings.name, .urls = settings.advertise_peer_urls}};
    return absl::OkStatus();
  }
  CAIRN_ASSIGN_OR_RETURN(
      settings.initial_cluster,
      listed ? ParseInitialCluster(flags.Text("initial-cluster", "")) : DiscoverMembers(flags, settings));
  if (!settings.joins && !settings.initial_cluster.empty() && settings.initial_cluster.front().name.empty()) {
    return InvalidSetting("--initial-cluster gives {} no name; each of the first members has one",
                          JoinText(settings.initial_cluster.front().urls, ","));
  }
  const auto own = std::find_if(settings.initial_cluster.begin(), settings.initial_cluster.end(),
                                [&](const ClusterEntry& entry) { return entry.name == settings.name; });
  if (own == settings.initial_cluster.end() && settings.self_managed) {
    settings.joins = true;
    return absl::OkStatus();
  }
  if (own == settings.initial_cluster.end()) {
    return InvalidSetting("--initial-cluster has no entry for this member, '{}' (--name)", settings.name);
  }
  const bool etcd_default =
      !flags.Has(kAdvertisePeer) && own->urls == std::vector<std::string>{"http://localhost:2380"};
  if (!etcd_default && own->urls != settings.advertise_peer_urls &&
      !AreSameEndpoints(own->urls, settings.advertise_peer_urls)) {
    absl::Status stale =
        InvalidSetting("--{} gives {} for '{}', and --initial-advertise-peer-urls {}; make them equal",
                       listed ? "initial-cluster" : "discovery-srv", JoinText(own->urls, ","), settings.name,
                       JoinText(settings.advertise_peer_urls, ","));
    if (!has_data) return stale;
    // A self-managed member that has moved is no founder of this list, and needs only its peers' entries.
    settings.warnings.push_back(
        fmt::format("{}, or this member cannot start without its data", MessageOf(stale)));
    settings.joins = true;
    own->urls = settings.advertise_peer_urls;
  }
  settings.advertise_peer_urls = own->urls;  // Peers derive this member's ID from this spelling.
  return absl::OkStatus();
}

absl::Status ApplyBootstrapFlags(const FlagValues& flags, bool has_data, Settings& settings) {
  for (const FlagSpec& flag : FlagTable()) {
    if (flag.kind == FlagKind::kRejected && flags.Has(flag.name))
      return InvalidSetting("--{} is rejected: {}", flag.name, flag.help);
  }
  if (const std::string proxy = flags.Text("proxy", "off"); proxy != "off" && !has_data)
    return InvalidSetting("--proxy is '{}', but cairn is no v2 proxy; give its clients the members' URLs",
                          proxy);
  CAIRN_ASSIGN_OR_RETURN(settings.advertise_peer_urls,
                         AdvertisedUrls(flags, kAdvertisePeer, settings.listen_peer_urls, settings.warnings));
  std::ranges::sort(settings.advertise_peer_urls);
  settings.cluster_token = flags.Text("initial-cluster-token", "etcd-cluster");
  const std::string state = flags.Text("initial-cluster-state", "new");
  if (state != "new" && state != "existing") {
    return InvalidSetting("--initial-cluster-state is '{}'; it is either new or existing", state);
  }
  settings.joins = state == "existing";
  return ApplyInitialMembers(flags, has_data, settings);
}

absl::Status ApplyMembershipFlags(const FlagValues& flags, bool has_data, Settings& settings) {
  settings.leader_priority = flags.Number("leader-priority", 0);
  if (settings.leader_priority < 0)
    return InvalidSetting("--leader-priority is {}; it must be 0 or more", settings.leader_priority);
  settings.strict_reconfig_check = flags.Switch("strict-reconfig-check", true);
  settings.has_force_flag = flags.Switch("force-new-cluster");
  if (flags.Has("force-new-cluster-bump-amount")) {
    const std::int64_t bump = flags.Number("force-new-cluster-bump-amount", 0);
    if (bump < 0) return InvalidSetting("--force-new-cluster-bump-amount is {}; it must be 0 or more", bump);
    settings.force_revision_bump = bump;
  }
  settings.self_managed = flags.Switch("self-managed");
  settings.join_secret_file = flags.Text("join-secret-file", "");
  if (!settings.self_managed && !settings.join_secret_file.empty())
    return InvalidSetting("--join-secret-file needs --self-managed");
  // Records that omit the stopped members would let the others found a second cluster.
  if (settings.self_managed && flags.Has("discovery-srv"))
    return InvalidSetting("--self-managed needs --initial-cluster instead of --discovery-srv");
  if (settings.self_managed && !IsUtf8(settings.name))
    return InvalidSetting("--self-managed needs a --name in UTF-8");
  if (const std::string token = flags.Text("initial-cluster-token", "");
      !token.empty() && token != "etcd-cluster")
    settings.token_checksum = Checksum(token);
  if (has_data) ApplyRestartFlags(flags, settings);
  // A self-managed member may have to join again.
  return has_data && !settings.self_managed ? absl::OkStatus()
                                            : ApplyBootstrapFlags(flags, has_data, settings);
}

absl::Status ApplyTimingFlags(const FlagValues& flags, Settings& settings) {
  const std::int64_t heartbeat = flags.Number("heartbeat-interval", settings.heartbeat_interval.count());
  if (heartbeat < 1 || heartbeat > kLongestElectionMs / 5) {
    return InvalidSetting("--heartbeat-interval is {} ms; it must be between 1 and {}", heartbeat,
                          kLongestElectionMs / 5);
  }
  // If the heartbeat is too slow for cairn's default timeout, fall back to at least etcd's default.
  const std::int64_t usual = settings.election_timeout.count();
  const std::int64_t election = flags.Number(
      "election-timeout", 5 * heartbeat <= usual ? usual : std::max<std::int64_t>(1000, 5 * heartbeat));
  if (election > kLongestElectionMs)
    return InvalidSetting("--election-timeout is {} ms; it may be up to {}", election, kLongestElectionMs);
  if (election < 5 * heartbeat) {
    return InvalidSetting(
        "--election-timeout ({} ms) must be at least five times --heartbeat-interval ({} ms)", election,
        heartbeat);
  }
  settings.heartbeat_interval = milliseconds(std::max(heartbeat / kTickMs * kTickMs, kTickMs));
  settings.election_timeout =
      milliseconds(std::max((election + kTickMs - 1) / kTickMs, std::int64_t{5}) * kTickMs);
  return absl::OkStatus();
}

absl::Status ApplyLimitFlags(const FlagValues& flags, Settings& settings) {
  const std::int64_t snapshot_count = flags.Number("snapshot-count", 10000);
  if (snapshot_count < 0)
    return InvalidSetting("--snapshot-count is {}; it must be 0 or more", snapshot_count);
  if (snapshot_count > 0) settings.snapshot_count = static_cast<std::uint64_t>(snapshot_count);
  const std::int64_t catchup = flags.Number("snapshot-catchup-entries", 5000);
  if (catchup < 0) return InvalidSetting("--snapshot-catchup-entries is {}; it must be 0 or more", catchup);
  settings.snapshot_catchup_entries = static_cast<std::uint64_t>(catchup);

  const std::int64_t request = flags.Number("max-request-bytes", 1536 << 10);
  if (request < 0) return InvalidSetting("--max-request-bytes is {}; it must be 0 or more", request);
  if (request > 0)
    settings.max_request_bytes = static_cast<std::size_t>(std::min(request, kLargestRequestBytes));
  if (request < 1024 || request > (10 << 20)) {
    settings.warnings.push_back(fmt::format(
        "--max-request-bytes {} is outside the recommended 1 KiB to 10 MiB; the limit is {} bytes", request,
        settings.max_request_bytes));
  }

  const std::int64_t operations = flags.Number("max-txn-ops", 128);
  if (operations < 0) return InvalidSetting("--max-txn-ops is {}; it must be 0 or more", operations);
  if (operations == 0)
    settings.warnings.emplace_back("--max-txn-ops 0 rejects every transaction that is not empty");
  settings.max_txn_ops = operations;

  if (flags.Has("max-learners")) {
    const std::int64_t learners = flags.Number("max-learners", 0);
    if (learners < 0) return InvalidSetting("--max-learners is {}; it must not be below 0", learners);
    settings.max_learners = static_cast<std::size_t>(learners);
  }

  // In etcd, 0 means 2 GiB and a negative value no quota. Here both mean no quota.
  settings.quota_bytes = std::max<std::int64_t>(flags.Number("quota-backend-bytes", 0), 0);

  const std::int64_t interval =
      flags.Milliseconds("watch-progress-notify-interval", settings.watch_progress_interval.count());
  if (interval > 0) settings.watch_progress_interval = milliseconds(std::max<std::int64_t>(interval, 100));
  return absl::OkStatus();
}

absl::Status ApplyDiskFlags(const FlagValues& flags, Settings& settings) {
  const auto take = [&flags](std::string_view flag, std::optional<std::uint64_t>& threshold) -> absl::Status {
    if (!flags.Has(flag)) return absl::OkStatus();
    const std::int64_t bytes = flags.Number(flag, 0);
    if (bytes < 0) return InvalidSetting("--{} is {}; it must not be below 0", flag, bytes);
    threshold = static_cast<std::uint64_t>(bytes);
    return absl::OkStatus();
  };
  CAIRN_RETURN_IF_ERROR(take("disk-low-bytes", settings.disk_low_bytes));
  return take("disk-reserve-bytes", settings.disk_reserve_bytes);
}

absl::Status ApplyMemoryLimit(const FlagValues& flags, Settings& settings) {
  if (!flags.Has("memory-limit")) return absl::OkStatus();
  const std::string text = flags.Text("memory-limit", "");
  const std::optional<std::uint64_t> bytes = ParseByteSize(text);
  if (!bytes)
    return InvalidSetting("--memory-limit is '{}', which is not a size such as 512MiB or 2GiB", text);
  if (*bytes != 0 && *bytes < kSmallestMemoryLimit) {
    return InvalidSetting(
        "--memory-limit is {} bytes; it must be at least {}MiB ({} bytes), or 0 for no limit", *bytes,
        kSmallestMemoryLimit >> 20, kSmallestMemoryLimit);
  }
  settings.memory_limit = bytes;
  return absl::OkStatus();
}

absl::Status ApplyCores(const FlagValues& flags, Settings& settings) {
  const std::int64_t cores = flags.Number("cores", 0);
  if (cores < 0 || cores > kMaxCores)
    return InvalidSetting("--cores is {}; it must be from 1 to {}, or 0 to detect them", cores, kMaxCores);
  if (cores > 0) settings.cores = static_cast<int>(cores);
  return absl::OkStatus();
}

// Does not resolve links: a hung mount must not block the start.
bool IsInDirectory(const std::string& path, const std::string& directory) {
  const auto normal = [](const std::string& each) {
    std::error_code error;
    return ((std::filesystem::current_path(error) / each).lexically_normal() / "").string();
  };
  return normal(path).starts_with(normal(directory));
}

absl::Status CheckOutsideOfData(std::string_view flag, const std::string& path, const Settings& settings) {
  for (const std::string& own : {settings.data_directory, settings.log_directory}) {
    if (IsInDirectory(path, own))
      return InvalidSetting("--{} must be outside of {}, which has to be emptied for a restore", flag, own);
  }
  return absl::OkStatus();
}

absl::Status ApplyAtLeastOneSecond(const FlagValues& flags, std::string_view flag, milliseconds& value) {
  value = milliseconds(flags.Milliseconds(flag, value.count()));
  if (value >= std::chrono::seconds(1)) return absl::OkStatus();
  return InvalidSetting("--{} is {}; it must be at least 1s", flag, flags.Text(flag, ""));
}

absl::Status ApplyArchiveFlags(const FlagValues& flags, Settings& settings) {
  settings.archive_key_file = flags.Text("archive-key-file", "");
  if (!settings.archive_key_file.empty()) {
    if (!flags.Has("archive") && !flags.Has("backup-dir"))
      return InvalidSetting("--archive-key-file needs --archive or --backup-dir");
    CAIRN_RETURN_IF_ERROR(CheckOutsideOfData("archive-key-file", settings.archive_key_file, settings));
  }
  if (!flags.Has("archive"))
    return flags.Has("archive-retention") ? InvalidSetting("--archive-retention needs --archive")
                                          : absl::OkStatus();
  ArchiveSettings archive{.url = flags.Text("archive", "")};
  const absl::StatusOr<ObjectUrl> url = ParseObjectUrl(archive.url);
  if (!url.ok()) return Annotate(url.status(), "--archive");
  if (url->bucket.empty()) CAIRN_RETURN_IF_ERROR(CheckOutsideOfData("archive", url->path, settings));
  CAIRN_RETURN_IF_ERROR(ApplyAtLeastOneSecond(flags, "archive-retention", archive.retention));
  CAIRN_RETURN_IF_ERROR(ApplyAtLeastOneSecond(flags, "backup-interval", archive.base_interval));
  settings.archive = std::move(archive);
  return absl::OkStatus();
}

absl::Status ApplyBackupFlags(const FlagValues& flags, Settings& settings) {
  if (!flags.Has("backup-dir")) {
    if (flags.Has("backup-interval") && !flags.Has("archive"))
      return InvalidSetting("--backup-interval needs --backup-dir or --archive");
    if (flags.Has("backup-retention")) return InvalidSetting("--backup-retention needs --backup-dir");
    return absl::OkStatus();
  }
  BackupSettings backup{.directory = flags.Text("backup-dir", "")};
  if (backup.directory.contains("://"))
    return InvalidSetting("--backup-dir must be a directory, not a URL; --archive takes one");
  CAIRN_RETURN_IF_ERROR(CheckOutsideOfData("backup-dir", backup.directory, settings));
  CAIRN_RETURN_IF_ERROR(ApplyAtLeastOneSecond(flags, "backup-interval", backup.interval));
  const std::int64_t retention =
      flags.Number("backup-retention", static_cast<std::int64_t>(backup.retention));
  if (retention < 1) return InvalidSetting("--backup-retention is {}; it must be at least 1", retention);
  backup.retention = static_cast<std::size_t>(retention);
  settings.backup = std::move(backup);
  return absl::OkStatus();
}

bool CameFromEtcd(const std::filesystem::path& directory) {
  std::error_code error;
  return (exists(directory / "member", error) && !exists(directory / "identity", error)) ||
         exists(directory / "converted-from-etcd", error);
}

// Without --data-dir, a member that took over from etcd goes on in etcd's default directory. So does its
// successor, since that may be where the volume is mounted.
bool UsesEtcdDirectory(const FlagValues& flags, const Settings& settings,
                       const std::function<bool(const std::string&)>& has_data) {
  if (!has_data || has_data(settings.data_directory)) return false;
  std::error_code error;
  return has_data(settings.etcd_directory) ||
         (flags.Switch("self-managed") && !std::filesystem::exists(settings.data_directory, error) &&
          std::filesystem::is_directory(settings.etcd_directory, error));
}

absl::Status ApplyRetentionFlags(const FlagValues& flags, Settings& settings) {
  const std::string mode = flags.Text("auto-compaction-mode", "periodic");
  const bool periodic = mode == "periodic";
  if (!periodic && mode != "revision") {
    return InvalidSetting("--auto-compaction-mode is '{}'; it is either periodic or revision", mode);
  }
  if (!flags.Has("auto-compaction-retention")) {
    // The default of one hour does not apply in revision mode, where etcd also keeps all history.
    // Nor does it apply to etcd's data, whose clients may read old revisions.
    if (!periodic || CameFromEtcd(settings.data_directory)) settings.retention = KeepAll();
    settings.retention_is_default = true;
    return absl::OkStatus();
  }
  constexpr std::int64_t kHourMs = 3'600'000;
  constexpr std::int64_t kLongestMs = 1'000'000 * kHourMs;
  const std::string text = flags.Text("auto-compaction-retention", "");
  std::optional<std::int64_t> retention = ParseNumber(text);
  if (periodic) {
    retention = retention ? std::clamp<std::int64_t>(*retention, -1, kLongestMs / kHourMs) * kHourMs
                          : ParseMilliseconds(text);
  } else if (!retention && ParseMilliseconds(text)) {
    // etcd keeps as many revisions as the duration has nanoseconds.
    settings.warnings.push_back(fmt::format(
        "--auto-compaction-retention {} is not a number of revisions; keeping all history", text));
    retention = 0;
  }
  if (!retention || *retention < 0) {
    return InvalidSetting("--auto-compaction-retention is '{}'; {}", text,
                          periodic ? "it is a number of hours or a duration such as 30m"
                                   : "with --auto-compaction-mode revision it is a number of revisions");
  }
  if (*retention == 0) {
    settings.retention = KeepAll();
  } else if (periodic) {
    settings.retention = KeepFor{milliseconds(std::min(*retention, kLongestMs))};
  } else {
    settings.retention = KeepRevisions{*retention};
  }
  return absl::OkStatus();
}

// REQUIRES: the member has no data.
absl::Status CheckFirstStart(const FlagValues& flags, const Settings& settings,
                             const std::function<bool(const std::string&)>& has_data) {
  CAIRN_RETURN_IF_ERROR(CheckNewNames(flags));
  if (settings.joins) return absl::OkStatus();
  CAIRN_RETURN_IF_ERROR(CheckIgnoredBeforeFounding(flags, settings, has_data));
  // A self-managed member learns later whether it founds a cluster.
  return settings.self_managed ? absl::OkStatus() : CheckMayFoundCluster(settings);
}

}  // namespace

absl::Status CheckMayFoundCluster(const Settings& settings) {
  if (settings.has_force_flag) {
    return InvalidSetting(
        "--force-new-cluster needs a member's data, but {} holds none; correct --data-dir, "
        "or remove the flag to found an empty cluster",
        settings.data_directory);
  }
  // Nothing on an empty disk tells the first start from the loss of all disks, after which a setting that was
  // left in place would serve the old backup as current.
  if (settings.restore && !settings.found_before) {
    return InvalidSetting(
        "no member has data, and --restore-from needs --found-before. If this backup is the one to restore "
        "now, set that to a time shortly ahead, such as the output of 'date -u -d +1hour +%FT%TZ'");
  }
  return CheckOpenStoreAllowed(settings);
}

absl::StatusOr<Settings> MakeSettings(const FlagValues& flags,
                                      const std::function<bool(const std::string&)>& has_data) {
  CAIRN_RETURN_IF_ERROR(CheckIgnoredSecurity(flags));
  Settings settings;
  settings.name = flags.Text("name", "default");
  settings.data_directory = flags.Text("data-dir", settings.name + ".cairn");
  settings.etcd_directory = flags.Text("data-dir", settings.name + ".etcd");
  if (UsesEtcdDirectory(flags, settings, has_data)) settings.data_directory = settings.etcd_directory;
  settings.log_directory = flags.Text("wal-dir", settings.data_directory + "/log");
  settings.self_repair = flags.Switch("self-repair", true);
  settings.trusted_etcd_member = flags.Text("trust-etcd-member", "");
  CAIRN_RETURN_IF_ERROR(ApplyAddressFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyHttpFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyTlsFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyAuthFlags(flags, settings));
  const bool restarts = has_data && has_data(settings.data_directory);
  CAIRN_RETURN_IF_ERROR(ApplyMembershipFlags(flags, restarts, settings));
  CAIRN_RETURN_IF_ERROR(ApplyTimingFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyLimitFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyDiskFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyMemoryLimit(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyCores(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyBackupFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyArchiveFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyRetentionFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyFollowFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyFoundingFlags(flags, settings));
  if (settings.restore && !settings.restore->is_archive())
    CAIRN_RETURN_IF_ERROR(CheckOutsideOfData("restore-from", settings.restore->source, settings));
  ApplyConnectionFlags(flags, settings);
  CAIRN_RETURN_IF_ERROR(ApplyTracingFlags(flags, settings));
  CAIRN_RETURN_IF_ERROR(ApplyLogFlags(flags, settings));
  FindOpenAccess(flags, settings);
  CAIRN_RETURN_IF_ERROR(CheckProtectingValues(flags));
  if (!restarts) CAIRN_RETURN_IF_ERROR(CheckFirstStart(flags, settings, has_data));
  return settings;
}

}  // namespace cairn::kv
