# Each cluster must be one scrape job whose name starts with "cairn". See docs/operating/monitoring.md.
# The package installs the pages that the alerts name below /usr/share/doc/cairn.
groups:
  - name: cairn
    rules:
      - alert: CairnMemberDown
        expr: up{job=~"cairn.*"} == 0
        for: 3m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot be scraped."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#a-member-is-down

      - alert: CairnClusterDown
        expr: 2 * sum by (job) (up{job=~"cairn.*"}) <= count by (job) (up{job=~"cairn.*"})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "Half or more of the members of {{ $labels.job }} cannot be scraped."
          description: Start them. Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#a-member-is-down

      # Evicted pods have no `up` series. For a cluster that you have deleted, it ends after a day.
      - alert: CairnClusterMissing
        expr: count by (job) (last_over_time(up{job=~"cairn.*"}[1d])) unless count by (job) (up{job=~"cairn.*"})
        for: 3m
        labels: {severity: critical}
        annotations:
          summary: "All members of {{ $labels.job }} have vanished from Prometheus' targets."
          description: Check that its pods or hosts exist, and the service discovery.
          runbook: docs/operating/runbook.md#a-member-is-down

      - alert: CairnNoLeader
        expr: etcd_server_has_leader{job=~"cairn.*"} == 0
        for: 2m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} has no leader."
          description: Restore its contact with a majority. Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#no-leader

      - alert: CairnPeerDisconnected
        expr: etcd_network_active_peers{job=~"cairn.*"} == 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has no Raft stream to member {{ $labels.Remote }}."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#members-cannot-connect

      - alert: CairnMemberDegraded
        expr: cairn_member_degraded{job=~"cairn.*"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is stalled or starved of CPU, and the other members are not."
          description: Check its volumes and its host. Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#a-degraded-member

      - alert: CairnMemberWaiting
        expr: cairn_membership_waiting{job=~"cairn.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} waits to join the cluster."
          description: Its log and /readyz give the reason.
          runbook: docs/operating/self-managed.md#when-a-member-waits

      - alert: CairnSizeDiffers
        expr: (cairn_membership_declared_size{job=~"cairn.*"} > 0) != cairn_membership_voters{job=~"cairn.*"}
        for: 15m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.job }} does not have its declared number of voters."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/self-managed.md#when-the-size-differs

      - alert: CairnReplacementBlocked
        expr: max by (job) (cairn_membership_replacement_problems{job=~"cairn.*"}) > 0
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "A member of {{ $labels.job }} that loses its data may be unable to replace itself."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/self-managed.md#settings-that-must-stay-correct

      - alert: CairnCopyRunning
        expr: max by (job) (cairn_membership_strangers{job=~"cairn.*"}) > 0
        labels: {severity: warning}
        annotations:
          summary: "A copy of a member, or a restored backup, has called {{ $labels.job }}."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}. It names the address.
          runbook: docs/operating/runbook.md#a-copy-runs-or-a-member-has-moved

      - alert: CairnElectionChurn
        expr: max by (job) (increase(etcd_server_leader_changes_seen_total{job=~"cairn.*"}[10m])) >= 4
        labels: {severity: warning}
        annotations:
          summary: "The leader of {{ $labels.job }} changes often."
          description: Look for restarts, CPU starvation and packet loss.
          runbook: docs/operating/runbook.md#frequent-elections

      # The offset allows for members being scraped at different moments.
      - alert: CairnMemberLagging
        expr: |
          etcd_server_proposals_applied_total{job=~"cairn.*"}
          < on (job) group_left() max by (job) (etcd_server_proposals_committed_total{job=~"cairn.*"} offset 1m)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} is more than a minute behind."
          description: Check its disk, CPU and link to the leader.
          runbook: docs/operating/runbook.md#a-member-lags

      - alert: CairnSlowDisk
        expr: histogram_quantile(0.9, rate(etcd_disk_wal_fsync_duration_seconds_bucket{job=~"cairn.*"}[5m])) > 0.065
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "A tenth of the log writes of {{ $labels.instance }} take over 65 ms."
          description: Look for other load on the disk, or put --wal-dir on a faster one.
          runbook: docs/operating/runbook.md#a-slow-disk

      - alert: CairnWritesThrottled
        expr: cairn_raft_throttled{job=~"cairn.*"} == 1
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The leader {{ $labels.instance }} throttles writes."
          description: Check the disk of a lagging follower, then the leader's.
          runbook: docs/operating/runbook.md#a-member-lags

      - alert: CairnDiskLow
        expr: max by (job, server_id) (cairn_disk_low{job=~"cairn.*"}) == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The disk of member {{ $labels.server_id }} is nearly full."
          description: Enlarge the disk or the quota, or delete keys and discard the history.
          runbook: docs/operating/runbook.md#reclaim-space

      - alert: CairnPutsRejected
        expr: max by (job) (cairn_growth_refused{job=~"cairn.*"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "No majority of {{ $labels.job }} has free disk space."
          description: Enlarge the disk or the quota, or delete keys and discard the history.
          runbook: docs/operating/runbook.md#reclaim-space

      - alert: CairnStoreNearlyFull
        expr: etcd_mvcc_db_total_size_in_bytes{job=~"cairn.*"} / etcd_server_quota_backend_bytes > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The store of {{ $labels.instance }} uses over 80 % of its quota or available space."
          description: Enlarge the disk or the quota, or delete keys and discard the history.
          runbook: docs/operating/runbook.md#reclaim-space

      - alert: CairnTenantNearlyFull
        expr: max by (job) (cairn_prefix_quota_max_used_ratio{job=~"cairn.*"}) >= 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "Some prefix of {{ $labels.job }} has used 80 % of its quota."
          description: Find it with `cairnctl quota list` and the endpoints of {{ $labels.job }}. Raise the quota, or delete keys. Below cluster version 6, compact afterwards.
          runbook: docs/operating/tenants.md#when-a-tenant-is-full

      - alert: CairnTenantWritesRejected
        expr: max by (job) (increase(cairn_prefix_quota_rejections_total{job=~"cairn.*"}[5m])) > 0
        labels: {severity: warning}
        annotations:
          summary: "A prefix quota of {{ $labels.job }} rejects writes."
          description: The members' logs name the prefix. Raise the quota, or delete keys. Below cluster version 6, compact afterwards.
          runbook: docs/operating/tenants.md#when-a-tenant-is-full

      # Needs --quota-metrics.
      - alert: CairnPrefixNearlyFull
        expr: |
          max by (job, prefix) (cairn_quota_used_ratio{job=~"cairn.*"} or cairn_quota_used_bytes{job=~"cairn.*"} / cairn_quota_limit_bytes) >= 0.8
            or max by (job, prefix) (cairn_quota_used_keys{job=~"cairn.*"} / (cairn_quota_limit_keys > 0)) >= 0.8
        for: 2m
        labels: {severity: warning}
        annotations:
          summary: "The prefix {{ $labels.prefix }} has used 80 % of its quota."
          description: Raise the quota, or delete keys. Below cluster version 6, compact afterwards.
          runbook: docs/operating/tenants.md#when-a-tenant-is-full

      - alert: CairnAlarm
        expr: max by (job, alarm_type, server_id) (etcd_debugging_server_alarms{job=~"cairn.*"}) == 1
        labels: {severity: critical}
        annotations:
          summary: "The {{ $labels.alarm_type }} alarm of {{ $labels.job }} is active."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#an-alarm-is-active

      - alert: CairnDataCorrupt
        expr: cairn_data_damaged{job=~"cairn.*"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} is quarantined."
          description: It normally repairs itself. Check its disk and memory.
          runbook: docs/operating/runbook.md#corruption-and-divergence

      - alert: CairnRepeatedRepairs
        expr: cairn_repair_backoff{job=~"cairn.*"} == 1
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has repaired its data repeatedly, and delays further repairs."
          description: Check its disk and memory, or replace the member.
          runbook: docs/operating/repair.md#repeated-repairs

      - alert: CairnFollowerLostEntries
        expr: cairn_raft_followers_lost_entries{job=~"cairn.*"} > 0
        labels: {severity: critical}
        annotations:
          summary: "A follower of {{ $labels.instance }} lost acknowledged entries."
          description: The leader's log names it. Replace that member.
          runbook: docs/operating/runbook.md#a-follower-lost-entries

      - alert: CairnSplitHistory
        expr: cairn_split_history{job=~"cairn.*"} == 1
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} and a peer hold different histories."
          description: Members started on empty or older disks. Stop the clients and choose one side.
          runbook: docs/operating/runbook.md#split-history

      - alert: CairnRequestsFailing
        expr: |
          sum by (job, instance) (rate(grpc_server_handled_total{job=~"cairn.*", grpc_type="unary",
            grpc_code=~"Unavailable|DeadlineExceeded|ResourceExhausted|Internal|DataLoss"}[5m]))
          / sum by (job, instance) (rate(grpc_server_handled_total{job=~"cairn.*", grpc_type="unary"}[5m])) > 0.05
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Over 5 % of the requests to {{ $labels.instance }} fail."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#requests-fail

      - alert: CairnSlowWatchers
        expr: etcd_debugging_mvcc_slow_watcher_total{job=~"cairn.*"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "Watchers on {{ $labels.instance }} do not keep up."
          description: Look for a stalled client.
          runbook: docs/operating/runbook.md#slow-watchers

      - alert: CairnCertificateExpiring
        expr: |
          min by (job, instance, file) (cairn_tls_certificate_warning_timestamp_seconds{job=~"cairn.*"}
            or cairn_tls_certificate_expiry_timestamp_seconds{job=~"cairn.*"} - 30 * 86400) < time()
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.file }} on {{ $labels.instance }} expires soon."
          description: Replace the file. No restart is needed.
          runbook: docs/operating/security.md#renew-revoke-rotate

      - alert: CairnTlsReloadFailing
        expr: cairn_tls_reload_failing{job=~"cairn.*"} == 1
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} cannot reload its {{ $labels.port }} TLS files."
          description: Correct them before its next restart. Its log names the error.
          runbook: docs/operating/security.md#when-a-reload-fails

      - alert: CairnAuditFailing
        expr: cairn_audit_failing{job=~"cairn.*"} == 1
        for: 1m
        labels: {severity: warning}
        annotations:
          summary: "The audit log of {{ $labels.instance }} is not written, or has lost records."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}. Check the output's free space and permissions.
          runbook: docs/operating/audit.md#when-records-are-left-out

      - alert: CairnTakeoverFailing
        expr: cairn_migration_failing{job=~"cairn.*"} == 1
        for: 1m
        labels: {severity: critical}
        annotations:
          summary: "{{ $labels.instance }} cannot follow etcd."
          description: Writes need etcd until the cut-over. Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/runbook.md#a-takeover-fails

      - alert: CairnMixedVersions
        expr: count by (job) (count by (job, version) (cairn_build_info{job=~"cairn.*"})) > 1
        for: 1h
        labels: {severity: warning}
        annotations:
          summary: "The members of {{ $labels.job }} run different versions."
          description: Bring all members to the same version.
          runbook: docs/operating/upgrades.md#rolling-upgrade

      - alert: CairnFileDescriptorsLow
        expr: process_open_fds{job=~"cairn.*"} / process_max_fds > 0.8
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} uses over 80 % of its file descriptors."
          description: Look for a client that leaks connections, or raise LimitNOFILE.
          runbook: docs/operating/runbook.md#too-many-connections

      # Before the first backup the timestamp is 0, and the age counts from the start.
      - alert: CairnBackupStale
        expr: |
          time() - (cairn_backup_last_success_timestamp_seconds{job=~"cairn.*"} > 0 or process_start_time_seconds{job=~"cairn.*"})
          > 2 * (cairn_backup_interval_seconds > 0)
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "{{ $labels.instance }} has completed no backup for two intervals."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}. Check the backup directory's free space and permissions.
          runbook: docs/operating/backups.md#when-a-backup-fails

      # Also fires if the leader lacks --archive.
      - alert: CairnArchiveStale
        expr: |
          max by (job) (cairn_archive_enabled{job=~"cairn.*"}) == 1
          unless on (job) (cairn_archive_restorable == 1 and cairn_archive_lag_seconds < 30)
        for: 5m
        labels: {severity: warning}
        annotations:
          summary: "The latest changes of {{ $labels.job }} cannot be restored from its archive."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}. Check the destination's free space, credentials and connection.
          runbook: docs/operating/backups.md#when-the-destination-fails

      - alert: CairnArchiveDamaged
        expr: cairn_archive_lost_objects{job=~"cairn.*"} > 0
        for: 10m
        labels: {severity: warning}
        annotations:
          summary: "The archive of {{ $labels.job }} has lost objects, its past or its key."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }} for the cause, and archive verify to see what can still be restored.
          runbook: docs/operating/backups.md#when-the-archive-is-damaged

      - alert: CairnArchiveFailing
        expr: increase(cairn_archive_failures_total{job=~"cairn.*"}[10m]) > 0
        for: 30m
        labels: {severity: warning}
        annotations:
          summary: "Uploads, base backups, cleanups or checks of the archive keep failing on {{ $labels.instance }}."
          description: Run cairnctl doctor with the endpoints of {{ $labels.job }}.
          runbook: docs/operating/backups.md#when-the-destination-fails
