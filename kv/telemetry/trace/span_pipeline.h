#pragma once

#include <absl/status/statusor.h>
#include <google/protobuf/message_lite.h>
#include <grpcpp/channel.h>
#include <grpcpp/completion_queue.h>
#include <grpcpp/support/status.h>

#include <chrono>
#include <deque>
#include <map>
#include <memory>
#include <mutex>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "kv/config/settings.h"
#include "kv/telemetry/trace/member.h"
#include "kv/telemetry/trace/span.h"
#include "raft/thread/thread.h"

namespace cairn::kv::trace {

// Sends one unary call at a time without blocking, so that a dead receiver delays no other. Not thread-safe.
class BatchSender {
 public:
  static constexpr std::chrono::seconds kTimeout{3};  // Includes the wait for a connection.

  BatchSender(std::shared_ptr<grpc::Channel> channel, std::string path);
  ~BatchSender();  // Cancels the call in flight.

  [[nodiscard]] bool busy() const { return call_ != nullptr; }
  void Send(const google::protobuf::MessageLite& request);  // REQUIRES: !busy().
  // The result of the call in flight, if it ends within `wait`. A `response` that cannot be parsed is an
  // error.
  std::optional<grpc::Status> Poll(std::chrono::milliseconds wait = {},
                                   google::protobuf::MessageLite* response = nullptr);

 private:
  struct Call;

  const std::shared_ptr<grpc::Channel> channel_;
  const std::string path_;
  grpc::CompletionQueue queue_;
  std::unique_ptr<Call> call_;
};

// Sends spans to the collector by OTLP/gRPC. Failed and rejected spans are dropped. Not thread-safe.
class OtlpExporter {
 public:
  static constexpr std::size_t kMaxQueued = 16384;
  static constexpr std::size_t kMaxBatch = 8192;  // Well below the 4 MiB that a collector accepts.

  // The arguments must outlive it.
  OtlpExporter(const TraceOptions& options, const TracedMember& member, SpanCounts& counts);

  void Add(const Span& span);
  [[nodiscard]] std::size_t queued() const { return queued_.size(); }
  // Sends the next batch, if the last one ends within `wait`.
  void Step(std::chrono::milliseconds wait = {});

 private:
  void CollectResult(std::chrono::milliseconds wait);
  void SendBatch();

  const TraceOptions& options_;
  const TracedMember& member_;
  SpanCounts& counts_;
  BatchSender sender_;
  std::deque<Span> queued_;
  std::size_t in_flight_ = 0;
  std::chrono::nanoseconds to_unix_time_{};
};

inline constexpr char kTraceEntriesPath[] = "/cairn.kv.v1.Tracing/TraceEntries";
inline constexpr std::size_t kMaxTracedEntries = 8192;  // In a message, and in each queue.

// Tells the other members which entries are traced. Best effort. Not thread-safe.
class PeerNotifier {
 public:
  explicit PeerNotifier(const TracedMember& member) : member_(member) {}

  void Step(std::span<const TracedEntry> entries);

  // Decodes a TraceEntriesRequest from a peer.
  static absl::StatusOr<std::vector<TracedEntry>> Decode(std::string_view message, raft::ClusterId cluster);

 private:
  using Urls = std::vector<std::string>;
  struct Peer {
    std::optional<BatchSender> sender;
    std::size_t dials = 0;
    std::vector<TracedEntry> queued;
  };

  void Send(const Urls& urls, Peer& peer) const;

  const TracedMember& member_;
  std::map<Urls, Peer> peers_;
};

// The thread that completes traces with the spans of their log entries, and exports them. All its queues are
// bounded. Thread-safe.
class SpanPipeline {
 public:
  // The arguments must outlive it.
  SpanPipeline(const TraceOptions& options, const TracedMember& member, SpanCounts& counts);
  ~SpanPipeline();  // Waits briefly for queued spans to be exported.

  void AddRequest(std::span<const Span> spans);  // From RequestSpans().
  void AddFromPeer(std::span<const TracedEntry> entries);

 private:
  struct Inbox {
    std::vector<Span> spans;
    std::vector<TracedEntry> own_entries;
    std::vector<TracedEntry> peer_entries;
  };
  struct PendingEntry {
    TracedEntry entry;
    Time deadline;
  };

  void Loop(const std::stop_token& stop);
  void Await(std::span<const TracedEntry> entries);
  void ExportFinishedEntries();

  const TracedMember& member_;
  SpanCounts& counts_;

  // Used only by `thread_`.
  OtlpExporter exporter_;
  PeerNotifier peers_;
  std::vector<PendingEntry> pending_;  // Not yet both synced and applied here.

  std::mutex mutex_;  // Guards `inbox_`.
  Inbox inbox_;

  Thread thread_;
};

}  // namespace cairn::kv::trace
