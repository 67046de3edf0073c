#include "kv/telemetry/trace/otlp_exporter.h"

#include <fmt/format.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>

#include "kv/client/checked_channel.h"
#include "kv/model/text.h"
#include "otlp/trace.pb.h"

namespace cairn::kv::trace {
namespace {

std::shared_ptr<grpc::Channel> DialCollector(const std::string& target) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetInt(GRPC_ARG_MAX_RECONNECT_BACKOFF_MS, 2000);
  return client::MakeCheckedChannel(target, grpc::InsecureChannelCredentials(), arguments);
}

std::string IdBytes(std::uint64_t id) {
  std::string bytes;
  for (int shift = 56; shift >= 0; shift -= 8) bytes.push_back(static_cast<char>(id >> shift));
  return bytes;
}

otlp::KeyValue::AnyValue& AddAttribute(auto& message, const char* key) {
  otlp::KeyValue& attribute = *message.add_attributes();
  attribute.set_key(key);
  return *attribute.mutable_value();
}

// OpenTelemetry's convention for gRPC servers: the other codes are the client's errors.
bool IsServerError(absl::StatusCode code) {
  using Code = absl::StatusCode;
  return code == Code::kUnknown || code == Code::kDeadlineExceeded || code == Code::kUnimplemented ||
         code == Code::kInternal || code == Code::kUnavailable || code == Code::kDataLoss;
}

void EncodeSpan(const Span& span, std::chrono::nanoseconds to_unix_time, otlp::Span& out) {
  const auto nanos = [&](Time time) {
    return static_cast<std::uint64_t>((time.time_since_epoch() + to_unix_time).count());
  };
  out.set_trace_id(IdBytes(span.context.trace_high) + IdBytes(span.context.trace_low));
  out.set_span_id(IdBytes(span.context.span));
  if (span.parent != 0) out.set_parent_span_id(IdBytes(span.parent));
  out.set_name(span.FullName());
  out.set_kind(span.service.empty() ? otlp::Span::INTERNAL : otlp::Span::SERVER);
  out.set_start_time_unix_nano(nanos(span.start));
  out.set_end_time_unix_nano(nanos(span.end));
  if (span.index)
    AddAttribute(out, "raft.index").set_int_value(static_cast<std::int64_t>(span.index->value()));
  if (!span.role.empty()) AddAttribute(out, "raft.role").set_string_value(std::string(span.role));
  if (span.service.empty()) return;
  AddAttribute(out, "rpc.system").set_string_value("grpc");
  AddAttribute(out, "rpc.service").set_string_value(std::string(span.service));
  AddAttribute(out, "rpc.method").set_string_value(std::string(span.name));
  AddAttribute(out, "rpc.grpc.status_code").set_int_value(static_cast<std::int64_t>(span.code));
  if (IsServerError(span.code)) out.mutable_status()->set_code(otlp::Span::Status::ERROR);
}

}  // namespace

OtlpExporter::OtlpExporter(const TraceOptions& options, const TracedMember& member, SpanCounts& counts)
    : options_(options),
      member_(member),
      counts_(counts),
      sender_(DialCollector(options.collector),
              "/opentelemetry.proto.collector.trace.v1.TraceService/Export") {}

void OtlpExporter::Add(const Span& span) {
  if (queued_.size() == kMaxQueued) {
    queued_.pop_front();
    ++counts_.dropped;
  }
  queued_.push_back(span);
}

void OtlpExporter::Step(std::chrono::milliseconds wait) {
  CollectResult(wait);
  if (!sender_.busy() && !queued_.empty()) SendBatch();
}

void OtlpExporter::CollectResult(std::chrono::milliseconds wait) {
  otlp::ExportResponse response;
  const std::optional<grpc::Status> status = sender_.Poll(wait, &response);
  if (!status) return;
  std::size_t dropped = in_flight_;
  std::string cause = status->error_message();
  if (status->ok()) {
    const auto& partial = response.partial_success();
    dropped = static_cast<std::size_t>(
        std::clamp<std::int64_t>(partial.rejected_spans(), 0, static_cast<std::int64_t>(in_flight_)));
    cause = fmt::format("the collector rejected {} of {} spans{}{}", dropped, in_flight_,
                        partial.error_message().empty() ? "" : ": ", partial.error_message());
  } else if (status->error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
    cause = "no OTLP/gRPC collector responds";
  }
  counts_.exported += in_flight_ - dropped;
  counts_.dropped += dropped;
  constexpr std::size_t kMaxCauseBytes = 1000;
  if (dropped > 0)
    member_.on_export_failure(fmt::format("{}: {}", options_.collector, cause.substr(0, kMaxCauseBytes)));
}

void OtlpExporter::SendBatch() {
  // Follows a step of the system clock, but not the jitter between two readings: a trace spans batches.
  const auto offset = std::chrono::system_clock::now().time_since_epoch() - Clock::now().time_since_epoch();
  if (std::chrono::abs(offset - to_unix_time_) > std::chrono::milliseconds(1)) to_unix_time_ = offset;

  otlp::ExportRequest request;
  otlp::ResourceSpans& all = *request.add_resource_spans();
  // A collector rejects the whole request for one string that is not UTF-8.
  AddAttribute(*all.mutable_resource(), "service.name")
      .set_string_value(EscapeInvalidUtf8(options_.service_name));
  AddAttribute(*all.mutable_resource(), "service.instance.id")
      .set_string_value(EscapeInvalidUtf8(options_.instance_id));
  AddAttribute(*all.mutable_resource(), "service.version").set_string_value(member_.version);
  otlp::ScopeSpans& scope = *all.add_scope_spans();
  scope.mutable_scope()->set_name("cairn");
  in_flight_ = std::min(queued_.size(), kMaxBatch);
  for (std::size_t i = 0; i < in_flight_; ++i) {
    EncodeSpan(queued_.front(), to_unix_time_, *scope.add_spans());
    queued_.pop_front();
  }
  sender_.Send(request);
}

}  // namespace cairn::kv::trace
