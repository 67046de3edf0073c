#include "kv/feature/diagnosis/member_details.h"

#include <fmt/format.h>
#include <netdb.h>
#include <netinet/in.h>

#include <algorithm>
#include <ctime>
#include <filesystem>
#include <map>
#include <numeric>
#include <set>
#include <thread>

#include "kv/api/rpc/unary_call.h"
#include "kv/feature/diagnosis/prefix_sizes.h"
#include "kv/model/text.h"
#include "kv/tls/source.h"

namespace cairn::kv::diagnosis {
namespace {

bool ResolvesToLoopback(const std::string& host) {
  addrinfo hints{};
  addrinfo* found = nullptr;
  if (host.empty() || ::getaddrinfo(host.c_str(), nullptr, &hints, &found) != 0) return false;
  bool loopback = true;
  for (const addrinfo* each = found; each != nullptr && loopback; each = each->ai_next) {
    loopback =
        each->ai_family == AF_INET
            ? ntohl(reinterpret_cast<const sockaddr_in*>(each->ai_addr)->sin_addr.s_addr) >> 24 ==
                  IN_LOOPBACKNET
            : IN6_IS_ADDR_LOOPBACK(&reinterpret_cast<const sockaddr_in6*>(each->ai_addr)->sin6_addr) != 0;
  }
  ::freeaddrinfo(found);
  return loopback;
}

// Lists those addresses outside loopback that have no TLS, and those that require no certificate.
void DescribePort(const std::vector<ListenAddress>& addresses, bool is_peer_port,
                  cairn::v1::MemberDetails& details) {
  for (const ListenAddress& address : addresses) {
    if (!address.path.empty() || ResolvesToLoopback(address.host)) continue;
    auto& exposure = *details.mutable_exposure();
    const bool ipv6 = address.host.contains(':');
    const std::string text =
        ipv6 ? fmt::format("[{}]:{}", address.host, address.port)
             : fmt::format("{}:{}", address.host.empty() ? "*" : address.host, address.port);
    if (address.tls == nullptr) {
      is_peer_port ? details.add_plaintext_peer_listeners(text)
                   : details.add_plaintext_client_listeners(text);
    } else if (const auto tls = address.tls->current();
               tls->policy().ca_file.empty() && !tls->policy().client_cert_auth) {
      is_peer_port ? exposure.add_unverified_peer_listeners(text)
                   : exposure.add_unverified_client_listeners(text);
    }
  }
}

void DescribeAccess(const api::Backend& backend, cairn::v1::MemberDetails& details) {
  auto& audit = *details.mutable_audit();
  if (const api::AuditLog* const log = backend.deps.auth.audit_log) {
    audit.mutable_prefixes()->Add(log->prefixes().begin(), log->prefixes().end());
    audit.set_problem(log->problem());
  }
  if (!details.has_exposure()) return;
  details.mutable_exposure()->set_auth_enabled(backend.access.state()->enabled);
  details.mutable_exposure()->set_seconds_since_scrape(
      std::chrono::floor<std::chrono::seconds>(std::chrono::steady_clock::now() - backend.last_scrape.load())
          .count());
}

// A watcher that starts at an old revision is behind for a moment, and is not slow. This is not part of a
// sample, since counting walks all watchers under the hub's lock.
void DescribeWatchers(Hub& hub, cairn::v1::MemberDetails& details) {
  const Hub::Counts counts = hub.counts();
  std::size_t slow = counts.slow_watchers;
  for (int i = 0; i < 2 && slow > 0; ++i) {
    std::this_thread::sleep_for(std::chrono::milliseconds(250));
    slow = std::min(slow, hub.counts().slow_watchers);
  }
  details.set_watchers(counts.watchers);
  details.set_slow_watchers(slow);
}

void DescribeCertificates(const ApiDependencies& deps, cairn::v1::MemberDetails& details) {
  std::map<std::string, tls::Expiry> expiries;  // Both ports may use the same files.
  std::set<std::string> authorities;
  for (const auto& source : deps.metrics.tls_sources()) {
    if (source == nullptr) continue;
    const auto current = source->current();
    expiries.insert(current->expiries().begin(), current->expiries().end());
    if (current->policy().ca_file != current->policy().certificate_file)
      authorities.insert(current->policy().ca_file);
    if (source->reload_failing()) details.add_failing_tls_reloads(source->port());
  }
  for (const auto& [file, expiry] : expiries) {
    auto& certificate = *details.add_certificates();
    certificate.set_file(EscapeInvalidUtf8(file));
    certificate.set_expiry(expiry.end);
    certificate.set_warning_seconds(expiry.end - expiry.warning);
    certificate.set_seconds_left(expiry.end - std::time(nullptr));
    certificate.set_authority(authorities.contains(file));
    std::error_code error;
    const std::filesystem::path directory = std::filesystem::absolute(file, error).parent_path();
    if (std::filesystem::exists(directory / "ca.key", error))
      certificate.set_signing_directory(directory.string());
  }
}

}  // namespace

CounterSample TakeSample(const api::Backend& backend) {
  CounterSample sample{.time = std::chrono::steady_clock::now(),
                       .unauthenticated_renewals = backend.access.unauthenticated_renewals()};
  for (const api::Method* const method : backend.methods.of_clients()) {
    if (method->is_served_as_stream() ||
        (method->service != api::services::kKv && method->service != api::services::kLease))
      continue;
    const api::RpcMetrics::PerMethod counts = backend.metrics.Read(*method);
    sample.requests = std::accumulate(counts.handled.begin(), counts.handled.end(), sample.requests);
    sample.request_seconds += counts.seconds;
  }
  const raft::ReplicaMetrics* const replica = backend.deps.metrics.replica;
  if (replica == nullptr) return sample;
  sample.leaders_seen = replica->leader_changes;
  sample.commit = replica->proposals_committed;
  sample.log_write_seconds = static_cast<double>(replica->log_write.sum_micros()) / 1e6;
  for (std::size_t i = 0; i < raft::DurationHistogram::kBuckets; ++i) {
    const std::uint64_t count = replica->log_write.count(i);
    sample.log_writes += count;
    if (i > 0 && std::chrono::microseconds(raft::DurationHistogram::UpperMicros(i - 1)) >= kSlowLogWrite) {
      sample.slow_log_writes += count;
    }
  }
  return sample;
}

cairn::v1::MemberDetails DescribeListeners(const std::vector<ListenAddress>& of_clients,
                                           const std::vector<ListenAddress>& of_peers) {
  cairn::v1::MemberDetails details;
  DescribePort(of_clients, /*is_peer_port=*/false, details);
  DescribePort(of_peers, /*is_peer_port=*/true, details);
  return details;
}

std::int64_t EstimateLiveBytes(Reader& reader) {
  constexpr double kIndexBytesPerKey = 32;  // Beside a second copy of the key.
  const auto deadline = std::chrono::steady_clock::now() + std::chrono::milliseconds(200);
  etcdserverpb::RangeRequest everything;
  everything.set_key(std::string(1, '\0'));
  everything.set_range_end(everything.key());
  const auto cursor = reader.OpenRange(everything, {});
  if (!cursor.ok()) return 0;
  double bytes = 0;
  double keys = 0;
  for (bool last = false; !last;) {
    const absl::StatusOr<RangePiece> piece = (*cursor)->Next({.keys = 1000});
    if (!piece.ok()) return 0;
    std::string encoded;
    for (const Bytes& part : piece->body) encoded += part.view;
    etcdserverpb::RangeResponse response;
    if (!response.ParseFromString(encoded)) return 0;
    bytes += static_cast<double>(encoded.size());
    for (const auto& kv : response.kvs()) bytes += static_cast<double>(kv.key().size()) + kIndexBytesPerKey;
    keys += response.kvs_size();
    last = piece->last;
    if (!last && std::chrono::steady_clock::now() > deadline) {
      if (keys == 0) return 0;
      bytes *= static_cast<double>(reader.sizes().keys) / keys;
      break;
    }
  }
  return std::max<std::int64_t>(static_cast<std::int64_t>(bytes), 1);
}

void DescribeState(const api::Backend& backend, cairn::v1::MemberDetails& details) {
  const ApiDependencies& deps = backend.deps;
  DescribeWatchers(deps.hub, details);
  DescribeCertificates(deps, details);
  DescribeAccess(backend, details);
  const raft::GroupStatus group = deps.group.status();
  details.set_disk_stalled(group.disk_stalled);
  details.set_quota_bytes(backend.options.quota_bytes);
  *details.mutable_store() = DescribeStoreSpace(backend);
  details.set_keys(deps.reader.sizes().keys);
  if (deps.maintenance.disk_free) details.set_disk_free_bytes(deps.maintenance.disk_free());
  if (deps.corruption_state != nullptr)
    details.set_corruption(EscapeInvalidUtf8(deps.corruption_state->finding()));
  const raft::TransportStats transport =
      deps.metrics.transport ? deps.metrics.transport() : raft::TransportStats{};
  for (auto& link : *details.mutable_links()) {
    const raft::NodeId id{link.to()};
    const auto peer = std::ranges::find(transport.peers, id, &raft::PeerStats::id);
    link.set_stream(peer != transport.peers.end() && peer->connected);
    const auto follower = std::ranges::find(group.followers, id, &raft::FollowerStatus::id);
    if (follower != group.followers.end()) link.set_match(follower->match.value());
    link.set_lost_entries(std::ranges::count(group.lost_acknowledged, id) > 0);
  }
}

}  // namespace cairn::kv::diagnosis
