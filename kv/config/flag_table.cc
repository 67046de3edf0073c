#include "kv/config/flag_table.h"

#include <algorithm>
#include <array>

namespace cairn::kv {
namespace {

constexpr std::string_view kNoDiscovery = "members are named by --initial-cluster or --discovery-srv only";

using enum FlagKind;

constexpr auto kTable = std::to_array<FlagSpec>({
    {"config-file", kText, "FILE", "none",
     "etcd's YAML file; all other flags and variables are then ignored"},

    // This member.
    {"name", kText, "NAME", "default", "name of this member, unique in its cluster"},
    {"data-dir", kText, "DIR", "NAME.cairn", "directory of the store, the Raft log and the member identity"},
    {"wal-dir", kText, "DIR", "inside the data directory",
     "where the Raft log is kept, for a disk of its own"},
    {"listen-client-urls", kText, "URLS", "http://127.0.0.1:2379", "where to serve clients; comma-separated"},
    {"advertise-client-urls", kText, "URLS", "the listen URLs", "how clients reach this member"},
    {"listen-peer-urls", kText, "URLS", "http://127.0.0.1:2380", "where to listen for other members"},
    {"listen-metrics-urls", kText, "URLS", "none",
     "where to serve /metrics, /health, /livez and /readyz as well, and nothing else"},

    // HTTP on the client URLs.
    {"host-whitelist", kText, "NAME,...", "*", "accepted values of the HTTP Host header"},
    {"cors", kText, "ORIGIN,...", "none", "origins of other web pages that may call this member; * for all"},
    {"enable-grpc-gateway", kSwitch, "true|false", "true", "serve the JSON gateway below /v3"},

    {"listen-client-http-urls", kText, "URLS", "none", "serve HTTP here, and only gRPC on the client URLs"},
    // HTTP/2 connections of clients.
    {"grpc-keepalive-min-time", kDuration, "DURATION", "5s",
     "a client without TLS that pings more often is disconnected; 5s at most"},
    {"grpc-keepalive-interval", kDuration, "DURATION", "2h",
     "ping a client that has sent nothing for this long, 1s at least"},
    {"grpc-keepalive-timeout", kDuration, "DURATION", "20s",
     "disconnect a client that does not respond to that ping in this time"},
    {"max-concurrent-streams", kNumber, "N", "65536",
     "open calls on one connection, 65536 at most; 0: the default"},
    // Users and roles.
    {"auth-token", kText, "TYPE", "simple",
     "simple, or jwt,sign-method=M,priv-key=FILE[,pub-key=FILE][,ttl=5m]"},
    {"auth-token-ttl", kNumber, "SECONDS", "300", "a simple token expires after this long without use"},
    {"root-password-file", kText, "FILE", "none",
     "if authentication is off, enable it with this password for root before serving clients"},
    {"bcrypt-cost", kNumber, "N", "10", "cost of new password hashes, 4 to 31"},
    {"anonymous-member-list", kSwitch, "", "",
     "serve MemberList without a login, as Patroni before 4.1.1 and etcdctl 3.4 expect"},
    {"anonymous-lease-renewal", kSwitch, "", "",
     "renew any lease without a valid login, as Patroni before 4.1.1 expects"},
    {"audit-log", kText, "WHERE,...", "none; stderr with --audit-prefix",
     "record administration and denials as JSON lines, in outputs like those of --log-outputs"},
    {"audit-prefix", kList, "PREFIX,...", "none",
     "also record each read, watch and write of these keys; repeatable, and * for all"},
    // TLS on https:// client and metrics URLs.
    {"cert-file", kText, "FILE", "none", "server certificate for clients, followed by any intermediates"},
    {"key-file", kText, "FILE", "none", "private key of --cert-file"},
    {"trusted-ca-file", kText, "FILE", "none", "require client certificates signed by one of these CAs"},
    {"client-cert-auth", kSwitch, "", "",
     "require client certificates, and take their CN or URI as the user"},
    {"client-crl-file", kText, "FILE", "none", "revocation lists for client certificates, PEM or DER"},
    {"client-cert-allowed-hostname", kText, "NAME,...", "any",
     "a client certificate must be valid for one of these hosts"},
    {"auto-tls", kSwitch, "", "", "serve clients with a self-signed certificate"},
    // TLS between members.
    {"peer-cert-file", kText, "FILE", "none", "certificate for peers, followed by any intermediates"},
    {"peer-key-file", kText, "FILE", "none", "private key of --peer-cert-file"},
    {"peer-client-cert-file", kText, "FILE", "--peer-cert-file",
     "certificate presented when connecting to peers"},
    {"peer-client-key-file", kText, "FILE", "--peer-key-file", "private key of --peer-client-cert-file"},
    {"peer-trusted-ca-file", kText, "FILE", "none", "require peer certificates signed by one of these CAs"},
    {"peer-client-cert-auth", kSwitch, "", "", "require peer certificates"},
    {"peer-crl-file", kText, "FILE", "none", "revocation lists for peer certificates, PEM or DER"},
    {"peer-cert-allowed-cn", kText, "NAME,...", "any",
     "a peer certificate must have one of these common names"},
    {"peer-cert-allowed-hostname", kText, "NAME,...", "any",
     "a peer certificate must be valid for one of these hosts"},
    {"peer-skip-client-san-verification", kSwitch, "", "",
     "do not match a peer's certificate against its source address"},
    {"experimental-peer-skip-client-san-verification", kAlias, "", "", "peer-skip-client-san-verification"},
    {"peer-auto-tls", kSwitch, "", "",
     "encrypt peer traffic with self-signed certificates, without authentication"},
    // TLS on all listeners.
    {"tls-min-version", kText, "VERSION", "TLS1.2", "lowest TLS version accepted: TLS1.2 or TLS1.3"},
    {"tls-max-version", kText, "VERSION", "TLS1.3", "highest TLS version accepted"},
    {"cipher-suites", kText, "NAME,...", "ECDHE with AES or ChaCha20",
     "TLS 1.2 cipher suites accepted, by IANA name"},
    {"self-signed-cert-validity", kText, "YEARS", "1", "lifetime of a self-signed certificate"},
    // Bootstrap and recovery.
    {"initial-advertise-peer-urls", kText, "URLS", "the listen URLs",
     "how the other members reach this one; as in --initial-cluster"},
    {"initial-cluster", kText, "NAME=URL,...", "this member alone",
     "initial members, the same on each; when joining, the members to contact"},
    {"initial-cluster-state", kText, "new|existing", "new",
     "'existing': the cluster runs already, and this member was added to it"},
    {"initial-cluster-token", kText, "TOKEN", "etcd-cluster", "tells clusters with equal addresses apart"},
    {"discovery-srv", kText, "DOMAIN", "none",
     "find the initial members in this domain's SRV records, instead of --initial-cluster"},
    {"discovery-srv-name", kText, "SUFFIX", "none",
     "appended to the SRV service names, for several clusters in one domain"},
    {"force-new-cluster", kSwitch, "", "",
     "after quorum is lost for good: keep the data and remove all other members; acts once"},
    {"force-new-cluster-bump-amount", kNumber, "REVISIONS", "10^12, or 0 if the member was alone",
     "with --force-new-cluster: raise the revision by this much and compact all history"},
    {"strict-reconfig-check", kSwitch, "true|false", "true",
     "reject a membership change unless a majority of the resulting voters has started"},
    {"self-repair", kSwitch, "true|false", "true", "Repair a damaged store or log from the other members."},
    {"self-managed", kSwitch, "", "",
     "members replace themselves and keep the declared size, without commands"},
    {"join-secret-file", kText, "FILE", "none",
     "with --self-managed: a secret that a joining member must also have"},
    {"grow-to", kNumber, "N", "none",
     "with --self-managed: raise the declared size to N if this member finds no place"},
    {"found-before", kText, "TIME", "none",
     "with --self-managed: found no cluster if started after this RFC 3339 time"},
    {"restore-from", kText, "FILE|URL", "none",
     "with --self-managed and --found-before: found the cluster from this snapshot or archive; ignored once "
     "it exists"},
    {"restore-to", kText, "MOMENT", "the newest state",
     "a revision, an RFC 3339 time or a duration in the archive of --restore-from"},
    {"restore-history", kText, "ID", "none", "one of several histories in the archive of --restore-from"},
    {"restore-key-file", kText, "FILE", "none", "the key of the backup or archive of --restore-from"},
    {"restore-bump-revision", kNumber, "N", "as in cairnctl snapshot restore",
     "by how much --restore-from raises the revision"},
    {"leader-priority", kNumber, "N", "0",
     "leadership moves to the healthy voter with the highest number, 0 or more"},
    {"previous-etcd-version", kText, "3.X.Y", "unknown",
     "the etcd release that last ran on --data-dir; needed only if the conversion asks for it"},
    {"trust-etcd-member", kText, "NAME", "none",
     "if etcd's members hold different data, take that of the member with this name or hexadecimal ID"},

    // Taking over from a running etcd.
    {"follow-etcd", kText, "URLS", "none",
     "client URLs of the etcd cluster that this new cluster follows until the cut-over"},
    {"follow-etcd-cacert", kText, "FILE", "the system's CAs", "CAs that sign etcd's server certificates"},
    {"follow-etcd-cert", kText, "FILE", "none", "client certificate presented to etcd"},
    {"follow-etcd-key", kText, "FILE", "none", "private key of --follow-etcd-cert"},
    {"follow-etcd-user", kText, "NAME", "none", "etcd user to log in as; needs the root role"},
    {"follow-etcd-password-file", kText, "FILE", "none", "holds the password of --follow-etcd-user"},

    // Raft.
    {"heartbeat-interval", kNumber, "MS", "50", "leader heartbeat interval"},
    {"election-timeout", kNumber, "MS", "300",
     "a follower starts an election after one to two times this without a heartbeat"},
    {"snapshot-catchup-entries", kNumber, "ENTRIES", "5000",
     "log entries kept after a snapshot, 64 MiB at most; a follower further behind gets the snapshot"},
    {"snapshot-count", kNumber, "ENTRIES", "10000",
     "applied entries between snapshots; 16 MiB or 5 s must also have passed"},

    // History.
    {"auto-compaction-mode", kText, "periodic|revision", "periodic",
     "what the retention counts: time, or revisions"},
    {"auto-compaction-retention", kText, "HOURS|DURATION|N", "1h",
     "history that is kept, at least; 0: all of it. If unset, all is kept until its space is needed"},

    // Backups.
    {"backup-dir", kText, "DIR", "none", "write verified backups to this directory on a schedule"},
    {"backup-interval", kDuration, "DURATION", "1h; 24h for the archive",
     "time between scheduled backups and between the archive's base backups, 1s at least"},
    {"backup-retention", kNumber, "N", "24", "number of its own backups that this member keeps"},
    {"archive", kText, "URL", "none",
     "archive every change to s3://BUCKET/PREFIX or file:///PATH, the same for all members"},
    {"archive-retention", kDuration, "DURATION", "168h", "how far back the archive can restore"},
    {"archive-key-file", kText, "FILE", "none",
     "encrypt the archive and scheduled backups with this key, as from `openssl rand -hex 32`"},

    // Limits.
    {"memory-limit", kText, "SIZE", "the cgroup's limit",
     "size caches and budgets for this much memory, 256MiB at least; 0: no limit"},
    {"cores", kNumber, "N", "0",
     "size thread counts for this many cores, 1024 at most; 0: from CPU affinity and cgroup quota"},
    {"max-request-bytes", kNumber, "BYTES", "1572864", "largest request, 100 MiB at most"},
    {"max-txn-ops", kNumber, "N", "128", "operations in one list of a transaction"},
    {"max-learners", kNumber, "N", "any number",
     "maximum number of learners, apart from those promoted automatically"},
    {"quota-backend-bytes", kNumber, "BYTES", "0",
     "size of the store at which NOSPACE is raised and puts are rejected; 0: none"},
    {"disk-low-bytes", kNumber, "BYTES", "a tenth of the disk, 256 MiB at most",
     "free space below which a member's disk is low; 0: never"},
    {"disk-reserve-bytes", kNumber, "BYTES", "an eighth of it, 64 MiB at most",
     "space reserved in the data directory, released when the disk fills"},
    {"watch-progress-notify-interval", kDuration, "DURATION", "10m",
     "between progress notifications of a watch that asks for them"},
    {"experimental-watch-progress-notify-interval", kAlias, "", "", "watch-progress-notify-interval"},

    // Logs.
    {"log-level", kText, "LEVEL", "info", "debug, info, warn, error, panic or fatal"},
    {"log-format", kText, "text|json", "text", "format of log lines"},
    {"logger", kText, "zap", "", "etcd's choice of logger; text and json mean --log-format"},
    {"log-outputs", kText, "WHERE,...", "stderr",
     "default, stderr, stdout, systemd/journal, or paths of files"},
    {"enable-log-rotation", kSwitch, "", "", "rotate log files by size"},
    {"log-rotation-config-json", kText, "JSON", "100 MiB, 1000 files", "maxsize in MiB, and maxbackups"},
    {"log-output", kAlias, "", "", "log-outputs"},

    // Traces, slow requests and profiles.
    {"enable-distributed-tracing", kSwitch, "", "", "export OpenTelemetry spans by OTLP/gRPC"},
    {"experimental-enable-distributed-tracing", kAlias, "", "", "enable-distributed-tracing"},
    {"distributed-tracing-address", kText, "HOST:PORT", "localhost:4317", "address of the collector"},
    {"distributed-tracing-service-name", kText, "NAME", "etcd",
     "service.name of the spans, the same on all members"},
    {"distributed-tracing-instance-id", kText, "ID", "--name", "service.instance.id of the spans"},
    {"distributed-tracing-sampling-rate", kNumber, "N", "0",
     "requests traced per million, of those without a traceparent"},
    {"warning-unary-request-duration", kDuration, "DURATION", "300ms",
     "a request that takes this long is logged as slow"},
    {"warning-apply-duration", kDuration, "DURATION", "100ms",
     "a request that takes this long to apply or read is logged as slow"},
    {"experimental-distributed-tracing-address", kAlias, "", "", "distributed-tracing-address"},
    {"experimental-distributed-tracing-service-name", kAlias, "", "", "distributed-tracing-service-name"},
    {"experimental-distributed-tracing-instance-id", kAlias, "", "", "distributed-tracing-instance-id"},
    {"experimental-distributed-tracing-sampling-rate", kAlias, "", "", "distributed-tracing-sampling-rate"},
    {"experimental-warning-unary-request-duration", kAlias, "", "", "warning-unary-request-duration"},
    {"experimental-warning-apply-duration", kAlias, "", "", "warning-apply-duration"},
    {"quota-metrics", kSwitch, "", "",
     "list each prefix with a quota in /metrics, which needs no login; only at --listen-metrics-urls if that "
     "is set"},
    {"enable-pprof", kSwitch, "", "", "serve CPU and heap profiles below /debug/pprof/ on the client URLs"},

    {"feature-gates", kText, "NAME=BOOL,...", "none",
     "etcd's feature gates; none has an effect, and the log explains each"},
    {"help", kSwitch, "", "", "print this and exit"},
    {"version", kSwitch, "", "", "print version and commit, and exit"},

    // Rejected at a first start: if they were ignored, each member would bootstrap its own cluster.
    {"discovery", kRejected, "", "", kNoDiscovery},
    {"discovery-token", kRejected, "", "", kNoDiscovery},
    {"discovery-endpoints", kRejected, "", "", kNoDiscovery},

    // Accepted, without effect.
    {"backend-batch-interval", kIgnored, "", "", ""},
    {"backend-batch-limit", kIgnored, "", "", ""},
    {"backend-bbolt-freelist-type", kIgnored, "", "", ""},
    {"bootstrap-defrag-threshold-megabytes", kIgnored, "", "", ""},
    {"client-cert-file", kIgnored, "", "", ""},  // The gateway does not dial the client port.
    {"client-key-file", kIgnored, "", "", ""},
    {"compact-hash-check-time", kIgnored, "", "", ""},
    {"compaction-batch-limit", kIgnored, "", "", ""},
    {"compaction-sleep-interval", kIgnored, "", "", ""},
    {"corrupt-check-time", kIgnored, "", "", ""},
    {"debug", kIgnoredSwitch, "", "", ""},
    {"discovery-dial-timeout", kIgnored, "", "", ""},
    {"discovery-fallback", kIgnored, "", "", ""},
    {"discovery-keepalive-time", kIgnored, "", "", ""},
    {"discovery-keepalive-timeout", kIgnored, "", "", ""},
    {"discovery-insecure-transport", kIgnoredSwitch, "", "", ""},
    {"discovery-insecure-skip-tls-verify", kIgnoredSwitch, "", "", ""},
    {"discovery-cert", kIgnored, "", "", ""},
    {"discovery-key", kIgnored, "", "", ""},
    {"discovery-cacert", kIgnored, "", "", ""},
    {"discovery-user", kIgnored, "", "", ""},
    {"discovery-password", kIgnored, "", "", ""},
    {"discovery-request-timeout", kIgnored, "", "", ""},
    {"discovery-proxy", kIgnored, "", "", ""},
    {"downgrade-check-time", kIgnored, "", "", ""},
    {"enable-v2", kIgnoredSwitch, "", "", ""},
    {"experimental-backend-bbolt-freelist-type", kIgnored, "", "", ""},
    {"experimental-bootstrap-defrag-threshold-megabytes", kIgnored, "", "", ""},
    {"experimental-compact-hash-check-enabled", kIgnoredSwitch, "", "", ""},
    {"experimental-compact-hash-check-time", kIgnored, "", "", ""},
    {"experimental-compaction-batch-limit", kIgnored, "", "", ""},
    {"experimental-compaction-sleep-interval", kIgnored, "", "", ""},
    {"experimental-corrupt-check-time", kIgnored, "", "", ""},
    {"experimental-downgrade-check-time", kIgnored, "", "", ""},
    {"experimental-enable-lease-checkpoint", kIgnoredSwitch, "", "", ""},
    {"experimental-enable-lease-checkpoint-persist", kIgnoredSwitch, "", "", ""},
    {"experimental-enable-v2v3", kIgnored, "", "", ""},
    {"experimental-initial-corrupt-check", kIgnoredSwitch, "", "", ""},
    {"experimental-max-learners", kAlias, "", "", "max-learners"},
    {"experimental-memory-mlock", kIgnoredSwitch, "", "", ""},
    {"experimental-snapshot-catchup-entries", kIgnored, "", "", ""},
    {"experimental-stop-grpc-service-on-defrag", kIgnoredSwitch, "", "", ""},
    {"experimental-txn-mode-write-with-shared-buffer", kIgnoredSwitch, "", "", ""},
    {"experimental-wait-cluster-ready-timeout", kIgnored, "", "", ""},
    {"initial-election-tick-advance", kIgnoredSwitch, "", "", ""},
    {"log-package-levels", kIgnored, "", "", ""},
    {"max-snapshots", kIgnored, "", "", ""},
    {"max-wals", kIgnored, "", "", ""},
    {"memory-mlock", kIgnoredSwitch, "", "", ""},
    {"metrics", kIgnored, "", "", ""},
    {"next-cluster-version-compatible", kIgnoredSwitch, "", "", ""},
    {"pre-vote", kIgnoredSwitch, "", "", ""},
    {"proxy", kIgnored, "", "", ""},
    {"proxy-dial-timeout", kIgnored, "", "", ""},
    {"proxy-failure-wait", kIgnored, "", "", ""},
    {"proxy-read-timeout", kIgnored, "", "", ""},
    {"proxy-refresh-interval", kIgnored, "", "", ""},
    {"proxy-write-timeout", kIgnored, "", "", ""},
    {"raft-read-timeout", kIgnored, "", "", ""},
    {"raft-write-timeout", kIgnored, "", "", ""},
    {"socket-reuse-address", kIgnoredSwitch, "", "", ""},
    {"socket-reuse-port", kIgnoredSwitch, "", "", ""},
    {"unsafe-no-fsync", kIgnoredSwitch, "", "", ""},
    {"v2-deprecation", kIgnored, "", "", ""},

    // Had a meaning before etcd 3.0 or only in its own tests; etcd ignores them, too.
    {"cluster-active-size", kRetired, "", "", ""},
    {"cluster-remove-delay", kRetired, "", "", ""},
    {"cluster-sync-interval", kRetired, "", "", ""},
    {"config", kRetired, "", "", ""},
    {"force", kRetired, "", "", ""},
    {"max-result-buffer", kRetired, "", "", ""},
    {"max-retry-attempts", kRetired, "", "", ""},
    {"peer-election-timeout", kRetired, "", "", ""},
    {"peer-heartbeat-interval", kRetired, "", "", ""},
    {"retry-interval", kRetired, "", "", ""},
    {"snapshot", kRetired, "", "", ""},
    {"test.coverprofile", kRetired, "", "", ""},
    {"test.outputdir", kRetired, "", "", ""},
    {"v", kRetired, "", "", ""},
    {"vv", kRetired, "", "", ""},
});

}  // namespace

std::span<const FlagSpec> FlagTable() { return kTable; }

bool FlagSpec::is_switch() const {
  if (kind == FlagKind::kAlias) return FindFlag(help)->is_switch();
  return kind == FlagKind::kSwitch || kind == FlagKind::kIgnoredSwitch;
}

const FlagSpec* FindFlag(std::string_view name) {
  const auto table = FlagTable();
  const auto found =
      std::find_if(table.begin(), table.end(), [&](const FlagSpec& flag) { return flag.name == name; });
  return found == table.end() ? nullptr : &*found;
}

}  // namespace cairn::kv
