#include "kv/api/admin/http_routes.h"

#include <fmt/format.h>

#include <algorithm>
#include <nlohmann/json.hpp>
#include <string_view>
#include <utility>

#include "etcd/rpc.pb.h"
#include "kv/api/admin/metrics_text.h"
#include "kv/api/port/http/gzip.h"
#include "kv/api/protocol/errors.h"
#include "kv/model/etcd_version.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/json/json.h"
#include "raft/log/full_disk.h"

namespace cairn::kv::api {
namespace {

constexpr std::string_view kLinearizableRead = "linearizable_read";

const std::vector<std::string>& LivezChecks() {
  static const std::vector<std::string> names = {"serializable_read"};
  return names;
}

const std::vector<std::string>& ReadyzChecks() {
  static const std::vector<std::string> names = {"data_corruption", "serializable_read",
                                                 std::string(kLinearizableRead), "non_learner"};
  return names;
}

HttpResponse JsonResponse(const nlohmann::ordered_json& json) {
  return {.status = 200, .content_type = "application/json", .body = DumpJson(json), .headers = {}};
}

bool Contains(const std::vector<std::string>& names, const std::string& name) {
  return std::ranges::contains(names, name);
}

// "/readyz/name" with "/readyz/" gives "name"; nothing if it is another path.
std::optional<std::string> NameBelow(const std::string& path, std::string_view prefix) {
  if (!path.starts_with(prefix)) return std::nullopt;
  return path.substr(prefix.size());
}

std::string RangeError(const std::string& failure) {
  return failure.empty() ? failure : "RANGE ERROR:" + failure;
}

// Describes the first active alarm that is not excluded; empty if there is none.
std::string AlarmIn(const Alarms& alarms, const std::vector<std::string>& excluded) {
  for (const Alarm& alarm : alarms.raised) {
    const std::string name(NameOf(alarm.type));
    if (!Contains(excluded, name)) return "ALARM " + name;
  }
  return "";
}

std::string FailureOf(const absl::Status& status) { return std::string(MessageOf(status)); }

bool IsProbePath(std::string_view path) {
  return path == "/metrics" || path == "/health" || path == "/livez" || path == "/readyz" ||
         path.starts_with("/livez/") || path.starts_with("/readyz/");
}

HttpResponse MetricsResponse(const HttpRequest& request, std::string text) {
  HttpResponse response{.content_type = "text/plain; version=0.0.4; charset=utf-8",
                        .body = std::move(text),
                        .headers = {{"Vary", "Accept-Encoding"}}};
  if (!AcceptsGzip(request.Header("accept-encoding"))) return response;
  response.body = Gzip(response.body);
  response.headers.emplace_back("Content-Encoding", "gzip");
  return response;
}

}  // namespace

HttpResponse HttpRoutes::NotFound() { return {.status = 404, .body = "404 page not found\n", .headers = {}}; }

void HttpRoutes::Handle(const HttpRequest& request, HttpServer::Respond respond) {
  if (request.method == "OPTIONS") return respond({.body = "", .headers = {}});

  const std::string& path = request.path;
  const auto livez = NameBelow(path, "/livez/");
  const auto readyz = NameBelow(path, "/readyz/");
  const bool known = (path == "/version" || IsProbePath(path)) &&
                     (!livez || Contains(LivezChecks(), *livez)) &&
                     (!readyz || Contains(ReadyzChecks(), *readyz));
  if (!known) return respond(NotFound());
  // As in etcd, HEAD is allowed on /metrics only. The server omits the body.
  const bool allows_head = path == "/metrics";
  if (request.method != "GET" && !(allows_head && request.method == "HEAD")) {
    return respond({.status = 405,
                    .body = "Method Not Allowed\n",
                    .headers = {{"Allow", allows_head ? "GET, HEAD" : "GET"}}});
  }

  if (path == "/version") return respond(Version());
  if (path == "/health") return Health(request, std::move(respond));
  if (path == "/livez") return Checks(request, LivezChecks(), std::move(respond));
  if (path == "/readyz") {
    // Before etcd's checks, which may block on the disk.
    const std::string cause = backend_.health().degradation;
    if (cause.empty() || Contains(request.QueryValues("exclude"), "progress"))
      return Checks(request, ReadyzChecks(), std::move(respond));
    return respond({.status = 503, .body = fmt::format("[-]progress failed: {}\n", cause), .headers = {}});
  }
  if (livez) return Checks(request, {*livez}, std::move(respond));
  if (readyz) return Checks(request, {*readyz}, std::move(respond));
  backend_.last_scrape = std::chrono::steady_clock::now();
  respond(MetricsResponse(request, MetricsText(backend_, port_)));
}

HttpResponse HttpRoutes::Version() {
  return JsonResponse(
      {{"etcdserver", kEtcdVersion}, {"etcdcluster", kEtcdVersion}, {"storage", kEtcdVersion}});
}

HttpResponse HttpRoutes::HealthResponse(const std::string& reason) {
  const bool healthy = reason.empty();
  backend_.metrics.CountHealth(healthy);
  HttpResponse response = JsonResponse({{"health", healthy ? "true" : "false"}, {"reason", reason}});
  if (healthy) return response;
  response.status = 503;
  response.content_type = "text/plain; charset=utf-8";
  response.body += "\n";
  return response;
}

void HttpRoutes::Health(const HttpRequest& request, HttpServer::Respond respond) {
  const MemberHealth health = backend_.health();
  if (!health.corruption.empty()) return respond(HealthResponse("DATA DAMAGED: " + health.corruption));
  if (std::string alarm = AlarmIn(*backend_.deps.alarms(), request.QueryValues("exclude")); !alarm.empty()) {
    return respond(HealthResponse(alarm));
  }
  if (!health.running.ok()) return respond(HealthResponse(RangeError(FailureOf(health.running))));
  const std::vector<std::string> serializable = request.QueryValues("serializable");
  if (Contains(serializable, "true")) {
    return respond(HealthResponse(RangeError(ReadOneKey())));
  }
  if (const std::string call = files::WaitingCall();
      !call.empty() && !Contains(request.QueryValues("exclude"), "NOSPACE"))
    return respond(HealthResponse("NO SPACE: " + call));
  if (!health.leader.ok()) return respond(HealthResponse("RAFT NO LEADER"));
  if (backend_.deps.degradation->rejects_requests())
    return respond(HealthResponse("STALLED: " + health.degradation));
  AfterReadBarrier([this, respond = std::move(respond)](std::string failure) mutable {
    if (failure.empty()) failure = ReadOneKey();
    respond(HealthResponse(RangeError(failure)));
  });
}

std::string HttpRoutes::ReadOneKey() const {
  etcdserverpb::RangeRequest request;
  request.set_key("health");
  request.set_limit(1);
  request.set_keys_only(true);
  request.set_serializable(true);
  const auto response =
      backend_.deps.reader.Range(request, {.max_bytes = backend_.options.max_response_bytes});
  return response.ok() ? std::string() : std::string(MessageOf(response.status()));
}

void HttpRoutes::AfterReadBarrier(absl::AnyInvocable<void(std::string)> next) {
  CAIRN_ASSERT(post_ != nullptr, "SetPost() comes first");
  if (const absl::Status keys = backend_.health().keys; !keys.ok()) return next(std::string(MessageOf(keys)));
  raft::ReadDone done = [post = post_, next = std::move(next)](absl::Status status) mutable {
    post([next = std::move(next), status = std::move(status)]() mutable {
      next(status.ok() ? std::string() : std::string(MessageOf(ToEtcdError(status))));
    });
  };
  // A member that has just passed a probe should hold no call, so the gate first gets a moment to open.
  backend_.start_gate->Hold(
      {.deadline = StartGate::Clock::now() + std::chrono::milliseconds(200),
       .at_deadline = {},
       .resume = [&group = backend_.deps.group, done = std::move(done)](
                     const absl::Status& /*status*/) mutable { group.ReadBarrier(std::move(done)); }},
      /*leaderless=*/{});
}

std::string HttpRoutes::RunCheck(const std::string& name) const {
  if (name == "serializable_read") return ReadOneKey();
  if (name == "non_learner") {
    return backend_.IsLearner() ? "this member is a learner" : "";
  }
  // data_corruption
  if (std::string cause = backend_.health().corruption; !cause.empty()) return cause;
  return backend_.deps.alarms()->Has(AlarmType::kCorrupt) ? "alarm activated: CORRUPT" : "";
}

void HttpRoutes::Checks(const HttpRequest& request, std::vector<std::string> names,
                        HttpServer::Respond respond) {
  const std::vector<std::string> excluded = request.QueryValues("exclude");
  std::erase_if(names, [&](const std::string& name) { return Contains(excluded, name); });
  auto finish = [this, names, verbose = request.HasQuery("verbose"),
                 respond = std::move(respond)](const std::string& barrier_failure) mutable {
    std::string lines;
    bool all_ok = true;
    for (const std::string& name : names) {
      std::string failure = RunCheck(name);
      if (name == kLinearizableRead) failure = barrier_failure;
      lines += failure.empty() ? fmt::format("[+]{} ok\n", name)
                               : fmt::format("[-]{} failed: {}\n", name, failure);
      all_ok = all_ok && failure.empty();
    }
    // A failure lists the checks even without `verbose`.
    if (!all_ok) return respond({.status = 503, .body = lines, .headers = {}});
    respond({.body = verbose ? lines + "ok\n" : "ok\n", .headers = {}});
  };
  const bool linearizable = std::ranges::contains(names, std::string(kLinearizableRead));
  if (!linearizable) return finish("");
  const MemberHealth health = backend_.health();
  if (!health.running.ok()) return finish(FailureOf(health.running));
  if (!health.leader.ok()) return finish(FailureOf(health.leader));
  AfterReadBarrier([finish = std::move(finish)](const std::string& failure) mutable { finish(failure); });
}

namespace {

constexpr std::size_t kMaxProbeConnections = 256;

}  // namespace

ProbePort::ProbePort(Backend& backend)
    : routes_(backend, HttpPort::kMetrics),
      http_({.access = {.origins = backend.options.http_origins},
             .max_connections = std::min(backend.options.max_http_connections, kMaxProbeConnections)},
            [this](const HttpRequest& request, const HttpBody& /*body*/, HttpServer::Exchange exchange) {
              if (!IsProbePath(request.path)) return exchange.Respond(HttpRoutes::NotFound());
              routes_.Handle(request, [exchange = std::move(exchange)](HttpResponse response) {
                exchange.Respond(std::move(response));
              });
            }) {
  routes_.SetPost(http_.poster());
}

absl::StatusOr<std::unique_ptr<ProbePort>> ProbePort::Start(Backend& backend, Acceptor::Options options) {
  std::unique_ptr<ProbePort> port(new ProbePort(backend));
  CAIRN_ASSIGN_OR_RETURN(port->acceptor_, Acceptor::Bind(std::move(options)));
  port->acceptor_->Start([](const AcceptedConnection& /*connection*/) {},  // HTTP/2 is for the client port.
                         std::bind_front(&HttpServer::Add, &port->http_));
  return port;
}

}  // namespace cairn::kv::api
