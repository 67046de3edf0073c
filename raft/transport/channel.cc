#include "raft/transport/channel.h"

#include <grpcpp/create_channel.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <limits>

#include "raft/base/assert.h"

namespace cairn::raft {
namespace {

// An unresponsive connection closes after the sum of these, so that it is reopened soon after a partition
// heals instead of at TCP's next retransmission. The core detects failures by its own heartbeats.
constexpr int kKeepaliveTimeMs = 2000;
constexpr int kKeepaliveTimeoutMs = 3000;

// A connection attempt with TLS outlasts the stream that began it: members that are short of CPU time would
// spend all of it on handshakes that they abandon. If packets are lost, the kernel still ends the attempt
// after the keepalive timeout, which gRPC sets as TCP_USER_TIMEOUT.
constexpr int kTlsConnectTimeoutMs = 10'000;

// Flow-control window per stream. With gRPC's 64 KiB, larger frames would wait for window updates.
constexpr int kWindowBytes = 4 << 20;
constexpr int kHttp2FrameBytes = 1 << 20;

// Minimum interval between DNS lookups. gRPC's 30 s would prolong an outage.
constexpr int kLookupIntervalMs = 500;

constexpr std::size_t kHeaderSlackBytes = 64 << 10;

void SetHttp2Arguments(const TransportOptions& options, grpc::ChannelArguments& arguments) {
  arguments.SetInt(GRPC_ARG_MAX_RECEIVE_MESSAGE_LENGTH, static_cast<int>(MaxReceiveBytes(options)));
  arguments.SetInt(GRPC_ARG_MAX_SEND_MESSAGE_LENGTH, -1);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);  // Any number.
  arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, kWindowBytes);
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_FRAME_SIZE, kHttp2FrameBytes);
  // Members never compress. gRPC checks the size limit before decompression, so a small message could expand
  // to any size.
  arguments.SetInt(GRPC_ARG_ENABLE_PER_MESSAGE_DECOMPRESSION, 0);
  // Without BDP probing the connection's window stays at 64 KiB, whatever the stream's is.
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 1);
}

void SetKeepalive(const TransportOptions& options, Http2Pings pings, grpc::ChannelArguments& arguments) {
  // gRPC sets TCP_USER_TIMEOUT, which ends a blocked write, only with a finite interval.
  constexpr int kRarelyMs = 24 * 3'600'000;
  const bool has_pings = pings == Http2Pings::kYes;
  const auto silence = has_pings ? options.silence_timeout : options.snapshot_idle_timeout;
  const int timeout_ms = std::max(kKeepaliveTimeoutMs, static_cast<int>(silence.count()));
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, has_pings ? kKeepaliveTimeMs : kRarelyMs);
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, timeout_ms);
  // Some later versions of gRPC ignore that timeout and apply this one, a minute by default.
  if (has_pings) arguments.SetInt("grpc.http2.ping_timeout_ms", timeout_ms);
}

}  // namespace

std::shared_ptr<grpc::Channel> DialPeer(const std::string& target, const TransportOptions& options,
                                        Http2Pings pings) {
  grpc::ChannelArguments arguments;
  SetHttp2Arguments(options, arguments);
  SetKeepalive(options, pings, arguments);
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, static_cast<int>(options.reconnect_min.count()));
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, static_cast<int>(options.reconnect_max.count()));
  arguments.SetCompressionAlgorithm(GRPC_COMPRESS_NONE);
  // How long one attempt to connect may take.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS,
                   std::max(IsTlsTarget(target) ? kTlsConnectTimeoutMs : 0,
                            static_cast<int>(options.hello_timeout.count())));
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, kLookupIntervalMs);
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  // gRPC's retries would duplicate messages. Peer traffic never uses an HTTP proxy.
  arguments.SetInt(GRPC_ARG_ENABLE_RETRIES, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  if (const absl::StatusOr<PeerUrl> url = ParsePeerUrl(target); url.ok()) {
    PeerUrl address = *url;
    address.tls = false;
    return grpc::CreateCustomChannel(DialTargets({address}).front(),
                                     CredentialsOf(*url, options.tls_credentials), arguments);
  }
  return grpc::CreateCustomChannel(target, grpc::InsecureChannelCredentials(), arguments);
}

std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const PeerUrl& url, const TlsCredentialsFor& tls) {
  if (!url.tls) return grpc::InsecureChannelCredentials();
  return tls ? tls(url) : grpc::SslCredentials({});
}

std::size_t MaxReceiveBytes(const TransportOptions& options) {
  constexpr std::size_t kBatchBytes = 1 << 20;  // What may precede the largest message in its frame.
  const std::size_t bytes = kBatchBytes + options.max_message_bytes + kHeaderSlackBytes;
  CAIRN_ASSERT(bytes < std::size_t{std::numeric_limits<int>::max()}, "bytes={}", bytes);
  return bytes;
}

}  // namespace cairn::raft
