#include "kv/feature/repair/offline/offline_probes.h"

#include <fmt/format.h>

#include "kv/feature/repair/offline/report.h"
#include "kv/model/text.h"
#include "kv/telemetry/log/log.h"
#include "raft/base/status.h"

namespace cairn::kv::repair {
namespace {

// Closing a TLS connection silently looks like a rejected certificate. No SETTINGS frame comes first, so that
// a client never counts the connection as ready and sends no call on it.
constexpr std::string_view kGoaway{"\0\0\x08\x07\0\0\0\0\0\0\0\0\0\0\0\0\0", 17};

}  // namespace

OfflineProbes::OfflineProbes(const ApiOptions& options, Handler handler)
    : handler_(std::move(handler)),
      http_({.max_connections = 256},
            [this](const api::HttpRequest& request, const api::HttpBody& /*body*/,
                   const api::HttpServer::Exchange& exchange) { exchange.Respond(Respond(request)); }) {
  std::vector<ListenAddress> addresses = options.listen;
  addresses.insert(addresses.end(), options.listen_probes.begin(), options.listen_probes.end());
  auto acceptor = api::Acceptor::Bind({.listen = std::move(addresses)});
  listening_ = acceptor.status();
  if (!acceptor.ok()) {
    LogWarning("cannot serve probes while the member is offline",
               {{"reason", std::string(MessageOf(acceptor.status()))}});
    return;
  }
  acceptor_ = *std::move(acceptor);
  acceptor_->Start([this](auto connection) { http_.Refuse(std::move(connection), std::string(kGoaway)); },
                   std::bind_front(&api::HttpServer::Add, &http_));
}

api::HttpResponse OfflineProbes::Health(std::string_view problem) {
  api::HttpResponse response;
  response.status = problem.empty() ? 200 : 503;
  response.content_type = "application/json";
  response.body = fmt::format(R"({{"health":"{}","reason":{}}})", problem.empty(), JsonString(problem));
  return response;
}

api::HttpResponse OfflineProbes::Respond(const api::HttpRequest& request) const {
  if (request.path != "/livez" && !request.path.starts_with("/livez/")) return handler_(request);
  api::HttpResponse response;
  response.body = "ok\n";
  return response;
}

void RepairProbes::Update(const RepairHistory& history) {
  const absl::MutexLock lock(&mu_);
  history_ = history;
}

api::HttpResponse RepairProbes::Respond(const api::HttpRequest& request) {
  if (request.path != "/metrics") return OfflineProbes::Health("self-repair in progress");
  api::HttpResponse response;
  api::MetricFamilies metrics;
  metrics.Gauge("cairn_data_damaged", "1 if this member has found its data corrupt.", 1);
  const absl::MutexLock lock(&mu_);
  AddRepairMetrics(history_, /*in_progress=*/true, metrics);
  response.content_type = "text/plain; version=0.0.4; charset=utf-8";
  response.body = metrics.Serialize();
  return response;
}

}  // namespace cairn::kv::repair
