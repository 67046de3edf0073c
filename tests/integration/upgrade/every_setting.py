"""A plausible value for each setting of cairnd, in three groups, since some settings exclude each other.

A lower-case name is a flag, and an upper-case one a variable that has no flag. Values may refer to the fields that
upgrade_settings_test.py fills in: {own} is a directory of the member, {shared} one of the cluster.
"""

from harness.s3_mock import KEY_ID, SECRET

PASSWORD = "left-from-another-image"


def each(value, names):
    return dict.fromkeys(names.split(), value)


IGNORED = {
    **each("100ms", "backend-batch-interval compaction-sleep-interval experimental-compaction-sleep-interval"),
    **each("5s", "discovery-dial-timeout discovery-keepalive-time discovery-keepalive-timeout discovery-request-timeout "
                 "downgrade-check-time experimental-downgrade-check-time experimental-wait-cluster-ready-timeout "
                 "raft-read-timeout raft-write-timeout compact-hash-check-time experimental-compact-hash-check-time "
                 "corrupt-check-time experimental-corrupt-check-time"),
    **each("1000", "backend-batch-limit compaction-batch-limit experimental-compaction-batch-limit "
                   "bootstrap-defrag-threshold-megabytes experimental-bootstrap-defrag-threshold-megabytes "
                   "experimental-snapshot-catchup-entries proxy-dial-timeout proxy-failure-wait proxy-read-timeout "
                   "proxy-refresh-interval proxy-write-timeout cluster-remove-delay max-result-buffer peer-election-timeout"),
    **each("5", "max-snapshots max-wals cluster-active-size cluster-sync-interval max-retry-attempts peer-heartbeat-interval "
                "retry-interval"),
    **each("true", "debug discovery-insecure-transport discovery-insecure-skip-tls-verify enable-v2 "
                   "experimental-compact-hash-check-enabled experimental-enable-lease-checkpoint "
                   "experimental-enable-lease-checkpoint-persist experimental-initial-corrupt-check experimental-memory-mlock "
                   "experimental-stop-grpc-service-on-defrag experimental-txn-mode-write-with-shared-buffer "
                   "initial-election-tick-advance memory-mlock next-cluster-version-compatible pre-vote socket-reuse-address "
                   "socket-reuse-port unsafe-no-fsync force snapshot v vv"),
    **each("map", "backend-bbolt-freelist-type experimental-backend-bbolt-freelist-type"),
    **each("{cert}", "client-cert-file discovery-cert"),
    **each("{key}", "client-key-file discovery-key"),
    "discovery-cacert": "{ca}", "discovery-fallback": "exit", "discovery-user": "etcd", "discovery-password": PASSWORD,
    "discovery-proxy": "http://{closed}", "experimental-enable-v2v3": "/v2", "log-package-levels": "etcdserver=INFO",
    "metrics": "extensive", "proxy": "off", "v2-deprecation": "write-only", "config": "{own}/etcd.conf",
    "test.coverprofile": "{own}/profile", "test.outputdir": "{own}",
}

COMMON = {
    "name": "{name}", "data-dir": "{data}", "initial-cluster": "{founders}", "initial-cluster-state": "new",
    "initial-cluster-token": "settings", "listen-metrics-urls": "http://{metrics}", "quota-metrics": "true",
    **each("https://{client}", "listen-client-urls advertise-client-urls"),
    **each("https://{peer}", "listen-peer-urls initial-advertise-peer-urls"),
    "cert-file": "{cert}", "key-file": "{key}", "bcrypt-cost": "4", "cores": "1", "disk-reserve-bytes": "1048576",
    "heartbeat-interval": "100", "election-timeout": "1000",
}

# Static membership, certificates on both ports, and what Bitnami's image leaves in a pod.
MUTUAL_TLS = COMMON | IGNORED | {
    **each("{ca}", "trusted-ca-file peer-trusted-ca-file SSL_CERT_FILE"),
    **each("{crl}", "client-crl-file peer-crl-file"),
    **each("{cert}", "peer-cert-file peer-client-cert-file"),
    **each("{key}", "peer-key-file peer-client-key-file"),
    **each("true", "client-cert-auth peer-client-cert-auth anonymous-member-list anonymous-lease-renewal enable-grpc-gateway "
                   "enable-pprof enable-log-rotation enable-distributed-tracing self-repair strict-reconfig-check "
                   "peer-skip-client-san-verification"),
    "client-cert-allowed-hostname": "127.0.0.1", "peer-cert-allowed-cn": "member", "SSL_CERT_DIR": "{shared}",
    "tls-min-version": "TLS1.2", "tls-max-version": "TLS1.3", "cipher-suites": "TLS_ECDHE_ECDSA_WITH_AES_128_GCM_SHA256",
    "wal-dir": "{own}/wal", "host-whitelist": "127.0.0.1", "cors": "https://console.example",
    "grpc-keepalive-min-time": "1s", "grpc-keepalive-interval": "30s", "grpc-keepalive-timeout": "10s",
    "max-concurrent-streams": "1000", "max-request-bytes": "4194304", "max-txn-ops": "256", "max-learners": "2",
    "auth-token": "simple", "auth-token-ttl": "600", "audit-log": "{own}/audit.log", "leader-priority": "1",
    "audit-prefix": "tenant/", "CAIRN_CLUSTER_DIR": "{shared}",
    "snapshot-count": "100", "snapshot-catchup-entries": "50", "memory-limit": "512MiB",
    "auto-compaction-mode": "periodic", "auto-compaction-retention": "30m", "watch-progress-notify-interval": "5s",
    "quota-backend-bytes": "1073741824", "disk-low-bytes": "1048576",
    "backup-dir": "{own}/backups", "backup-interval": "10m", "backup-retention": "3",
    "archive": "s3://bucket/settings", "archive-retention": "24h", "archive-key-file": "{secret}",
    "AWS_ACCESS_KEY_ID": KEY_ID, "AWS_SECRET_ACCESS_KEY": SECRET, "AWS_S3_ADDRESSING_STYLE": "path",
    **each("{s3}", "AWS_ENDPOINT_URL AWS_ENDPOINT"),
    **each("us-east-1", "AWS_REGION AWS_DEFAULT_REGION"),
    **each("default", "AWS_PROFILE AWS_DEFAULT_PROFILE"),
    **each("{aws_profile}", "AWS_CONFIG_FILE AWS_SHARED_CREDENTIALS_FILE"),
    "log-level": "info", "log-format": "json", "logger": "zap", "log-outputs": "stderr,{own}/cairn.log",
    "log-rotation-config-json": '{{"maxsize": 10, "maxbackups": 2}}',
    "distributed-tracing-address": "{closed}", "distributed-tracing-service-name": "store",
    "distributed-tracing-instance-id": "{name}", "distributed-tracing-sampling-rate": "100",
    "warning-unary-request-duration": "2s", "warning-apply-duration": "1s", "feature-gates": "InitialCorruptCheck=true",
    "previous-etcd-version": "3.5.16", "trust-etcd-member": "n1", "CAIRN_NODE": "host-{name}", "CAIRN_ZONE": "zone-{name}",
    "ETCD_ROOT_PASSWORD": PASSWORD, "ALLOW_NONE_AUTHENTICATION": "no",
    **each("true", "ETCD_CFG_CLIENT_CERT_AUTH ETCD_CFG_CLIENT_CLIENT_CERT_AUTH ETCD_CFG_PEER_CLIENT_CERT_AUTH"),
}

# Self-managed, founded from an archive, with logins, a port for HTTP, and the older names of flags.
RESTORED = COMMON | {
    "self-managed": "true", "grow-to": "3", "found-before": "2999-01-01T00:00:00Z",
    "restore-from": "file://{shared}/source", "restore-to": "2", "restore-history": "{history}", "restore-key-file": "{secret}",
    "restore-bump-revision": "1000", "root-password-file": "{password}", "listen-client-http-urls": "https://{http}",
    "auth-token": "jwt,sign-method=HS256,priv-key={secret},ttl=10m",
    "peer-cert-file": "{cert}", "peer-key-file": "{key}", "peer-trusted-ca-file": "{ca}",
    "peer-cert-allowed-hostname": "127.0.0.1", "join-secret-file": "{secret}",
    "auto-compaction-mode": "revision", "auto-compaction-retention": "100000", "log-output": "stderr",
    "experimental-peer-skip-client-san-verification": "true", "experimental-watch-progress-notify-interval": "5s",
    "experimental-enable-distributed-tracing": "true", "experimental-distributed-tracing-address": "{closed}",
    "experimental-distributed-tracing-service-name": "store", "experimental-distributed-tracing-instance-id": "{name}",
    "experimental-distributed-tracing-sampling-rate": "100", "experimental-warning-unary-request-duration": "2s",
    "experimental-warning-apply-duration": "1s", "experimental-max-learners": "2",
}

# Self-managed, and no port requires a certificate. 0.5.0 ignores the password's variable beside a configuration file.
SELF_SIGNED = COMMON | {
    "self-managed": "true", "join-secret-file": "{secret}",
    "auto-tls": "true", "peer-auto-tls": "true", "self-signed-cert-validity": "2",
    "ETCD_ROOT_PASSWORD_FILE": "{password_beside_config}", "ALLOW_NONE_AUTHENTICATION": "yes",
    "ETCD_CLIENT_CERT_AUTH_FILE": "{demand_file}",
    **each("false", "ETCD_CFG_CLIENT_CERT_AUTH ETCD_CFG_CLIENT_CLIENT_CERT_AUTH ETCD_CFG_PEER_CLIENT_CERT_AUTH"),
}

GROUPS = (MUTUAL_TLS, RESTORED, SELF_SIGNED)

# Variables of other images in the groups. cairnd knows them by a rule, so no list of its settings has them.
FOREIGN = {"ETCD_CFG_CLIENT_CERT_AUTH", "ETCD_CFG_CLIENT_CLIENT_CERT_AUTH", "ETCD_CFG_PEER_CLIENT_CERT_AUTH",
           "ETCD_CLIENT_CERT_AUTH_FILE"}

# The settings in no group, with the reasons.
LEFT_OUT = {
    **each("starts no member", "help version"),
    "CAIRN_UNIT": "only names the unit in the commands that doctor suggests",
    "config-file": "the third member of each group gets its flags through it",
    **each("removes the other members; see force_test.py", "force-new-cluster force-new-cluster-bump-amount"),
    **each("needs a DNS server and excludes --initial-cluster; see discovery_test.py", "discovery-srv discovery-srv-name"),
    **each("needs a running etcd; upgrade_test.py upgrades a cluster that follows one, without TLS or a login",
           "follow-etcd follow-etcd-cacert follow-etcd-cert follow-etcd-key follow-etcd-user follow-etcd-password-file"),
    **each("is another source of credentials than the static keys; see objects_test.py",
           "AWS_SESSION_TOKEN AWS_CONTAINER_AUTHORIZATION_TOKEN AWS_CONTAINER_AUTHORIZATION_TOKEN_FILE "
           "AWS_CONTAINER_CREDENTIALS_FULL_URI AWS_CONTAINER_CREDENTIALS_RELATIVE_URI"),
}
