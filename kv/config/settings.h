#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <limits>
#include <optional>
#include <string>
#include <vector>

#include "kv/config/urls.h"
#include "kv/model/retention.h"
#include "kv/model/stamp.h"
#include "kv/tls/policy.h"

namespace cairn::kv {

struct JwtOptions {
  std::string sign_method;            // HS, RS, PS or ES with 256, 384 or 512, or EdDSA.
  std::string private_key_file = {};  // Empty: this member verifies tokens and issues none.
  std::string public_key_file = {};   // Empty: derived from the private key.
};

// The auth settings of one member, from its flags.
struct AuthOptions {
  std::optional<JwtOptions> jwt = std::nullopt;  // Unset: simple tokens.
  std::chrono::seconds token_ttl{300};
  int bcrypt_cost = 10;
  bool identify_by_certificate = false;
  bool anonymous_member_list = false;
  bool anonymous_lease_renewal = false;
  std::vector<std::string> audit_outputs = {};   // As LogSettings::outputs. Empty: there is no audit log.
  std::vector<std::string> audit_prefixes = {};  // Sorted.
};

inline constexpr std::uint32_t kSampleAll = 1'000'000;

// Settings for span export and the slow request log.
struct TraceOptions {
  std::string collector = {};  // A gRPC target. Empty: no spans are exported.
  std::string service_name = {};
  std::string instance_id = {};
  std::uint32_t samples_per_million = 0;  // Applies to requests without a traceparent.

  // A request is slow if it takes this long in all, or this long to apply or read.
  std::chrono::milliseconds slow_request{300};
  std::chrono::milliseconds slow_execution{100};
};

enum class LogLevel : std::uint8_t { kDebug, kInfo, kWarning, kError, kFatal };
enum class LogFormat : std::uint8_t { kText, kJson };

struct LogSettings {
  LogLevel level = LogLevel::kInfo;
  LogFormat format = LogFormat::kText;
  std::vector<std::string> outputs = {
      "stderr"};                 // "stderr", "stdout", kJournalOutput, or the path of a file.
  std::size_t rotate_bytes = 0;  // 0: files are not rotated.
  std::size_t rotated_files = 1000;
};

inline constexpr std::string_view kJournalOutput = "systemd/journal";
inline constexpr std::int64_t kLargestRequestBytes = 100 << 20;
inline constexpr std::uint64_t kSmallestMemoryLimit = 256 << 20;
inline constexpr int kMaxCores = 1024;
inline constexpr int kMaxConcurrentStreams = 65536;

struct BackupSettings {
  std::string directory;
  std::chrono::milliseconds interval = std::chrono::hours(1);
  std::size_t retention = 24;
};

struct ArchiveSettings {
  std::string url;
  std::chrono::milliseconds retention = std::chrono::hours(168);
  std::chrono::milliseconds base_interval = std::chrono::hours(24);  // --backup-interval, if it is set.
};

// What a new self-managed cluster begins with.
struct RestoreSettings {
  [[nodiscard]] bool is_archive() const { return source.contains("://"); }

  std::string source;  // A snapshot's path, or an archive's URL.
  std::string key_file;
  std::string history;
  std::optional<std::string> to = {};
  std::optional<std::int64_t> revision_bump = {};
};

// The etcd cluster of --follow-etcd.
struct FollowSettings {
  std::vector<std::string> endpoints;
  std::string ca_file;
  std::string cert_file;
  std::string key_file;
  std::string user;
  std::string password_file;
  std::string trusted_member = {};  // As Settings::trusted_etcd_member.
};

// The validated configuration of one member. MakeSettings() builds it.
struct Settings {
  std::string name;
  std::string data_directory;
  std::string log_directory;   // Holds the Raft log.
  std::string etcd_directory;  // Where etcd would keep its data with the same flags.
  bool as_etcd = false;        // The program was started under one of etcd's names.

  std::vector<Url> listen_client_urls;
  std::vector<std::string> advertise_client_urls;
  std::vector<Url> listen_peer_urls;
  std::vector<std::string> advertise_peer_urls;  // Sorted.

  std::vector<Url> listen_metrics_urls;
  std::vector<Url> listen_client_http_urls;  // If there are any, the client URLs serve only gRPC.
  std::vector<std::string> http_hosts;       // For this and the next, see ApiOptions.
  std::vector<std::string> http_origins;
  bool gateway = true;

  // The --grpc-keepalive flags. Invariant: each is positive, and at most a year.
  std::chrono::milliseconds keepalive_min_time = std::chrono::seconds(5);
  std::chrono::milliseconds keepalive_interval = std::chrono::hours(2);
  std::chrono::milliseconds keepalive_timeout = std::chrono::seconds(20);
  int max_concurrent_streams = kMaxConcurrentStreams;

  std::optional<tls::Policy> client_tls;  // Also applies to the metrics URLs.
  std::optional<tls::Policy> peer_tls;
  int self_signed_days = 365;
  AuthOptions auth;
  std::string root_password_file;
  // Both are unset if there is a password for root. ALLOW_NONE_AUTHENTICATION=no, without client
  // certificates.
  bool forbids_open_store = false;
  // A client URL that needs no certificate, while this member presents one to the etcd that it follows.
  std::string open_follower_url;

  std::vector<ClusterEntry> initial_cluster;  // Sorted by name; includes this member. Empty on a restart.
  std::string cluster_token;
  // Of the token, also on a restart, where it tells a copy for another cluster from the member. 0: the
  // default.
  std::uint64_t token_checksum = 0;
  bool joins = false;  // --initial-cluster-state existing: this member was added to a running cluster.
  bool has_force_flag = false;     // --force-new-cluster is given, whether or not it has an effect.
  bool force_new_cluster = false;  // The flag has yet to take effect.
  std::optional<std::int64_t> force_revision_bump;
  bool strict_reconfig_check = true;
  bool self_repair = true;
  // If set, `initial_cluster` is read at every start, and `joins` is also set if it lacks this member.
  bool self_managed = false;
  std::string join_secret_file;
  std::optional<WallTime> found_before;
  std::optional<RestoreSettings> restore;
  std::uint32_t grow_to = 0;  // 0: none, or this process has been a member.
  std::int64_t leader_priority = 0;
  std::string previous_etcd_version;  // Empty if unknown. Only a conversion reads it.
  std::string trusted_etcd_member;    // A name or a hexadecimal ID. Empty: none.
  bool serves_v2 = false;             // etcd would serve its v2 API with these flags.

  std::chrono::milliseconds heartbeat_interval{50};
  std::chrono::milliseconds election_timeout{300};
  std::uint64_t snapshot_count = 10000;
  std::uint64_t snapshot_catchup_entries = 5000;

  std::size_t max_request_bytes = 1536 << 10;
  std::int64_t max_txn_ops = 128;
  std::size_t max_learners = std::numeric_limits<std::size_t>::max();
  std::int64_t quota_bytes = 0;                 // 0: none.
  std::optional<std::uint64_t> disk_low_bytes;  // For this and the next, see DiskMonitorOptions.
  std::optional<std::uint64_t> disk_reserve_bytes;
  Retention retention = KeepFor{std::chrono::hours(1)};
  bool retention_is_default = false;  // Then it applies only while space is needed, and not to etcd's data.
  std::chrono::milliseconds watch_progress_interval = std::chrono::minutes(10);

  std::optional<std::uint64_t> memory_limit;  // In bytes. Unset: the cgroup's limit. 0: unlimited.
  std::optional<int> cores;                   // Unset: detected.
  std::optional<BackupSettings> backup;
  std::optional<ArchiveSettings> archive;
  std::string archive_key_file;  // Encrypts both. Empty: neither is encrypted.
  std::optional<FollowSettings> follow;

  TraceOptions trace;
  bool pprof = false;
  bool quota_metrics = false;

  LogSettings log;
  std::vector<std::string> warnings;  // To be logged at start.
};

}  // namespace cairn::kv
