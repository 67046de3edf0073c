#include <absl/time/time.h>
#include <fmt/format.h>

#include <algorithm>
#include <array>
#include <functional>
#include <nlohmann/json.hpp>

#include "cairn/diagnosis.grpc.pb.h"
#include "cmd/cairnctl/cli/command.h"
#include "cmd/cairnctl/cli/endpoint_set.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/response_check.h"
#include "raft/base/status.h"
#include "raft/json/json.h"

namespace cairn::ctl {
namespace {

constexpr Usage kSlowRequestsUsage = {
    .path = "slow-requests",
    .arguments = "",
    .summary = "Lists the slowest recent requests and where their time went",
    .details =
        "Each member keeps its 20 slowest requests of the last ten minutes, of those that reached\n"
        "--warning-unary-request-duration or --warning-apply-duration. With authentication, needs root\n"
        "or the right on-call.",
    .examples =
        "cairnctl slow-requests --cluster\n"
        "cairnctl slow-requests -w json",
};

struct SlowAtEndpoint {
  std::string endpoint;
  v1::SlowRequest request;

  [[nodiscard]] std::string Start() const {
    return absl::FormatTime("%Y-%m-%dT%H:%M:%E3SZ", absl::FromUnixMicros(request.start_unix_micros()),
                            absl::UTCTimeZone());
  }
  [[nodiscard]] std::array<std::pair<std::string_view, std::int64_t>, 7> Durations() const {
    return {{{"total", request.total_micros()},
             {"queue", request.queue_micros()},
             {"fsync", request.fsync_micros()},
             {"quorum", request.quorum_micros()},
             {"apply", request.apply_micros()},
             {"read", request.read_micros()},
             {"other", request.other_micros()}}};
  }
};

std::string SlowRequestsText(const std::vector<SlowAtEndpoint>& all) {
  std::string text;
  for (const SlowAtEndpoint& slow : all) {
    const v1::SlowRequest& request = slow.request;
    text +=
        fmt::format("{} {} {}{} {}\n", slow.Start(), Printable(slow.endpoint), Printable(request.method()),
                    request.key().empty() ? "" : " " + Quoted(request.key()), request.code());
    for (const auto& [name, micros] : slow.Durations()) {
      if (micros > 0) text += fmt::format("  {} {:.1f}ms", name, static_cast<double>(micros) / 1000);
    }
    text += fmt::format("\n  request {}  response {}  client {}", HumanBytes(request.request_bytes()),
                        HumanBytes(request.response_bytes()), Printable(request.client()));
    if (!request.user().empty()) text += "  user " + Quoted(request.user());
    if (!request.trace_id().empty()) text += "  trace " + request.trace_id();
    text += '\n';
  }
  return text;
}

std::string SlowRequestsJson(const std::vector<SlowAtEndpoint>& all) {
  auto list = nlohmann::ordered_json::array();
  for (const SlowAtEndpoint& slow : all) {
    const v1::SlowRequest& request = slow.request;
    list.push_back({{"start", slow.Start()},
                    {"endpoint", slow.endpoint},
                    {"method", request.method()},
                    {"key", Base64(request.key())},
                    {"code", request.code()},
                    {"request_bytes", request.request_bytes()},
                    {"response_bytes", request.response_bytes()},
                    {"client", request.client()},
                    {"user", request.user()},
                    {"trace_id", request.trace_id()}});
    for (const auto& [name, micros] : slow.Durations()) list.back()[fmt::format("{}_micros", name)] = micros;
  }
  return DumpJson(list) + "\n";
}

absl::StatusOr<v1::SlowRequestsResponse> FetchSlowRequests(kv::client::Client& client, std::size_t endpoint,
                                                           const kv::client::CallOptions& options) {
  const auto stub = v1::Diagnosis::NewStub(client.endpoints().channel(endpoint));
  v1::SlowRequestsResponse response;
  const absl::Status status = client.caller().Converse<v1::Members::Stub>(
      kv::client::CallKind::kRead, options, endpoint, [&](v1::Members::Stub&, grpc::ClientContext& context) {
        return kv::client::RejectEmpty(stub->SlowRequests(&context, {}, &response), response);
      });
  if (absl::IsUnimplemented(status)) return absl::UnimplementedError("the server is etcd or a proxy");
  CAIRN_RETURN_IF_ERROR(status);
  return response;
}

struct SlowRequestsFlags {
  bool cluster = false;

  void AddTo(FlagSet& flags) {
    flags.Add("cluster", &cluster, "use all endpoints from the cluster member list");
  }
};

absl::Status RunSlowRequests(CommandContext& context, const Arguments& arguments,
                             const SlowRequestsFlags& flags) {
  if (!arguments.empty())
    return BadArguments("slow-requests takes no arguments; name members with --endpoints");
  const bool json = context.options().format == "json";
  if (!json && context.options().format != "simple")
    return BadFeature("slow-requests supports the output formats simple and json");
  CAIRN_RETURN_IF_ERROR(context.Prepare());
  CAIRN_ASSIGN_OR_RETURN(const auto client, EndpointClient(context, flags.cluster));
  std::vector<absl::StatusOr<v1::SlowRequestsResponse>> responses(client->endpoints().size());
  ForEachEndpoint(
      *client, [&](std::size_t i) { responses[i] = FetchSlowRequests(*client, i, context.call_options()); });

  std::vector<SlowAtEndpoint> all;
  bool complete = true;
  for (std::size_t i = 0; i < responses.size(); ++i) {
    const std::string& endpoint = client->endpoints().name(i);
    if (responses[i].ok()) {
      for (const auto& request : responses[i]->requests()) all.push_back({endpoint, request});
    } else {
      context.Err(fmt::format("Failed to get the slow requests of endpoint {} ({})\n", endpoint,
                              MessageOf(responses[i].status())));
      complete = false;
    }
  }
  if (all.empty() && complete && !json) return context.Write("No slow requests in the last ten minutes.\n");
  std::ranges::sort(all, std::greater(),
                    [](const SlowAtEndpoint& slow) { return slow.request.total_micros(); });
  CAIRN_RETURN_IF_ERROR(context.Write(json ? SlowRequestsJson(all) : SlowRequestsText(all)));
  return complete ? absl::OkStatus() : ExitWith(kError);
}

}  // namespace

constexpr CliCommand kSlowRequestsCommand = {kSlowRequestsUsage,
                                             WithFlags<SlowRequestsFlags, RunSlowRequests>};

}  // namespace cairn::ctl
