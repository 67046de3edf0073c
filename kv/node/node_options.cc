#include "kv/node/node_options.h"

#include <sys/resource.h>

#include <algorithm>
#include <chrono>
#include <limits>

#include "cairn_version.h"
#include "kv/apply/command_keys.h"
#include "kv/apply/command_table.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/assert.h"
#include "raft/log/entropy.h"

namespace cairn::kv::node {
namespace {

constexpr std::chrono::milliseconds kTick{10};
// Allowance for a command's header, kind and version, on top of the client's request.
constexpr std::size_t kCommandOverhead = 512 << 10;

}  // namespace

raft::ReplicaOptions ReplicaOptionsOf(const Settings& settings, const Resources& resources,
                                      const DirectoryOwner& identity) {
  raft::ReplicaOptions options;
  MemoryBudgets(settings, resources).Fit(options);
  for (std::uint64_t* const bytes : {&options.snapshot_bytes, &options.max_log_bytes})
    *bytes = *bytes * resources.flush_permille / 1000;
  options.core.self = identity.member;
  options.core.seed = RandomNonZero();
  options.core.heartbeat_ticks = static_cast<int>(settings.heartbeat_interval / kTick);
  options.core.election_ticks = static_cast<int>(settings.election_timeout / kTick);
  // With its defaults, etcd leads for one to two seconds without a quorum.
  options.core.reconnect_ticks = static_cast<int>(std::chrono::milliseconds(1500) / kTick);
  // With the two election timeouts that are added, a slow commit gets at least etcd's default of 7 s.
  options.request_timeout =
      std::max(options.request_timeout, std::chrono::milliseconds(7000) - 2 * settings.election_timeout);
  options.cluster = identity.cluster;
  options.origin = RandomNonZero();
  options.core.nonce = RandomNonZero();
  options.tick = kTick;
  options.hastens_first_election = true;
  options.max_batch_hold = std::chrono::milliseconds(3);
  options.priority_of = PriorityOfCommand;
  options.keys_of = KeysOfCommand;
  options.no_op = EncodeCommand(CommandKind::kLeaseExpire, "");
  options.max_payload_bytes = settings.max_request_bytes + kCommandOverhead;
  options.max_pending_bytes = std::max(options.max_pending_bytes, 2 * options.max_payload_bytes);
  options.core.max_uncommitted_bytes =
      std::max(options.core.max_uncommitted_bytes, 2 * options.max_payload_bytes);
  options.snapshot_count = settings.snapshot_count;
  options.margin_entries = settings.snapshot_catchup_entries;
  return options;
}

raft::TransportOptions TransportOptionsOf(const Settings& settings, const Resources& resources,
                                          const DirectoryOwner& identity) {
  raft::TransportOptions options;
  MemoryBudgets(settings, resources).Fit(options);
  options.self = identity.member;
  options.cluster = identity.cluster;
  options.incarnation = identity.incarnation;
  // Independent of this member's request limit: it must replicate whatever another member has accepted.
  options.max_message_bytes = kLargestRequestBytes + kCommandOverhead + (2 << 20);
  // Operators raise the election timeout for distance.
  options.queue_delay = std::max(options.queue_delay, settings.election_timeout / 10);
  options.silence_timeout = std::max(options.silence_timeout, 2 * settings.election_timeout);
  options.hello_timeout = std::max(options.hello_timeout, settings.election_timeout);
  return options;
}

ListenAddress ListenAddressOf(const Url& url, const std::shared_ptr<tls::CredentialsSource>& tls) {
  if (url.tls) CAIRN_ASSERT(tls != nullptr, "{} has no credentials", url.text);
  // As in Go, 0.0.0.0 and :: both mean every address of both families.
  return {.host = url.IsWildcard() ? "" : url.host,
          .port = url.port,
          .tls = url.tls ? tls : nullptr,
          .path = url.path};
}

ApiOptions ApiOptionsOf(const Settings& settings, const Resources& resources) {
  ApiOptions options;
  MemoryBudgets(settings, resources).Fit(options);
  const auto cores = static_cast<std::size_t>(resources.cores);
  options.pollers = std::max<std::size_t>(1, cores / 2);
  options.readers = std::max<std::size_t>(2, cores / 2);
  options.tls_threads = std::clamp<std::size_t>(cores / 4, 1, 8);
  options.http_hosts = settings.http_hosts;
  options.http_origins = settings.http_origins;
  // The origins of this member's own status page.
  for (const std::vector<std::string>& urls :
       {settings.advertise_client_urls, TextsOf(settings.listen_client_urls),
        TextsOf(settings.listen_client_http_urls)})
    options.http_origins.insert(options.http_origins.end(), urls.begin(), urls.end());
  options.gateway = settings.gateway;
  options.ping_interval_min = settings.keepalive_min_time;
  options.keepalive_interval = settings.keepalive_interval;
  options.keepalive_timeout = settings.keepalive_timeout;
  options.max_calls_per_connection = settings.max_concurrent_streams;
  options.build_version = CAIRN_VERSION;
  options.build_commit = BuildCommit();
  options.wall_clock = RevisionClock::Read;
  options.max_request_bytes = settings.max_request_bytes;
  options.max_txn_ops = settings.max_txn_ops;
  options.quota_bytes = settings.quota_bytes;
  options.election_timeout = 2 * settings.election_timeout;
  // As in etcd, the minimum TTL lets a lease survive an election.
  const auto election = std::chrono::ceil<std::chrono::seconds>(settings.election_timeout * 3 / 2);
  options.min_lease_ttl_seconds = std::max<std::int64_t>(options.min_lease_ttl_seconds, election.count());
  return options;
}

DatabaseOptions DatabaseOptionsOf(const Settings& settings, const Resources& resources) {
  DatabaseOptions options;
  MemoryBudgets(settings, resources).Fit(options);
  options.store.flush_permille = resources.flush_permille;
  if (settings.disk_low_bytes) {
    options.store.scratch_reserve_bytes =
        std::max(2 * *settings.disk_low_bytes, options.store.scratch_reserve_bytes / 4);
  }
  return options;
}

HubOptions WatchOptionsOf(const Settings& settings, const Resources& resources) {
  HubOptions options;
  MemoryBudgets(settings, resources).Fit(options);
  options.fragment_bytes = ApiOptionsOf(settings, resources).receive_limit();
  options.seed = RandomNonZero();
  options.max_key_bytes = std::max<std::size_t>(settings.max_request_bytes, 1024);
  options.progress_interval = settings.watch_progress_interval;
  return options;
}

api::Acceptor::Options PeerListenerOf(const std::vector<Url>& urls,
                                      const std::shared_ptr<tls::CredentialsSource>& tls) {
  api::Acceptor::Options options;
  // Half-open connections use descriptors that are set aside for the log and the store.
  options.max_half_open = 64;
  if (rlimit limit{}; ::getrlimit(RLIMIT_NOFILE, &limit) == 0) {
    // Peers get a higher limit than clients, but the last descriptors stay free for files.
    const int all = static_cast<int>(std::min<rlim_t>(limit.rlim_cur, std::numeric_limits<int>::max()));
    options.max_descriptor = all - std::min(all / 8, 128);
  }
  options.on_exhausted = [warning =
                              std::make_shared<LimitedWarning>("the peer port cannot accept connections")](
                             const std::string& cause) { warning->Log(cause); };
  for (const Url& url : urls) options.listen.emplace_back(ListenAddressOf(url, tls)).serves_http = false;
  return options;
}

}  // namespace cairn::kv::node
