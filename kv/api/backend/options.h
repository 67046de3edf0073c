#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <string>
#include <vector>

#include "kv/api/port/net/listen_address.h"
#include "kv/model/stamp.h"
#include "kv/store/response/response_memory.h"

namespace cairn::kv {

namespace api {
class MetricFamilies;
}

// Listeners, limits and timeouts of the ApiServer.
struct ApiOptions {
  std::vector<ListenAddress> listen;

  std::vector<ListenAddress> listen_probes;  // Separate listeners for /metrics and health checks.

  // Adds the owner's metrics to each scrape. Any thread; must not block.
  std::function<void(api::MetricFamilies&)> add_metrics = nullptr;

  // The allowed Host names and CORS origins of requests other than gRPC. "*" allows all.
  std::vector<std::string> http_hosts = {"*"};
  std::vector<std::string> http_origins = {};
  bool gateway = true;  // Enables the JSON gateway.

  std::string build_version = "0";  // For the metric cairn_build_info.
  std::string build_commit = "unknown";

  std::size_t max_request_bytes = 1536 << 10;  // Limit of an encoded proposal.
  // Limit of any received gRPC message.
  [[nodiscard]] std::size_t receive_limit() const { return max_request_bytes + (512 << 10); }
  // Messages up to twice the limit must reach the service for its error text; base64 adds a third.
  [[nodiscard]] std::size_t json_limit() const { return 2 * receive_limit() / 3 * 4 + (64 << 10); }
  std::int64_t max_txn_ops = 128;  // Per list of a transaction; nested ones share it.
  std::int64_t quota_bytes = 0;    // 0: no quota.

  // Shorter TTLs are raised to this.
  std::int64_t min_lease_ttl_seconds = 2;
  std::size_t max_leases = 2'000'000;  // Checked ten times a second, so a burst of grants can exceed it.
  // Likewise. It is half of what the applier allows, so that one client cannot use up the others' sessions.
  std::size_t max_sessions = 50'000;

  // Limit for a Range or read-only transaction; a larger response fails with ResourceExhausted.
  std::size_t max_response_bytes = kMaxResponseBytes;
  // Budgets for all responses being built or sent: memory, then temporary files. Unused with
  // ApiDependencies::response_memory.
  std::size_t max_response_bytes_in_flight = std::size_t{512} << 20;
  std::uint64_t max_spill_bytes = SpillFiles::kDefaultMaxBytes;
  // A large response still unread after this time is cancelled if another needs its space. A chunk of a
  // stream that pins a view of the store is always cancelled.
  std::chrono::milliseconds large_response_deadline = std::chrono::seconds(60);
  // Unary requests being served, and their bytes; beyond either, requests wait (RequestQueue).
  std::size_t max_requests_in_flight = 16384;
  std::size_t max_request_bytes_in_flight = std::size_t{256} << 20;
  std::size_t max_waiting_requests = 65536;  // Beyond this "too many requests".
  // How long a request without `hasleader` waits for a leader, and any request for an overloaded one: etcd's
  // default request timeout.
  std::chrono::milliseconds leader_timeout = std::chrono::seconds(7);
  // Timeout of a membership change; covers an election and a commit.
  std::chrono::milliseconds membership_timeout = std::chrono::seconds(7);
  // Streams open at once; beyond this "too many requests".
  std::size_t max_streams = 1'000'000;
  std::size_t max_json_calls = 65536;  // Likewise.
  // HTTP/2's limit on concurrent streams. A client that ignores it is disconnected.
  int max_calls_per_connection = 65536;
  // A client that pings more often is disconnected. Go's clients ping every 10 s, idle watches too.
  std::chrono::milliseconds ping_interval_min = std::chrono::seconds(5);
  // As in Http2Port.
  std::chrono::milliseconds keepalive_interval = std::chrono::hours(2);
  std::chrono::milliseconds keepalive_timeout = std::chrono::seconds(20);
  // For HTTP/2 streams and their buffered input (Http2Port).
  std::size_t http2_memory_bytes = std::size_t{1} << 30;
  // Connections whose protocol is not yet known. The descriptor limit bounds the others.
  std::size_t max_half_open_connections = 1024;
  std::chrono::milliseconds half_open_deadline = std::chrono::seconds(10);
  std::size_t max_http_connections = 4096;
  std::size_t http_buffer_bytes = 64 << 20;  // For the gateway's request bodies, and again for other buffers.

  // How long Drain() holds responses before it sends GOAWAY, whatever its deadline.
  std::chrono::milliseconds goaway_delay{20};
  // How long it waits for transfers in flight: etcd's default request timeout.
  std::chrono::milliseconds transfer_timeout = std::chrono::seconds(7);
  std::chrono::milliseconds election_timeout{600};  // The longest: twice --election-timeout.
  // The least time without a leader after which a watch is told so, as with etcd's defaults. It also covers
  // the replacement of a silent peer stream.
  std::chrono::milliseconds min_stream_grace = std::chrono::seconds(3);

  // Thread counts, each at least 1. A member derives them from its cores.
  std::size_t pollers = 1;  // Serve gRPC.
  std::size_t readers = 2;  // For long reads. Half as many check passwords.
  std::size_t tls_threads = 1;

  WallClock wall_clock = NoWallClock;  // For the times of revisions.
  // For the TTLs in responses.
  std::function<std::chrono::steady_clock::time_point()> lease_clock = std::chrono::steady_clock::now;
};

}  // namespace cairn::kv
