#include <fmt/format.h>

#include <utility>

#include "cairn/traced_entries.pb.h"
#include "cairn_version.h"
#include "kv/api/backend/header.h"
#include "kv/api/protocol/peer_messages.h"
#include "kv/api/rpc/unary_call.h"
#include "kv/membership/peer_caller.h"
#include "kv/node/parts/parts.h"
#include "kv/telemetry/log/log.h"
#include "kv/telemetry/trace/span_pipeline.h"
#include "kv/telemetry/trace/tracer.h"

namespace cairn::kv::node {
namespace {

std::vector<std::vector<std::string>> UrlsOfOtherMembers(const NodeStorage& storage) {
  std::vector<std::vector<std::string>> urls;
  const auto members = storage.database().members();
  for (const MemberInfo& member : members->members) {
    if (member.id != storage.identity().member) urls.push_back(member.peer_urls);
  }
  return urls;
}

api::Task ServeSlowRequests(api::UnaryCall& call) {
  CAIRN_RETURN_IF_ERROR(call.Parse<cairn::v1::SlowRequestsRequest>().status());
  const api::Backend& backend = call.backend();
  cairn::v1::SlowRequestsResponse response;
  api::FillHeader(backend, backend.deps.reader.current_revision(), response);
  for (auto& slow : backend.deps.tracer->slow_log().Slowest(trace::Clock::now()))
    *response.add_requests() = std::move(slow);
  return call.Respond(response);
}

void ServeTraceEntries(api::Backend& backend, raft::UnaryRequest request) {
  const absl::Status status = backend.deps.tracer->OnTraceEntries(api::ContentOf(request.message));
  status.ok() ? api::RespondToPeer(request, v1::TraceEntriesResponse())
              : api::RejectPeer(request, api::ToEtcdError(status));
}

class TracingPart final : public Part {
 public:
  TracingPart(const Settings& settings, const NodeStorage& storage, const raft::ReplicaMetrics& replica,
              raft::TlsCredentialsFor peer_credentials)
      : tracer_(settings.trace,
                {.replica = replica,
                 .cluster = storage.identity().cluster,
                 .version = CAIRN_VERSION,
                 .peer_urls = [&storage] { return UrlsOfOtherMembers(storage); },
                 .dial = [tls = std::move(peer_credentials)](
                             const std::string& url) { return DialMember(url, tls); },
                 .on_export_failure = [this](const std::string& cause) { export_failed_.Log(cause); }}) {}

  void Extend(ApiDependencies& api) override { api.tracer = &tracer_; }

  void Register(api::Backend& backend) override {
    using enum api::AccessLevel;
    using enum api::Needs;
    // The response names keys and users.
    backend.methods.Add({.path = "/cairn.v1.Diagnosis/SlowRequests",
                         .access = kOnCall,
                         .needs = kUsers,
                         .json = {"cairn/slow-requests"},
                         .urgent = true,
                         .allowed_on_learner = true,
                         .allowed_in_quarantine = true,
                         .slow = true,
                         .monitors = true,
                         .unary = ServeSlowRequests});
    // The response is empty.
    backend.methods.Add(
        {.path = trace::kTraceEntriesPath, .access = kNothing, .needs = kNone, .peer = ServeTraceEntries});
  }

  // Logs the slowest request since the last such line, once a second at most.
  absl::Status Step(const Tick& tick) override {
    if (tick.now < next_line_) return absl::OkStatus();
    const auto unreported = tracer_.slow_log().TakeUnreported();
    if (unreported.count == 0) return absl::OkStatus();
    next_line_ = tick.now + std::chrono::seconds(1);
    const auto& slow = unreported.slowest;
    const auto ms = [](std::int64_t micros) {
      return fmt::format("{:.1f}ms", static_cast<double>(micros) / 1000);
    };
    // Without the key: more people read logs than may read keys.
    LogWarning("slow request", {{"method", slow.method()},
                                {"took", ms(slow.total_micros())},
                                {"queue", ms(slow.queue_micros())},
                                {"fsync", ms(slow.fsync_micros())},
                                {"quorum", ms(slow.quorum_micros())},
                                {"apply", ms(slow.apply_micros())},
                                {"read", ms(slow.read_micros())},
                                {"other", ms(slow.other_micros())},
                                {"code", slow.code()},
                                {"request_bytes", fmt::to_string(slow.request_bytes())},
                                {"response_bytes", fmt::to_string(slow.response_bytes())},
                                {"client", slow.client()},
                                {"trace_id", slow.trace_id()},
                                {"suppressed", fmt::to_string(unreported.count - 1)}});
    return absl::OkStatus();
  }

  void AddMetrics(api::MetricFamilies& out) override {
    out.Counter("cairn_slow_requests_total", "Requests that reached a --warning-*-duration threshold.",
                tracer_.slow_log().total());
    out.Counter("cairn_trace_spans_exported_total", "Spans that the collector has accepted.",
                tracer_.counts().exported);
    out.Counter("cairn_trace_spans_dropped_total",
                "Spans lost to a full queue, a failed or rejected export, or missing timings; a lower bound.",
                tracer_.counts().dropped);
  }

 private:
  LimitedWarning export_failed_{"cannot export spans"};
  trace::Tracer tracer_;
  std::chrono::steady_clock::time_point next_line_;
};

}  // namespace

std::unique_ptr<Part> MakeTracing(const PartContext& member) {
  return std::make_unique<TracingPart>(member.settings, member.storage, member.replica.metrics(),
                                       member.tls.outbound());
}

}  // namespace cairn::kv::node
