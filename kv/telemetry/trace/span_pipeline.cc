#include "kv/telemetry/trace/span_pipeline.h"

#include <fmt/format.h>
#include <grpc/support/time.h>
#include <grpcpp/client_context.h>
#include <grpcpp/generic/generic_stub.h>
#include <grpcpp/security/credentials.h>
#include <grpcpp/support/channel_arguments.h>

#include <algorithm>
#include <utility>

#include "cairn/traced_entries.pb.h"
#include "kv/client/checked_channel.h"
#include "kv/model/text.h"
#include "otlp/trace.pb.h"

namespace cairn::kv::trace {

struct BatchSender::Call {
  grpc::ClientContext context;
  std::unique_ptr<grpc::GenericClientAsyncResponseReader> reader;
  grpc::ByteBuffer response;
  grpc::Status status;
};

BatchSender::BatchSender(std::shared_ptr<grpc::Channel> channel, std::string path)
    : channel_(std::move(channel)), path_(std::move(path)) {}

BatchSender::~BatchSender() {
  if (busy()) call_->context.TryCancel();
  while (busy()) Poll(kTimeout);
}

void BatchSender::Send(const google::protobuf::MessageLite& request) {
  call_ = std::make_unique<Call>();
  call_->context.set_deadline(std::chrono::system_clock::now() + kTimeout);
  call_->context.set_wait_for_ready(true);
  const grpc::Slice bytes(request.SerializeAsString());
  call_->reader = grpc::GenericStub(channel_).PrepareUnaryCall(&call_->context, path_,
                                                               grpc::ByteBuffer(&bytes, 1), &queue_);
  call_->reader->StartCall();
  call_->reader->Finish(&call_->response, &call_->status, this);
}

std::optional<grpc::Status> BatchSender::Poll(std::chrono::milliseconds wait,
                                              google::protobuf::MessageLite* response) {
  if (!busy()) return std::nullopt;
  void* tag = nullptr;
  bool ok = false;
  const gpr_timespec deadline =
      wait.count() == 0
          ? gpr_time_0(GPR_CLOCK_MONOTONIC)
          : gpr_time_add(gpr_now(GPR_CLOCK_MONOTONIC), gpr_time_from_millis(wait.count(), GPR_TIMESPAN));
  if (queue_.AsyncNext(&tag, &ok, deadline) != grpc::CompletionQueue::GOT_EVENT) return std::nullopt;
  const std::unique_ptr<Call> call = std::move(call_);
  if (response == nullptr || !call->status.ok() || call->response.Length() == 0) return call->status;
  grpc::Slice bytes;
  if (call->response.DumpToSingleSlice(&bytes).ok() &&
      response->ParseFromArray(bytes.begin(), static_cast<int>(bytes.size()))) {
    return call->status;
  }
  return grpc::Status(grpc::StatusCode::INTERNAL, "the response is malformed");
}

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

void PeerNotifier::Step(std::span<const TracedEntry> entries) {
  const std::vector<Urls> members = member_.peer_urls();
  std::erase_if(peers_, [&](const auto& peer) { return std::ranges::count(members, peer.first) == 0; });
  for (const Urls& urls : members) {
    if (urls.empty()) continue;
    Peer& peer = peers_[urls];
    for (const TracedEntry& entry : entries) {
      if (peer.queued.size() < kMaxTracedEntries) peer.queued.push_back(entry);
    }
    // A new channel takes the next URL and the current certificates.
    const std::optional<grpc::Status> status = peer.sender ? peer.sender->Poll() : std::nullopt;
    if (status && status->error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) peer.sender.reset();
    if (!peer.queued.empty()) Send(urls, peer);
  }
}

void PeerNotifier::Send(const Urls& urls, Peer& peer) const {
  if (!peer.sender) {
    auto channel = member_.dial(urls[peer.dials++ % urls.size()]);
    if (!channel.ok()) return;
    peer.sender.emplace(*std::move(channel), kTraceEntriesPath);
  }
  if (peer.sender->busy()) return;
  v1::TraceEntriesRequest request;
  request.set_cluster(member_.cluster.value());
  for (const TracedEntry& entry : std::exchange(peer.queued, {})) {
    auto& out = *request.add_entries();
    out.set_index(entry.index.value());
    out.set_trace_id_high(entry.request.trace_high);
    out.set_trace_id_low(entry.request.trace_low);
    out.set_parent_span_id(entry.request.span);
  }
  peer.sender->Send(request);
}

absl::StatusOr<std::vector<TracedEntry>> PeerNotifier::Decode(std::string_view message,
                                                              raft::ClusterId cluster) {
  constexpr std::size_t kMaxEntryBytes = 48;
  v1::TraceEntriesRequest request;
  if (message.size() > kMaxTracedEntries * kMaxEntryBytes ||
      !request.ParseFromArray(message.data(), static_cast<int>(message.size()))) {
    return absl::InvalidArgumentError("the TraceEntriesRequest is malformed or too large");
  }
  if (request.cluster() != cluster.value())
    return absl::FailedPreconditionError("the entries are of another cluster");
  std::vector<TracedEntry> entries;
  for (const auto& entry : request.entries()) {
    const Context context{.trace_high = entry.trace_id_high(),
                          .trace_low = entry.trace_id_low(),
                          .span = entry.parent_span_id(),
                          .sampled = true};
    if (context.valid()) entries.push_back({.request = context, .index = raft::Index{entry.index()}});
  }
  return entries;
}

namespace {

constexpr std::chrono::milliseconds kStepInterval{100};
// A call costs far more than a span, so a small batch waits. An entry must stay in the peers' timelines
// meanwhile.
constexpr std::uint64_t kStepsPerNotification = 5;
constexpr std::uint64_t kStepsPerExport = 10;
constexpr std::size_t kFullBatch = 512;
// After this, an entry is exported without the stages that have not ended.
constexpr std::chrono::seconds kEntryTimeout{10};

}  // namespace

SpanPipeline::SpanPipeline(const TraceOptions& options, const TracedMember& member, SpanCounts& counts)
    : member_(member),
      counts_(counts),
      exporter_(options, member, counts),
      peers_(member),
      thread_("cairn-trace", [this](const std::stop_token& stop) { Loop(stop); }) {}

SpanPipeline::~SpanPipeline() { thread_.Stop(); }

void SpanPipeline::AddRequest(std::span<const Span> spans) {
  const std::lock_guard lock(mutex_);
  if (inbox_.spans.size() >= OtlpExporter::kMaxQueued) {
    counts_.dropped += spans.size();
    return;
  }
  inbox_.spans.insert(inbox_.spans.end(), spans.begin(), spans.end());
  const Span& rpc = spans.front();
  if (rpc.index) inbox_.own_entries.push_back({.request = rpc.context, .index = *rpc.index});
}

void SpanPipeline::AddFromPeer(std::span<const TracedEntry> entries) {
  const std::lock_guard lock(mutex_);
  if (inbox_.peer_entries.size() >= kMaxTracedEntries) {
    counts_.dropped += entries.size();
    return;
  }
  inbox_.peer_entries.insert(inbox_.peer_entries.end(), entries.begin(), entries.end());
}

void SpanPipeline::Loop(const std::stop_token& stop) {
  std::vector<TracedEntry> unannounced;
  std::uint64_t step = 1;
  for (bool last = false; !last; ++step) {
    last = !SleepUnlessStopped(stop, kStepInterval);
    std::unique_lock lock(mutex_);
    const Inbox inbox = std::exchange(inbox_, {});
    lock.unlock();
    unannounced.insert(unannounced.end(), inbox.own_entries.begin(), inbox.own_entries.end());
    if (last || step % kStepsPerNotification == 0 || unannounced.size() >= kFullBatch)
      peers_.Step(std::exchange(unannounced, {}));
    for (const Span& span : inbox.spans) exporter_.Add(span);
    Await(inbox.own_entries);
    Await(inbox.peer_entries);
    ExportFinishedEntries();
    if (last || step % kStepsPerExport == 0 || exporter_.queued() >= kFullBatch) exporter_.Step();
  }
  // One batch may be in flight, and another queued.
  exporter_.Step(2 * kStepInterval);
  exporter_.Step(2 * kStepInterval);
}

void SpanPipeline::Await(std::span<const TracedEntry> entries) {
  const Time deadline = Clock::now() + kEntryTimeout;
  for (const TracedEntry& entry : entries) {
    if (pending_.size() < kMaxTracedEntries) {
      pending_.push_back({.entry = entry, .deadline = deadline});
    } else {
      ++counts_.dropped;
    }
  }
}

void SpanPipeline::ExportFinishedEntries() {
  const raft::EntryTimeline& timeline = member_.replica.timeline;
  const Time now = Clock::now();
  for (const PendingEntry& pending : std::exchange(pending_, {})) {
    const bool finished = timeline.Find(raft::EntryTimeline::kApplied, pending.entry.index) &&
                          timeline.Find(raft::EntryTimeline::kSynced, pending.entry.index);
    if (!finished && now < pending.deadline) {
      pending_.push_back(pending);
      continue;
    }
    const std::vector<Span> spans = EntrySpans(pending.entry, timeline, member_.is_leader());
    if (spans.empty()) ++counts_.dropped;
    for (const Span& span : spans) exporter_.Add(span);
  }
}

}  // namespace cairn::kv::trace
