#pragma once

#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <vector>

#include "kv/api/net/listen_address.h"
#include "kv/store/response/answer_memory.h"
#include "raft/transport/peer_url.h"

namespace cairn::v1 {
class MemberDetails;
}

namespace cairn::kv {

namespace api {
class MetricFamilies;
}

struct ApiOptions {
  std::vector<ListenAddress> listen;

  std::vector<ListenAddress> listen_probes;  // For /metrics and what tells of health, apart from clients.

  std::vector<ListenAddress> listen_peers = {};        // Only for diagnosis: the node opens them.
  raft::TlsCredentialsFor peer_credentials = nullptr;  // For calls to other members.

  // Adds the owner's metrics to each scrape. Any thread; must not block.
  std::function<void(api::MetricFamilies&)> add_metrics = nullptr;
  std::function<void(cairn::v1::MemberDetails&)> add_details = nullptr;  // The same for each Diagnose.

  // As in kv/telemetry/profile/profiler.h.
  struct Profiler {
    absl::StatusOr<std::string> (*cpu)(absl::FunctionRef<void()> wait);
    absl::StatusOr<std::string> (*heap)();
  };
  std::optional<Profiler> profiler = std::nullopt;  // Enables /debug/pprof. Needs ApiDependencies::tracer.

  // Of requests over HTTP/1.1, which is what browsers speak: the names that they may call us by, and the
  // origins whose pages may read the answers. "*" is anything.
  std::vector<std::string> http_hosts = {"*"};
  std::vector<std::string> http_origins = {"*"};
  bool gateway = true;  // Whether there is one.

  std::string etcd_version = "3.6.0";  // What Status and /version report: three integers, no suffix.
  std::string build_version = "0";     // Ours, for the metric cairn_build_info.
  std::string build_commit = "unknown";

  std::size_t max_request_bytes = 1536 << 10;  // An encoded proposal; more is "request is too large".
  // What a gRPC message may have, whatever is in it.
  [[nodiscard]] std::size_t receive_limit() const { return max_request_bytes + (512 << 10); }
  std::int64_t max_txn_ops = 128;  // Per list of a transaction; nested ones share it.
  std::int64_t quota_bytes = 0;    // 0: there is none.

  // A lease is granted for so long at least.
  std::int64_t min_lease_ttl_seconds = 2;
  std::size_t max_leases = 2'000'000;  // Checked ten times a second, so a burst of grants can exceed it.

  // Of one Range or read-only transaction; a larger answer is refused with ResourceExhausted.
  std::size_t max_response_bytes = kMaxAnswerBytes;
  // Memory of all responses being built and sent, and the temporary files that large ones use beyond it. Not
  // used with ApiDependencies::answers.
  std::size_t max_response_bytes_in_flight = std::size_t{512} << 20;
  std::uint64_t max_spill_bytes = SpillFiles::kDefaultMaxBytes;
  // A large response that its client has not taken by then is cancelled if another one needs its space. A
  // chunk of a stream that holds a view of the store is cancelled in any case.
  std::chrono::milliseconds large_answer_deadline = std::chrono::seconds(60);
  // Unary requests being served, and their bytes; beyond either, requests wait (RequestQueue).
  std::size_t max_requests_in_flight = 16384;
  std::size_t max_request_bytes_in_flight = std::size_t{256} << 20;
  std::size_t max_waiting_requests = 65536;  // Beyond this "too many requests".
  // How long a request without `hasleader` waits for a leader, and any request for an overloaded one: etcd's
  // default request timeout.
  std::chrono::milliseconds leader_timeout = std::chrono::seconds(7);
  // For a change of membership: an election, and the log's way to a majority.
  std::chrono::milliseconds membership_budget = std::chrono::seconds(7);
  // Streams open at once; beyond this "too many requests".
  std::size_t max_streams = 1'000'000;
  // Calls open at once on one connection; a client that knows HTTP/2 waits, any other is disconnected.
  int max_calls_per_connection = 65536;
  // A client that pings more often is disconnected. Go's clients ping every 10 s, idle watches too.
  std::chrono::milliseconds ping_interval_min = std::chrono::seconds(5);
  // What gRPC may hold for all connections together before it takes streams and connections away.
  std::size_t grpc_memory_bytes = std::size_t{1} << 30;
  // Large connections are bounded by the file limit; these have not yet said what they speak.
  std::size_t max_half_open_connections = 1024;
  std::chrono::milliseconds half_open_deadline = std::chrono::seconds(10);
  std::size_t max_http_connections = 4096;
  std::size_t http_buffer_bytes = 64 << 20;  // For the gateway's request bodies, and again for other buffers.

  // How long Drain(), whatever its deadline, holds answers back before it says goodbye. What clients sent
  // before has arrived after this time, on any network that a cluster's clients are near to; what has not is
  // answered with an error, as if the member had died.
  std::chrono::milliseconds goodbye_pause{20};
  std::chrono::milliseconds election_timeout{600};  // How often a stream with `hasleader` looks for one.

  int pollers = 0;  // Threads that serve gRPC; 0: half of the processors, at least one.
  int readers = 0;  // Threads for long reads; 0: half of the processors, at least two.
  std::size_t tls_threads = 1;
};

}  // namespace cairn::kv
