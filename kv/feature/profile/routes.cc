#include "kv/feature/profile/routes.h"

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <memory>
#include <thread>
#include <utility>

#include "kv/feature/profile/profiler.h"
#include "kv/telemetry/trace/tracer.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"

namespace cairn::kv::profile {
namespace {

constexpr std::string_view kProfileRoot = "/debug/pprof/";
constexpr int kMaxProfileSeconds = 300;
constexpr char kProfileIndex[] =
    "/debug/pprof/profile?seconds=30  CPU profile, for pprof\n"
    "/debug/pprof/heap                memory in use, for pprof\n"
    "/debug/pprof/trace?seconds=1     spans of all requests, in Chrome's trace event format\n";

// pprof shows the text of an error only with this header.
api::HttpResponse ProfileError(int status, std::string_view text) {
  return {.status = status, .body = fmt::format("{}\n", text), .headers = {{"X-Go-Pprof", "1"}}};
}

absl::StatusOr<std::string> TakeCpuProfile(api::Backend& /*backend*/, absl::FunctionRef<bool()> wait) {
  return CpuProfile([wait] {
    while (wait()) {
    }
  });
}

absl::StatusOr<std::string> TakeHeapProfile(api::Backend& /*backend*/, absl::FunctionRef<bool()> /*wait*/) {
  return HeapProfile();
}

absl::StatusOr<std::string> TakeTrace(api::Backend& backend, absl::FunctionRef<bool()> wait) {
  return trace::TraceEventJson(backend.deps.tracer->Capture(wait));
}

}  // namespace

bool ProfileRoutes::Serve(const api::HttpRequest& request, const api::HttpServer::Exchange& exchange) {
  const bool is_own = request.path.starts_with(kProfileRoot) || request.path == "/debug/pprof";
  if (is_own) Handle(request, exchange);
  return is_own;
}

void ProfileRoutes::Handle(const api::HttpRequest& request, const api::HttpServer::Exchange& exchange) {
  if (request.method != "GET")
    return exchange.Respond({.status = 405, .body = "Method Not Allowed\n", .headers = {{"Allow", "GET"}}});
  if (const absl::Status served = backend_.CheckOffers(api::Needs::kUsers); !served.ok())
    return exchange.Respond(ProfileError(503, MessageOf(served)));
  const absl::Status permitted = backend_.access.AuthorizeHttp(
      kProfileRoot, api::AccessLevel::kRoot, request.Header("authorization"), request.client);
  if (!permitted.ok()) {
    return exchange.Respond(
        ProfileError(absl::IsPermissionDenied(permitted) ? 403 : 401,
                     fmt::format("{}; profiles need a root user's token in the Authorization header",
                                 MessageOf(permitted))));
  }
  if (request.path.size() <= kProfileRoot.size())
    return exchange.Respond({.body = kProfileIndex, .headers = {}});
  const std::string name = request.path.substr(kProfileRoot.size());
  constexpr const char* kBinary = "application/octet-stream";
  if (name == "profile") return Start({&TakeCpuProfile, 30, kBinary}, cpu_running_, request, exchange);
  if (name == "heap") return Start({&TakeHeapProfile, 0, kBinary}, heap_running_, request, exchange);
  if (name == "trace") return Start({&TakeTrace, 1, "application/json"}, trace_running_, request, exchange);
  exchange.Respond(ProfileError(404, "unknown profile; there are profile, heap and trace"));
}

void ProfileRoutes::Start(const Kind& kind, std::atomic<bool>& running, const api::HttpRequest& request,
                          const api::HttpServer::Exchange& exchange) {
  int seconds = kind.default_seconds;
  for (const std::string& text : request.QueryValues("seconds")) {
    if (kind.default_seconds == 0)
      return exchange.Respond(
          ProfileError(400, "this profile takes no seconds; compare two with pprof -base"));
    if (!absl::SimpleAtoi(text, &seconds) || seconds < 1 || seconds > kMaxProfileSeconds) {
      return exchange.Respond(
          ProfileError(400, fmt::format("seconds must be a whole number from 1 to {}", kMaxProfileSeconds)));
    }
  }
  if (running.exchange(true))
    return exchange.Respond(ProfileError(409, "such a profile is being taken already"));
  const auto gone = std::make_shared<std::atomic<bool>>(false);
  exchange.TakeOver([gone] { *gone = true; });
  const bool accepted = worker_.Run([this, kind, &running, exchange, gone, seconds] {
    const auto end = std::chrono::steady_clock::now() + std::chrono::seconds(seconds);
    absl::StatusOr<std::string> body = kind.take(backend_, [&] {
      std::this_thread::sleep_for(std::chrono::milliseconds(50));
      return std::chrono::steady_clock::now() < end && !*gone && !backend_.draining.load();
    });
    running = false;
    if (!body.ok()) {
      return exchange.Respond(
          ProfileError(absl::IsUnimplemented(body.status()) ? 501 : 500, MessageOf(body.status())));
    }
    const auto share = std::make_shared<ResponseReservation>(backend_.response_memory);
    if (!share->TryGrow(body->size())) {
      backend_.response_memory.files().CountShortage();
      return exchange.Respond(ProfileError(429, "too many responses are in flight"));
    }
    exchange.Respond(
        {.content_type = kind.content_type, .body = *std::move(body), .headers = {}, .keep = share});
  });
  CAIRN_ASSERT(accepted, "at most one job of each kind waits");
}

}  // namespace cairn::kv::profile
