#include "kv/client/endpoint.h"

#include <grpcpp/security/credentials.h>

#include <charconv>
#include <fstream>
#include <limits>

#include "kv/client/checked_channel.h"
#include "kv/client/hosts_file.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

absl::Status Bad(std::string_view text, std::string_view why) {
  return absl::InvalidArgumentError(fmt::format("bad endpoint \"{}\": {}", text, why));
}

bool IsPort(std::string_view text) {
  unsigned port = 0;
  const auto [end, error] = std::from_chars(text.data(), text.data() + text.size(), port);
  return error == std::errc() && end == text.data() + text.size() && port > 0 && port <= 65535;
}

}  // namespace

absl::StatusOr<Endpoint> ParseEndpoint(std::string_view text, const TlsCredentials& tls) {
  const std::size_t separator = text.find("://");
  std::string_view scheme = text.substr(0, separator == std::string_view::npos ? 0 : separator + 3);
  std::string_view address = text.substr(scheme.size());
  // "unix:PATH" is a socket too, but "unix:2379" is a host.
  const std::string_view after_colon = text.substr(text.find(':') + 1);
  if (scheme.empty() && (text.starts_with("unix:") || text.starts_with("unixs:")) && !IsPort(after_colon)) {
    scheme = text.starts_with("unix:") ? "unix://" : "unixs://";
    address = after_colon;
  }
  TlsCredentials chosen = scheme == "http://" ? nullptr : tls;
  if (chosen == nullptr && (scheme == "https://" || scheme == "unixs://")) {
    CAIRN_ASSIGN_OR_RETURN(chosen, LoadTls({}));
  }
  if (scheme == "unix://" || scheme == "unixs://") {
    if (address.empty()) return Bad(text, "the path of the socket is missing");
    return Endpoint{.name = std::string(text), .target = "unix:" + std::string(address), .tls = chosen};
  }
  if (!scheme.empty() && scheme != "http://" && scheme != "https://") {
    return Bad(text, "the scheme must be http, https, unix or unixs");
  }
  if (address.ends_with('/')) address.remove_suffix(1);
  if (address.contains('/')) return Bad(text, "expected host:port");
  const std::size_t colon = address.rfind(':');
  if (colon == std::string_view::npos || colon == 0) {
    return Bad(text, "expected host:port, for example 127.0.0.1:2379");
  }
  if (!IsPort(address.substr(colon + 1))) return Bad(text, "the port is not a number from 1 to 65535");
  return Endpoint{.name = std::string(text), .target = std::string(address), .tls = chosen};
}

absl::StatusOr<std::vector<Endpoint>> ParseEndpoints(std::string_view list, const TlsCredentials& tls) {
  std::vector<Endpoint> endpoints;
  while (!list.empty()) {
    const std::size_t comma = std::min(list.find(','), list.size());
    absl::StatusOr<Endpoint> endpoint = ParseEndpoint(list.substr(0, comma), tls);
    if (!endpoint.ok()) return endpoint.status();
    endpoints.push_back(*std::move(endpoint));
    list.remove_prefix(std::min(comma + 1, list.size()));
  }
  if (endpoints.empty()) return absl::InvalidArgumentError("no endpoint given; for example 127.0.0.1:2379");
  return endpoints;
}

std::shared_ptr<grpc::ChannelCredentials> CredentialsOf(const Endpoint& endpoint) {
  return endpoint.tls != nullptr ? endpoint.tls : grpc::InsecureChannelCredentials();
}

void ConfigureResolver(const Endpoint& endpoint, grpc::ChannelArguments& arguments) {
  // A member may come back at another address; gRPC would look again only after 30 s.
  arguments.SetInt(GRPC_ARG_DNS_MIN_TIME_BETWEEN_RESOLUTIONS_MS, 1000);
  arguments.SetInt(GRPC_ARG_SERVICE_CONFIG_DISABLE_RESOLUTION, 1);
  const std::string host = endpoint.target.substr(0, endpoint.target.rfind(':'));
  const bool is_address = host.starts_with('[') || host.find_first_not_of("0123456789.") == std::string::npos;
  if (is_address) return;
  // c-ares, gRPC's resolver, asks DNS for the address family that the file lacks, and reports the address
  // from the file only when that query has ended. Another resolver can be chosen only for the whole process.
  // Dialling the address itself would miss later changes of the file.
  std::ifstream hosts("/etc/hosts");
  if (ListsHost(hosts, host)) arguments.SetInt(GRPC_ARG_DNS_ARES_QUERY_TIMEOUT_MS, 200);
}

std::shared_ptr<grpc::Channel> MakeChannel(const Endpoint& endpoint, const ChannelOptions& options) {
  const auto to_int = [](std::chrono::milliseconds time) {
    return static_cast<int>(std::min<std::int64_t>(time.count(), std::numeric_limits<int>::max()));
  };
  grpc::ChannelArguments arguments;
  arguments.SetMaxReceiveMessageSize(-1);
  arguments.SetMaxSendMessageSize(-1);
  // A killed member restarts within a second. gRPC's default backoff (1 s to 2 min) would delay reconnecting.
  arguments.SetInt(GRPC_ARG_INITIAL_RECONNECT_BACKOFF_MS, 50);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 500);
  // Despite its name, this is the connect timeout.
  arguments.SetInt(GRPC_ARG_MIN_RECONNECT_BACKOFF_MS, to_int(options.dial_timeout));
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIME_MS, to_int(options.keepalive_time));
  arguments.SetInt(GRPC_ARG_KEEPALIVE_TIMEOUT_MS, to_int(options.keepalive_timeout));
  // Some later versions of gRPC ignore that timeout and apply this one, a minute by default.
  arguments.SetInt("grpc.http2.ping_timeout_ms", to_int(options.keepalive_timeout));
  arguments.SetInt(GRPC_ARG_HTTP2_MAX_PINGS_WITHOUT_DATA, 0);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetUserAgentPrefix("cairn-client");
  // A member that is starting knows this client by this value (kv/api/port/http2/http2_connection.h). It then
  // holds no handshake and ends no connection, but rejects the calls that can fail over.
  constexpr int kOwnClientTableSize = 4099;
  arguments.SetInt(GRPC_ARG_HTTP2_HPACK_TABLE_SIZE_DECODER, kOwnClientTableSize);
  ConfigureResolver(endpoint, arguments);
  if (options.own_connection) arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  return MakeCheckedChannel(endpoint.target, CredentialsOf(endpoint), arguments);
}

}  // namespace cairn::kv::client
