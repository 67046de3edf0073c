#include <fmt/format.h>

#include <chrono>
#include <optional>
#include <string>

#include "cmd/cairnctl/commands/migrate/readiness.h"
#include "kv/feature/recovery/objects/s3/http_client.h"
#include "kv/tls/probe.h"
#include "raft/transport/exchange.h"
#include "raft/transport/peer_url.h"

// etcd's peer port serves HTTP/2 only before 3.6 and without TLS, so a failed HTTP/2 request proves nothing.
// A path is reported only for a response that etcd itself never gives.
namespace cairn::ctl {
namespace {

constexpr std::chrono::seconds kPeerProbeTimeout{2};

// Presents the certificate that the member presents to its peers, or else that of --cert.
kv::recovery::s3::HttpClientRequest NewPeerProbe(const GlobalOptions& options,
                                                 const std::optional<kv::tls::Policy>& peer_tls) {
  kv::recovery::s3::HttpClientRequest request;
  request.use_proxy = false;
  request.probe.emplace();
  request.cert_file = options.tls.options.cert_file;
  request.key_file = options.tls.options.key_file;
  if (peer_tls && !peer_tls->self_signed) {
    const bool outbound = !peer_tls->outbound_certificate_file.empty();
    request.cert_file = outbound ? peer_tls->outbound_certificate_file : peer_tls->certificate_file;
    request.key_file = outbound ? peer_tls->outbound_key_file : peer_tls->key_file;
  }
  return request;
}

bool ProxyRejectsPreface(const raft::PeerUrl& url) {
  const std::string response =
      kv::tls::PlaintextResponse(url.host_and_port(), std::chrono::steady_clock::now() + kPeerProbeTimeout);
  // From 3.6 on etcd rejects the preface too, with no body and without naming a server.
  const bool from_etcd = response.starts_with("HTTP/1.1 400 ") &&
                         response.contains("\r\nContent-Length: 0\r\n") && !response.contains("\r\nServer:");
  return response.starts_with("HTTP/1.") && !from_etcd;
}

// What a proxy at `url` does that stops gRPC. Nothing unless a member of `cluster_id` responds there.
std::optional<std::string_view> FindPeerPathFault(const raft::PeerUrl& url, std::uint64_t cluster_id,
                                                  kv::recovery::s3::HttpClientRequest request) {
  const auto send = [&](std::string_view path) {
    request.url = fmt::format("{}://{}{}", url.tls ? "https" : "http", url.host_and_port(), path);
    return kv::recovery::s3::HttpClient(absl::FromChrono(kPeerProbeTimeout)).Send(request);
  };
  auto members = send("/members");
  if (!members.ok() || members->headers["x-etcd-cluster-id"] != fmt::format("{:x}", cluster_id))
    return std::nullopt;
  if (!url.tls && ProxyRejectsPreface(url)) return "accepts only HTTP/1";

  // The request resembles a peer's, because a proxy may choose the protocol by path or content type.
  request.method = "POST";
  request.headers = {{"Content-Type", "application/grpc"}, {"TE", "trailers"}};
  request.probe->http2 = true;
  const auto exchange = send(raft::kExchangeMethod);
  if (!exchange.ok()) return std::nullopt;
  if (!exchange->http2) return "terminates TLS and does not offer HTTP/2";
  // etcd's gRPC server rejects an unknown method with status 200. Only its HTTP/1 server says 404.
  if (exchange->status == 404) return "does not forward gRPC calls as HTTP/2";
  return std::nullopt;
}

}  // namespace

void CheckEtcdPeerPaths(const GlobalOptions& options, const std::optional<kv::tls::Policy>& peer_tls,
                        Readiness& report) {
  for (const kv::etcd::compare::EtcdMemberInfo& member : report.cluster.members) {
    for (const std::string& text : member.peer_urls) {
      const absl::StatusOr<raft::PeerUrl> url = raft::ParsePeerUrl(text);
      if (!url.ok() || url->kind == raft::PeerUrl::HostKind::kUnix) continue;
      const auto fault = FindPeerPathFault(*url, report.cluster.cluster_id, NewPeerProbe(options, peer_tls));
      if (!fault) continue;
      // A lone member has no peer, and peers also try a member's other URLs.
      const bool needed = report.cluster.members.size() > 1 && member.peer_urls.size() == 1;
      report.findings.push_back(
          {.check = "peer-path",
           .severity = needed ? MigrationFinding::Severity::kCritical : MigrationFinding::Severity::kWarning,
           .way = "swap",
           .cause = fmt::format("{}, the peer URL of {}, leads through a proxy that {}", text, member.name,
                                *fault),
           .advice = "cairn's members need HTTP/2 between them. Make the proxy forward plain TCP, which also "
                     "works with etcd."});
    }
  }
}

}  // namespace cairn::ctl
