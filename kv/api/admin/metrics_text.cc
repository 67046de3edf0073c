#include "kv/api/admin/metrics_text.h"

#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <numeric>
#include <span>
#include <vector>

#include "kv/api/admin/metric_families.h"
#include "kv/api/admin/process_stats.h"
#include "kv/api/services/maintenance_service.h"
#include "kv/model/etcd_version.h"
#include "raft/log/full_disk.h"

namespace cairn::kv::api {
namespace {

using prometheus::MetricType;

std::string Hex(std::uint64_t id) { return fmt::format("{:x}", id); }

std::vector<double> Exponential(double first, double factor, int count) {
  std::vector<double> bounds;
  for (int i = 0; i < count; ++i, first *= factor) bounds.push_back(first);
  return bounds;
}

// etcd's alert on slow calls covers every `unary` method but Defragment. It is silent on etcd only because
// etcd exports no durations by default.
bool IsLongUnary(const Method& method) { return method.slow || method.waits(); }

void AddRpc(const Backend& backend, MetricFamilies& out) {
  std::vector<RpcMetrics::PerMethod> methods;
  std::vector<Labels> labels;
  const std::vector<const Method*>& rows = backend.methods.of_clients();
  for (const Method* const row : rows) {
    const Method& method = *row;
    methods.push_back(backend.metrics.Read(method));
    labels.push_back({{"grpc_type", std::string(RpcTypeName(method.type))},
                      {"grpc_service", std::string(method.service)},
                      {"grpc_method", std::string(method.name)}});
  }
  out.Begin("grpc_server_started_total", "RPCs started.", MetricType::Counter);
  for (std::size_t i = 0; i < rows.size(); ++i) out.AddCounter(methods[i].started, labels[i]);
  out.Begin("grpc_server_handled_total", "RPCs finished, by code.", MetricType::Counter);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    Labels with_code = labels[i];
    with_code.emplace_back("grpc_code", "");
    for (std::size_t code = 0; code < RpcMetrics::kCodes; ++code) {
      with_code.back().second = kCodeNames[code];
      out.AddCounter(methods[i].handled[code], with_code);
    }
  }
  out.Begin("grpc_server_msg_received_total", "Messages received.", MetricType::Counter);
  for (std::size_t i = 0; i < rows.size(); ++i) out.AddCounter(methods[i].messages_received, labels[i]);
  out.Begin("grpc_server_msg_sent_total", "Messages sent.", MetricType::Counter);
  for (std::size_t i = 0; i < rows.size(); ++i) out.AddCounter(methods[i].messages_sent, labels[i]);
  out.Begin("grpc_server_handling_seconds",
            "Time from the arrival of an RPC to its response. Locks and other calls that are slow by design "
            "have the type `long_unary`.",
            MetricType::Histogram);
  for (std::size_t i = 0; i < rows.size(); ++i) {
    // Empty histograms of the other methods would be half of the response.
    if (methods[i].started == 0 && rows[i]->service != services::kKv) continue;
    if (IsLongUnary(*rows[i])) labels[i].front().second = "long_unary";
    out.AddHistogram(RpcMetrics::kBuckets, methods[i].durations, methods[i].seconds, labels[i]);
  }
  out.Begin("etcd_server_client_requests_total", "Requests by the API version that the client named.",
            MetricType::Counter);
  for (const RpcMetrics::ClientVersion& client : backend.metrics.ReadClients()) {
    out.AddCounter(client.unary, {{"type", "unary"}, {"client_api_version", client.version}});
    out.AddCounter(client.stream, {{"type", "stream"}, {"client_api_version", client.version}});
  }
  out.Counter("etcd_network_client_grpc_received_bytes_total", "Bytes of messages from clients.",
              backend.metrics.bytes_received());
  out.Counter("etcd_network_client_grpc_sent_bytes_total", "Bytes of messages to clients.",
              backend.metrics.bytes_sent());
}

// etcd's name for a request that it reads from the store or proposes; empty for the others.
std::string RequestTypeOf(const Method& method) {
  const std::string name(method.name);
  if (method.is_served_as_stream()) return "";
  if (method.service == services::kKv) return name == "Compact" ? "Compaction" : name;
  if (method.service == services::kAuth) return name.starts_with("Auth") ? name : "Auth" + name;
  return name == "LeaseGrant" || name == "LeaseRevoke" || name == "Alarm" ? name : "";
}

// The series of the KV service are there from the start, the others once they have a sample.
void AddRequestDurations(const Backend& backend, MetricFamilies& out) {
  out.Begin("etcd_server_request_duration_seconds",
            "Time to serve a request, by type. A write that was applied counts as a success.",
            MetricType::Histogram);
  const auto add = [&](std::size_t index, const std::string& type, bool always) {
    for (const bool success : {false, true}) {
      const RpcMetrics::RequestDurations served = backend.metrics.ReadServed(index, success);
      if (!always && std::reduce(served.counts.begin(), served.counts.end()) == 0) continue;
      out.AddHistogram(RpcMetrics::kRequestBuckets, served.counts, served.seconds,
                       {{"success", success ? "true" : "false"}, {"type", type}});
    }
  };
  add(RpcMetrics::kReadOnlyTxn, "ReadonlyTxn", true);
  for (const Method* const method : backend.methods.of_clients()) {
    const std::string type = RequestTypeOf(*method);
    if (!type.empty()) add(method->index, type, method->service == services::kKv);
  }
}

// etcd's threshold is 100 ms; this uses the next bucket boundary.
std::uint64_t SlowApplies(const raft::ReplicaMetrics& replica) {
  constexpr std::uint64_t kSlowMicros = 100'000;
  std::uint64_t slow = 0;
  for (std::size_t i = 1; i < raft::DurationHistogram::kBuckets; ++i) {
    if (raft::DurationHistogram::UpperMicros(i - 1) >= kSlowMicros) slow += replica.apply_batch.count(i);
  }
  return slow;
}

void AddAuth(const Backend& backend, MetricFamilies& out) {
  const std::shared_ptr<const auth::State> state = backend.access.state();
  const AuditLog* const audit_log = backend.deps.auth.audit_log;
  out.Gauge("etcd_debugging_auth_revision", "The revision of the users and roles.",
            static_cast<double>(state->revision));
  out.Gauge("cairn_auth_enabled", "1 if authentication is enabled.", state->enabled ? 1 : 0);
  out.Counter("cairn_auth_denials_total",
              "Failed logins, and requests denied for their token or permissions.", backend.access.denials());
  out.Counter("cairn_audit_records_dropped_total",
              "Audit records left out for the rate limit or a failing output.",
              audit_log == nullptr ? 0 : audit_log->dropped());
  out.Gauge("cairn_audit_failing",
            "1 while an output of the audit log fails, and for an hour after it lost records.",
            audit_log != nullptr && !audit_log->problem().empty() ? 1 : 0);
}

void AddTolerance(const Backend& backend, MetricFamilies& out) {
  const raft::GroupStatus raft = backend.deps.group.status();
  const std::shared_ptr<const Alarms> alarms = backend.deps.alarms();
  const raft::TransportStats transport =
      backend.deps.metrics.transport ? backend.deps.metrics.transport() : raft::TransportStats{};
  const auto is_available = [&](raft::NodeId id) {
    const auto peer = std::ranges::find(transport.peers, id, &raft::PeerStats::id);
    const auto follower = std::ranges::find(raft.followers, id, &raft::FollowerStatus::id);
    return (id == raft.self ? !raft.disk_stalled : peer != transport.peers.end() && peer->connected) &&
           (follower == raft.followers.end() || follower->active) &&
           std::ranges::count(raft.lost_acknowledged, id) == 0 &&
           std::ranges::count(alarms->low_on_disk, id) == 0 &&
           std::ranges::count(alarms->quarantined, id) == 0;
  };
  const auto spare =
      std::ranges::count_if(raft.config.voters, is_available) - (std::ssize(raft.config.voters) / 2 + 1);
  out.Gauge("cairn_failure_tolerance",
            "How many more voters may fail. It counts those that this member reaches, and that have intact "
            "data and free space.",
            raft.leader && spare > 0 ? static_cast<double>(spare) : 0);
}

void AddServer(const Backend& backend, MetricFamilies& out) {
  const raft::GroupStatus raft = backend.deps.group.status();
  static const raft::ReplicaMetrics kNothing;
  const raft::ReplicaMetrics& replica =
      backend.deps.metrics.replica != nullptr ? *backend.deps.metrics.replica : kNothing;
  const std::string self = Hex(backend.deps.identity.member_id);
  const std::shared_ptr<const Alarms> alarms = backend.deps.alarms();

  out.Gauge("etcd_server_has_leader", "1 if a leader is known.", raft.leader ? 1 : 0);
  out.Gauge("etcd_server_is_leader", "1 on the leader.", raft.is_leader() ? 1 : 0);
  out.Gauge("etcd_server_is_learner", "1 on a learner.", backend.IsLearner() ? 1 : 0);
  out.Counter("etcd_server_leader_changes_seen_total", "Leader changes seen since the start.",
              raft.leader_changes);
  out.Gauge("etcd_server_id", "Always 1; the label has this member's ID.", 1, {{"server_id", self}});
  out.Gauge("etcd_server_version", "The version of etcd's API that is served.", 1,
            {{"server_version", std::string(kEtcdVersion)}});
  out.Gauge("cairn_cluster_version", "The cluster version in force.", backend.deps.cluster.version());
  out.Gauge("etcd_cluster_version", "The version that all members have.", 1,
            {{"cluster_version", std::string(kEtcdApiVersion)}});
  out.Gauge("etcd_server_proposals_committed_total", "Raft's commit index.",
            static_cast<double>(raft.commit.value()));
  out.Gauge("etcd_server_proposals_applied_total", "Raft's applied index.",
            static_cast<double>(raft.applied.value()));
  out.Gauge("etcd_server_proposals_pending", "Proposals in flight on this member.",
            static_cast<double>(raft.pending_proposals));
  out.Counter("etcd_server_proposals_failed_total", "Proposals that failed in Raft.",
              replica.proposals_failed);
  out.Counter("etcd_server_heartbeat_send_failures_total", "Heartbeats sent too late by a leader.",
              replica.heartbeat_send_failures);
  out.Counter("etcd_server_slow_read_indexes_total", "ReadIndex requests that took over an election timeout.",
              replica.slow_read_indexes);
  out.Counter("etcd_server_read_indexes_failed_total", "Linearizable reads that got no read index.",
              replica.reads_failed);
  out.Counter("etcd_server_slow_apply_total", "Batches that took longer than 131 ms to apply.",
              SlowApplies(replica));
  out.Gauge("etcd_server_quota_backend_bytes",
            "The size quota; without one, the size that free disk space allows.",
            static_cast<double>(ReportedQuota(backend)));
  out.Begin("etcd_debugging_server_alarms", "1 for every active alarm.", MetricType::Gauge);
  for (const Alarm& alarm : alarms->Reported()) {
    out.AddGauge(1, {{"server_id", Hex(alarm.member)}, {"alarm_type", std::string(NameOf(alarm.type))}});
  }
  const CorruptionState* corruption_state = backend.deps.corruption_state;
  out.Gauge("cairn_data_damaged", "1 if this member has found its data corrupt and is quarantined.",
            corruption_state != nullptr && corruption_state->is_corrupt() ? 1 : 0);
  out.Begin("cairn_disk_low", "1 for every member that is low on disk space.", MetricType::Gauge);
  for (const raft::NodeId id : alarms->low_on_disk) {
    out.AddGauge(1, {{"server_id", Hex(id.value())}});
  }
  out.Gauge("cairn_disk_write_waits", "1 while a write of this member waits for space, quota or inodes.",
            files::WaitingCall().empty() ? 0 : 1);
  out.Gauge("cairn_growth_refused", "1 while puts are rejected because no majority of voters has free space.",
            alarms->DisksAreLow(backend.deps.members()->config) ? 1 : 0);
  out.Counter("etcd_server_health_success", "/health said true.", backend.metrics.health_successes());
  out.Counter("etcd_server_health_failures", "/health said false.", backend.metrics.health_failures());

  out.Counter("cairn_raft_read_rounds_total", "ReadIndex rounds requested.", replica.read_indexes);
  out.Counter("cairn_raft_proposals_forwarded_total", "Proposals forwarded to the leader.",
              replica.proposals_forwarded);
  out.Counter("cairn_raft_forwards_refused_total", "Forwarded proposals that the receiver refused.",
              replica.forwards_rejected);
  out.Counter("cairn_raft_peer_messages_dropped_total",
              "Peer messages dropped because the receive queue was full.", replica.peer_messages_dropped);
  out.Gauge("cairn_raft_followers_lost_entries",
            "On the leader: followers whose log lacks what they had acknowledged.",
            static_cast<double>(raft.lost_acknowledged.size()));
  out.Gauge("cairn_raft_throttled",
            "On the leader: 1 while writes are throttled for a lagging follower or a compaction backlog.",
            static_cast<double>(replica.throttled.load(std::memory_order_relaxed)));
  out.Counter("cairn_raft_commits_contradicting_total",
              "Committed entries that claim to be proposals of this member and are not.",
              replica.commits_contradicting);
  out.Counter("cairn_raft_snapshot_points_total", "Flushes that allowed the log to be released.",
              replica.snapshot_points);
  out.Counter("cairn_raft_snapshots_installed_total", "Snapshots that replaced this member's state.",
              replica.snapshots_installed);
  out.Gauge("cairn_raft_log_bytes", "Size of the log on disk.",
            static_cast<double>(replica.log_bytes_on_disk.load(std::memory_order_relaxed)));
}

void AddDuration(MetricFamilies& out, const std::string& name, const std::string& help,
                 const raft::DurationHistogram* durations) {
  constexpr std::size_t kBuckets = raft::DurationHistogram::kBuckets;
  std::array<double, kBuckets - 1> bounds{};
  std::array<std::uint64_t, kBuckets> counts{};
  for (std::size_t i = 0; i + 1 < kBuckets; ++i) {
    bounds[i] = static_cast<double>(raft::DurationHistogram::UpperMicros(i)) / 1e6;
  }
  double sum = 0;
  if (durations != nullptr) {
    for (std::size_t i = 0; i < kBuckets; ++i) counts[i] = durations->count(i);
    sum = static_cast<double>(durations->sum_micros()) / 1e6;
  }
  out.Begin(name, help, MetricType::Histogram);
  out.AddHistogram(bounds, counts, sum, {});
}

void AddDisk(const Backend& backend, MetricFamilies& out) {
  const raft::ReplicaMetrics* replica = backend.deps.metrics.replica;
  AddDuration(out, "etcd_disk_wal_fsync_duration_seconds",
              "Duration of a group commit to the log, fdatasync included.",
              replica != nullptr ? &replica->log_write : nullptr);
  AddDuration(out, "etcd_disk_backend_commit_duration_seconds",
              "Time to apply one batch of entries to the store.",
              replica != nullptr ? &replica->apply_batch : nullptr);
  AddDuration(out, "etcd_disk_backend_snapshot_duration_seconds", "Duration of a backup, transfer included.",
              &backend.backup_durations);
  AddDuration(out, "etcd_disk_backend_defrag_duration_seconds", "Duration of a defragmentation.",
              &backend.defragmentations);
  const std::uint64_t written =
      replica != nullptr ? replica->log_bytes_written.load(std::memory_order_relaxed) : 0;
  out.Gauge("etcd_disk_wal_write_bytes_total", "Bytes written to the log.", static_cast<double>(written));
}

// Exports each count under its etcd 3.5 name, and under its 3.4 name for older dashboards.
void AddOperations(const Backend& backend, MetricFamilies& out) {
  const auto add = [&out](std::string_view name, const std::string& help, std::uint64_t count) {
    out.Counter(fmt::format("etcd_mvcc_{}_total", name), help, count);
    out.Counter(fmt::format("etcd_debugging_mvcc_{}_total", name), help, count);
  };
  const OperationCounts& counts = backend.deps.reader.operation_counts();
  add("put", "Puts applied, also in transactions.", counts.puts);
  add("delete", "Deletions applied, also in transactions, and keys deleted with their lease.",
      counts.deletes);
  add("range", "Reads of this member's store, including the comparisons of transactions.", counts.ranges);
  add("txn", "Groups of two or more operations; a write's comparisons are a group of their own.",
      counts.txns);
}

void AddStore(const Backend& backend, MetricFamilies& out) {
  const Reader& reader = backend.deps.reader;
  const Reader::Sizes sizes = reader.sizes();
  const Hub::Counts watches = backend.deps.hub.counts();
  out.Gauge("etcd_mvcc_db_total_size_in_bytes", "Bytes allocated by the store.",
            static_cast<double>(sizes.allocated));
  out.Gauge("etcd_debugging_mvcc_db_total_size_in_bytes",
            "Bytes allocated by the store; the name up to etcd 3.4.", static_cast<double>(sizes.allocated));
  out.Gauge("etcd_mvcc_db_total_size_in_use_in_bytes",
            "Bytes allocated by the store, without the records that a compaction has made dead.",
            static_cast<double>(sizes.in_use));
  AddOperations(backend, out);
  out.Gauge("etcd_debugging_mvcc_keys_total", "Live keys.", static_cast<double>(sizes.keys));
  out.Gauge("etcd_debugging_mvcc_current_revision", "The store's revision.",
            static_cast<double>(reader.current_revision().value()));
  out.Gauge("etcd_debugging_mvcc_compact_revision", "The oldest revision that can be read; -1: all.",
            static_cast<double>(reader.compacted_revision().value()));
  out.Gauge("etcd_debugging_mvcc_watch_stream_total", "Watch streams.", static_cast<double>(watches.streams));
  out.Gauge("etcd_debugging_mvcc_watcher_total", "Watches.", static_cast<double>(watches.watchers));
  out.Gauge("etcd_debugging_mvcc_slow_watcher_total", "Watches that read from the history.",
            static_cast<double>(watches.slow_watchers));
  out.Counter("etcd_debugging_mvcc_events_total", "Events sent to watchers.", watches.events_sent);
  out.Gauge("cairn_watch_ring_bytes", "Recent revisions kept for watchers.",
            static_cast<double>(watches.ring_bytes));
}

void AddLeases(const Backend& backend, MetricFamilies& out) {
  static const LeaseCounts kNothing;
  const LeaseCounts& counts =
      backend.deps.metrics.lease_counts != nullptr ? *backend.deps.metrics.lease_counts : kNothing;
  out.Counter("etcd_debugging_lease_granted_total", "Leases granted.", counts.granted);
  out.Counter("etcd_debugging_lease_renewed_total", "Lease renewals that this member served.",
              counts.renewed + backend.lease_promises.renewed_by_calls());
  out.Counter("etcd_debugging_lease_revoked_total", "Leases ended, expired ones included.", counts.revoked);
  out.Counter("etcd_debugging_server_lease_expired_total", "Leases that this member expired as the leader.",
              counts.expired);
  out.Gauge("cairn_leases", "Active leases.", static_cast<double>(backend.deps.reader.sizes().leases));
}

void AddPeers(const Backend& backend, MetricFamilies& out) {
  const raft::TransportStats stats =
      backend.deps.metrics.transport ? backend.deps.metrics.transport() : raft::TransportStats{};
  const std::string self = Hex(backend.deps.identity.member_id);
  // One family after the other, each with a series for every peer.
  const auto counters = [&](const std::string& name, const std::string& help, const std::string& label,
                            std::uint64_t raft::PeerStats::* field) {
    out.Begin(name, help, MetricType::Counter);
    for (const raft::PeerStats& peer : stats.peers) {
      out.AddCounter(peer.*field, {{label, Hex(peer.id.value())}});
    }
  };
  counters("etcd_network_peer_received_bytes_total", "Bytes from a peer.", "From",
           &raft::PeerStats::bytes_received);
  counters("etcd_network_peer_sent_bytes_total", "Bytes to a peer.", "To", &raft::PeerStats::bytes_sent);
  counters("etcd_network_peer_sent_failures_total", "Messages to a peer that were dropped before sending.",
           "To", &raft::PeerStats::messages_dropped);
  counters("etcd_network_peer_received_failures_total", "Streams of a peer that broke.", "From",
           &raft::PeerStats::streams_broken);
  out.Begin("etcd_network_disconnected_peers_total", "Streams of a peer that broke.", MetricType::Counter);
  for (const raft::PeerStats& peer : stats.peers) {
    out.AddCounter(peer.streams_broken, {{"Local", self}, {"Remote", Hex(peer.id.value())}});
  }
  out.Begin("etcd_network_active_peers", "1 if the stream to a peer is up.", MetricType::Gauge);
  for (const raft::PeerStats& peer : stats.peers) {
    out.AddGauge(peer.connected ? 1 : 0, {{"Local", self}, {"Remote", Hex(peer.id.value())}});
  }
  out.Begin("etcd_network_known_peers", "1 for every member, this one included.", MetricType::Gauge);
  out.AddGauge(1, {{"Local", self}, {"Remote", self}});
  for (const raft::PeerStats& peer : stats.peers) {
    out.AddGauge(1, {{"Local", self}, {"Remote", Hex(peer.id.value())}});
  }
  const double first = std::chrono::duration<double>(raft::RoundTripHistogram::kFirstBound).count();
  const std::vector<double> bounds = Exponential(first, 2, raft::RoundTripHistogram::kBuckets - 1);
  out.Begin("etcd_network_peer_round_trip_time_seconds", "Round trips to a peer.", MetricType::Histogram);
  for (const raft::PeerStats& peer : stats.peers) {
    out.AddHistogram(bounds, peer.round_trip.counts,
                     static_cast<double>(peer.round_trip.sum_microseconds) / 1e6,
                     {{"To", Hex(peer.id.value())}});
  }
  out.Counter("cairn_snapshots_sent_total", "Snapshots sent to peers.", stats.snapshots.sent);
  out.Counter("cairn_snapshots_send_failed_total", "Snapshot transfers that failed.",
              stats.snapshots.send_failures);
  out.Counter("cairn_snapshots_received_total", "Snapshots received.", stats.snapshots.received);
  out.Counter("cairn_strangers_refused_total", "Peer streams refused because the sender is not a member.",
              stats.handshakes_rejected);
}

// Without user names, because a scrape needs no login.
void AddLimits(const Backend& backend, MetricFamilies& out) {
  const auto reports = backend.limits.Reports();
  out.Begin("cairn_limit_rejections_total", "Requests that a shared limit rejected or held back.",
            MetricType::Counter);
  for (const auto& [name, report] : reports)
    out.AddCounter(report.state.rejections, {{"limit", std::string(name)}});
  out.Begin("cairn_limit_shortage",
            "1 while a shared limit is nearly used up, and for a minute after a rejection; `client` holds "
            "the most.",
            MetricType::Gauge);
  for (const auto& [name, report] : reports) {
    out.AddGauge(report.is_short ? 1 : 0,
                 {{"client", report.is_short ? report.state.host : ""}, {"limit", std::string(name)}});
  }
}

void AddProcess(const Backend& backend, MetricFamilies& out) {
  const ProcessStats stats = ReadProcessStats();
  out.Gauge("process_resident_memory_bytes", "Resident memory.", static_cast<double>(stats.resident_bytes));
  out.Gauge("process_virtual_memory_bytes", "Virtual memory.", static_cast<double>(stats.virtual_bytes));
  out.Begin("process_cpu_seconds_total", "User and system time.", MetricType::Counter);
  out.AddSeconds(stats.cpu_seconds);
  out.Gauge("process_open_fds", "Open descriptors.", static_cast<double>(stats.open_fds));
  out.Gauge("process_max_fds", "The limit of open descriptors.", static_cast<double>(stats.max_fds));
  out.Gauge("process_start_time_seconds", "Start of the process since the epoch.", stats.start_time_seconds);
  out.Gauge("os_fd_used", "Open descriptors.", static_cast<double>(stats.open_fds));
  out.Gauge("os_fd_limit", "The limit of open descriptors.", static_cast<double>(stats.max_fds));
  out.Gauge("cairn_build_info", "Always 1; the label has cairn's version.", 1,
            {{"version", backend.options.build_version}});
  out.Gauge("cairn_requests_in_flight", "Unary requests in flight.",
            static_cast<double>(backend.pending_calls.value()));
  out.Counter("cairn_calls_gone_total",
              "Unary calls and streamed ranges whose client cancelled or disconnected before the response.",
              backend.metrics.cancelled());
  out.Gauge("cairn_request_bytes_in_flight", "Bytes of unary requests in flight.",
            static_cast<double>(backend.request_bytes_in_flight.load(std::memory_order_relaxed)));
  out.Gauge("cairn_response_bytes_in_flight", "Memory of responses being built and sent.",
            static_cast<double>(backend.response_memory.held()));
  out.Gauge("cairn_requests_waiting", "Unary requests that wait for others to finish.",
            static_cast<double>(backend.requests.waiting()));
  out.Gauge("cairn_spill_bytes", "Bytes of responses and waiting requests in temporary files.",
            static_cast<double>(backend.response_memory.files().bytes()));
  out.Counter("cairn_spill_shortages_total", "Checks that found no space in memory or in temporary files.",
              backend.response_memory.files().shortages());
  out.Gauge("cairn_streams", "Open gRPC streams.",
            static_cast<double>(backend.streams.load(std::memory_order_relaxed)));
}

}  // namespace

std::string MetricsText(const Backend& backend, HttpPort port) {
  MetricFamilies out(port);
  AddServer(backend, out);
  AddAuth(backend, out);
  AddTolerance(backend, out);
  AddDisk(backend, out);
  AddStore(backend, out);
  AddLeases(backend, out);
  AddPeers(backend, out);
  AddRpc(backend, out);
  AddRequestDurations(backend, out);
  AddTlsMetrics(backend.deps.metrics.tls_sources(), out);
  AddLimits(backend, out);
  AddProcess(backend, out);
  if (backend.options.add_metrics) backend.options.add_metrics(out);
  return out.Serialize();
}

}  // namespace cairn::kv::api
