#include <absl/functional/function_ref.h>
#include <fmt/format.h>
#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/load_client.h"
#include "jepsen/workload/txn.h"
#include "jepsen/workload/workloads.h"
#include "kv/client/kv.h"
#include "kv/client/login.h"
#include "kv/client/proto.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::jepsen {
namespace {

struct RecordedWatchOptions {
  std::string key = {};
  std::string range_end = {};
  std::int64_t from = 0;  // Start revision; 0 means after the current one.
  bool puts = true;
  bool deletes = true;
  bool prev_kv = true;
  // Sends occasional progress requests.
  bool progress = false;
  // Pauses around each progress request, behind a small flow control window. The member then has events
  // queued from before and after the request.
  bool slow = false;
};

struct WatchEnd {
  std::int64_t next = 0;              // The revision to resume from; 0 if the watch was never created.
  std::int64_t compact_revision = 0;  // Nonzero if compaction canceled the watch.
  std::int64_t number = 0;            // The watch's number in the history.
};

using nlohmann::json;
namespace pb = kv::client::pb;

json ToJson(const mvccpb::Event& event) {
  const mvccpb::KeyValue& kv = event.kv();
  json previous;
  if (event.has_prev_kv()) {
    const mvccpb::KeyValue& before = event.prev_kv();
    previous = {before.value(), before.mod_revision(), before.create_revision(), before.version()};
  }
  const json value = event.type() == mvccpb::Event::DELETE ? json(nullptr) : json(kv.value());
  return {kv.key(), value, kv.mod_revision(), kv.create_revision(), kv.version(), std::move(previous)};
}

pb::WatchRequest CreateRequest(const RecordedWatchOptions& options) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(options.key);
  create.set_range_end(options.range_end);
  create.set_start_revision(options.from);
  create.set_prev_kv(options.prev_kv);
  if (!options.puts) create.add_filters(pb::WatchCreateRequest::NOPUT);
  if (!options.deletes) create.add_filters(pb::WatchCreateRequest::NODELETE);
  return request;
}

std::shared_ptr<grpc::Channel> NarrowChannel(const kv::client::Endpoint& endpoint) {
  grpc::ChannelArguments arguments;
  arguments.SetInt(GRPC_ARG_HTTP2_STREAM_LOOKAHEAD_BYTES, 128);
  arguments.SetInt(GRPC_ARG_HTTP2_BDP_PROBE, 0);  // It would widen the window.
  arguments.SetInt(GRPC_ARG_USE_LOCAL_SUBCHANNEL_POOL, 1);
  arguments.SetInt(GRPC_ARG_ENABLE_HTTP_PROXY, 0);
  arguments.SetMaxReceiveMessageSize(-1);
  kv::client::ConfigureResolver(endpoint, arguments);
  return grpc::CreateCustomChannel(endpoint.target, kv::client::CredentialsOf(endpoint), arguments);
}

class Recording {
 public:
  Recording(LoadClient& client, std::int64_t number, const RecordedWatchOptions& options)
      : client_(client), options_(options), since_(client.recorder().Now()), end_{.number = number} {}

  const WatchEnd& end() const { return end_; }

  // Returns false if the watch has ended.
  bool On(const pb::WatchResponse& response) {
    if (response.created()) {
      OnCreated(response);
      return !response.canceled();
    }
    Operation operation = Begin("watched");
    operation.revision = response.header().revision();
    json events = json::array();
    for (const mvccpb::Event& event : response.events()) {
      events.push_back(ToJson(event));
      end_.next = std::max(end_.next, event.kv().mod_revision() + 1);
    }
    if (response.canceled()) {
      operation.fields["canceled"] = true;
      operation.fields["compact_revision"] = response.compact_revision();
      end_.compact_revision = response.compact_revision();
    } else if (response.events().empty()) {
      end_.next = std::max(end_.next, response.header().revision() + 1);
    }
    operation.fields["events"] = std::move(events);
    client_.recorder().Write(std::move(operation));
    return !response.canceled();
  }

 private:
  void OnCreated(const pb::WatchResponse& response) {
    Operation operation = Begin("watch");
    operation.revision = response.header().revision();
    operation.fields.update({{"key", options_.key},
                             {"range_end", options_.range_end},
                             {"from", options_.from},
                             {"puts", options_.puts},
                             {"deletes", options_.deletes},
                             {"prev_kv", options_.prev_kv}});
    if (response.canceled()) {
      operation.outcome = CallOutcome::kFail;
      operation.error = response.cancel_reason();
    } else {
      end_.next = options_.from > 0 ? options_.from : response.header().revision() + 1;
    }
    client_.recorder().Write(std::move(operation));
  }

  Operation Begin(std::string f) {
    const Nanoseconds now = client_.recorder().Now();
    Operation operation{.process = client_.process(),
                        .f = std::move(f),
                        .start = since_,
                        .end = now,
                        .outcome = CallOutcome::kOk,
                        .node = client_.node(),
                        .fields = {{"watch", end_.number}}};
    since_ = now;
    return operation;
  }

  LoadClient& client_;
  const RecordedWatchOptions& options_;
  Nanoseconds since_;  // Time of the previous response.
  WatchEnd end_;
};

// Runs one watch on its own stream and records the raw responses; kv::client::Watcher would mask the
// violations under test. Returns when the stream ends, `time` has passed, or `enough` accepts the next
// revision.
WatchEnd RecordWatch(LoadClient& client, std::int64_t number, const RecordedWatchOptions& options,
                     std::chrono::milliseconds time, const std::stop_token& stop,
                     absl::FunctionRef<bool(std::int64_t next)> enough) {
  const std::unique_ptr<pb::Watch::Stub> stub = pb::Watch::NewStub(
      options.slow ? NarrowChannel(client.endpoint()) : client.client().endpoints().channel(0));
  grpc::ClientContext context;
  kv::client::CallToken token(client.client().endpoints().login());
  if (!token.Attach(0, client.call_options().timeout, context).ok()) return {.number = number};
  context.set_deadline(std::chrono::system_clock::now() + time);
  const std::stop_callback<std::function<void()>> cancel(stop, [&] { context.TryCancel(); });
  const auto stream = stub->Watch(&context);
  Recording recording(client, number, options);
  pb::WatchResponse response;
  const auto pause = [&] {
    if (options.slow) std::this_thread::sleep_for(std::chrono::milliseconds(client.rng().Below(200)));
  };
  bool more = stream->Write(CreateRequest(options));
  while (more && stream->Read(&response)) {
    if (response.canceled() && token.MaybeRefresh(kv::client::ErrorOf(response.cancel_reason()))) break;
    more = recording.On(response) && !enough(recording.end().next);
    if (more && options.progress && client.rng().Chance(1, options.slow ? 5 : 20)) {
      pb::WatchRequest request;
      request.mutable_progress_request();
      pause();
      more = stream->Write(request);
      pause();
    }
  }
  // The next watch resumes from here.
  context.TryCancel();
  token.MaybeRefresh(kv::client::ErrorOf(stream->Finish()));
  return recording.end();
}

using std::chrono::milliseconds;
using std::chrono::seconds;

constexpr std::uint64_t kKeys = 12;
constexpr std::uint64_t kMaxChanges = 4;
constexpr seconds kFinalWatchTimeout{60};

class WatchWorkload final : public Workload {
 public:
  explicit WatchWorkload(const WorkloadContext& context)
      : context_(context), writers_(context, [this](LoadClient& client) { return Write(client); }) {
    const std::size_t nodes = context.endpoints.size();
    for (std::size_t node = 0; node < nodes; ++node) {
      watchers_.emplace_back("torture-watch", [this, node] { WatchAll(node); });
      watchers_.emplace_back("torture-watch", [this, node] { WatchSome(node); });
    }
  }
  ~WatchWorkload() override { Stop(); }

  void OnNewCluster(const NewCluster& recovery) override {
    if (!recovery.compacted) return;
    context_.recorder->Write({.process = context_.recorder->NewProcess(),
                              .f = "compact",
                              .start = recovery.start,
                              .end = recovery.end,
                              .outcome = CallOutcome::kOk,
                              .fields = {{"at", *recovery.compacted}}});
    compacted_ = std::max<std::int64_t>(compacted_, *recovery.compacted);
  }

  void OnSwap() override {
    Recorder& recorder = *context_.recorder;
    const Nanoseconds now = recorder.Now();
    recorder.Write({.process = recorder.NewProcess(),
                    .f = "swap",
                    .start = now,
                    .end = now,
                    .outcome = CallOutcome::kOk});
  }

  void Stop() override {
    stop_.request_stop();
    writers_.Stop();
    for (Thread& watcher : watchers_) watcher.Stop();
    watchers_.clear();
  }
  absl::Status FinalRead() override;

 private:
  // Changes one or more keys at one revision.
  absl::Status Write(LoadClient& client);
  absl::Status Compact(LoadClient& client, std::int64_t revision);

  void WatchAll(std::size_t node);
  void WatchSome(std::size_t node);
  // A client's number seeds its generator, so each watch needs a new one.
  std::size_t NewClientAt(std::size_t node) const {
    return node + static_cast<std::size_t>(last_watch_) * context_.endpoints.size();
  }
  RecordedWatchOptions RandomOptions(LoadClient& client);
  RecordedWatchOptions Everything(std::int64_t from) const {
    return {.key = prefix_, .range_end = kv::client::PrefixEnd(prefix_), .from = from, .progress = true};
  }

  const WorkloadContext context_;
  const std::string prefix_ = context_.prefix + "w/";
  std::atomic<std::int64_t> last_value_ = 0;
  std::atomic<std::int64_t> last_watch_ = 0;
  std::atomic<std::int64_t> last_revision_ = 0;  // The highest acknowledged write.
  std::atomic<std::int64_t> compacted_ = 1;      // The oldest revision that can certainly be watched.
  std::stop_source stop_;
  std::vector<Thread> watchers_;
  ClientThreads writers_;
};

absl::Status WatchWorkload::Write(LoadClient& client) {
  std::map<std::string, bool> changes;  // Whether each key is deleted.
  for (std::uint64_t count = client.rng().Chance(3, 4) ? 1 : client.rng().Between(2, kMaxChanges); count > 0;
       --count) {
    changes[prefix_ + fmt::to_string(client.rng().Below(kKeys))] = client.rng().Chance(1, 5);
  }
  json arguments = json::array();
  pb::TxnRequest request;
  for (const auto& [key, deletes] : changes) {
    if (deletes) {
      request.add_success()->mutable_request_delete_range()->set_key(key);
      arguments.push_back({key, nullptr, 0});
      continue;
    }
    pb::PutRequest& put = *request.add_success()->mutable_request_put();
    put.set_key(key);
    put.set_value(fmt::to_string(++last_value_));
    arguments.push_back({key, put.value()});
  }
  std::int64_t deleted_at = 0;
  CAIRN_RETURN_IF_ERROR(
      client.Invoke(Effect::kWrite, "write", {{"changes", std::move(arguments)}},
                    [&](Operation& operation) -> absl::Status {
                      CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse response, Commit(client, request));
                      operation.revision = response.header().revision();
                      last_revision_ = std::max<std::int64_t>(last_revision_, *operation.revision);
                      for (int i = 0; i < response.responses_size(); ++i) {
                        if (!response.responses(i).has_response_delete_range()) continue;
                        const std::int64_t deleted = response.responses(i).response_delete_range().deleted();
                        operation.fields["changes"][static_cast<std::size_t>(i)][2] = deleted;
                        if (deleted > 0) deleted_at = *operation.revision;
                      }
                      return absl::OkStatus();
                    }));
  // Compaction exactly at a tombstone is a likely source of bugs.
  if (deleted_at > 0 && client.rng().Chance(1, 40)) return Compact(client, deleted_at);
  return absl::OkStatus();
}

absl::Status WatchWorkload::Compact(LoadClient& client, std::int64_t revision) {
  const absl::Status status =
      client.Invoke(Effect::kWrite, "compact", {{"at", revision}}, [&](Operation& operation) {
        pb::CompactionRequest request;
        request.set_revision(revision);
        const absl::StatusOr<pb::CompactionResponse> response =
            client.client().kv().Compact(request, client.call_options());
        if (response.ok()) operation.revision = response->header().revision();
        return response.status();
      });
  if (status.ok()) compacted_ = std::max<std::int64_t>(compacted_, revision);
  // Another client may have compacted further.
  return absl::IsOutOfRange(status) ? absl::OkStatus() : status;
}

void WatchWorkload::WatchAll(std::size_t node) {
  std::int64_t next = 1;
  while (!stop_.stop_requested()) {
    LoadClient client(context_, NewClientAt(node));
    const milliseconds time(client.rng().Between(500, 10'000));
    const WatchEnd end = RecordWatch(client, ++last_watch_, Everything(next), time, stop_.get_token(),
                                     [](std::int64_t) { return false; });
    next = std::max({next, end.next, end.compact_revision});
    if (end.next == 0) std::this_thread::sleep_for(milliseconds(20));
    // Sometimes resume at another member, which may lag.
    if (client.rng().Chance(1, 2)) node += 1 + client.rng().Below(2);
  }
}

void WatchWorkload::WatchSome(std::size_t node) {
  while (!stop_.stop_requested()) {
    LoadClient client(context_, NewClientAt(node));
    const RecordedWatchOptions options = RandomOptions(client);
    const milliseconds time(client.rng().Between(50, 2000));
    const WatchEnd end = RecordWatch(client, ++last_watch_, options, time, stop_.get_token(),
                                     [](std::int64_t) { return false; });
    if (end.next == 0) std::this_thread::sleep_for(milliseconds(20));
  }
}

RecordedWatchOptions WatchWorkload::RandomOptions(LoadClient& client) {
  RecordedWatchOptions options{.key = prefix_ + fmt::to_string(client.rng().Below(kKeys)),
                               .puts = client.rng().Chance(4, 5),
                               .prev_kv = client.rng().Chance(1, 2)};
  options.deletes = !options.puts || client.rng().Chance(4, 5);
  if (client.rng().Chance(1, 2)) options.range_end = kv::client::PrefixEnd(prefix_);
  const std::int64_t now = last_revision_;
  const std::int64_t compacted = compacted_;
  switch (client.rng().Below(4)) {
    case 0:
      break;  // From now on.
    case 1:
      options.from = compacted;
      break;
    case 2:
      options.from = now + static_cast<std::int64_t>(client.rng().Between(1, 50));
      break;
    default:
      options.from = std::max(compacted, now - static_cast<std::int64_t>(client.rng().Below(500)));
      break;
  }
  options.progress = options.slow = client.rng().Chance(1, 2);
  return options;
}

// Writes every key, then checks that a watch from the compact revision reaches the last write at each member.
absl::Status WatchWorkload::FinalRead() {
  LoadClient writer(context_, 0);
  std::int64_t last = 0;
  for (std::uint64_t key = 0; key < kKeys; ++key) {
    const std::string name = prefix_ + fmt::to_string(key);
    const std::string value = fmt::to_string(++last_value_);
    CAIRN_RETURN_IF_ERROR(
        writer.Invoke(Effect::kWrite, "write", {{"changes", json::array({json{name, value, nullptr}})}},
                      [&](Operation& operation) -> absl::Status {
                        pb::PutRequest request;
                        request.set_key(name);
                        request.set_value(value);
                        CAIRN_ASSIGN_OR_RETURN(const pb::PutResponse response,
                                               writer.client().kv().Put(request, writer.call_options()));
                        last = response.header().revision();
                        operation.revision = last;
                        return absl::OkStatus();
                      }));
  }
  for (std::size_t node = 0; node < context_.endpoints.size(); ++node) {
    LoadClient client(context_, node);
    RecordedWatchOptions everything = Everything(compacted_);
    everything.progress = false;  // A progress notification must not replace the last event.
    const WatchEnd end = RecordWatch(client, ++last_watch_, everything, kFinalWatchTimeout, {},
                                     [&](std::int64_t next) { return next > last; });
    if (end.next == 0)
      return absl::UnavailableError(fmt::format("node {} does not confirm a watch", client.node()));
    if (end.next > last || end.compact_revision > 0) continue;
    // Events that a healthy cluster did not deliver within the timeout count as lost.
    (void)client.Invoke(Effect::kRead, "waited", {{"watch", end.number}, {"for", last}},
                        [](Operation&) { return absl::OkStatus(); });
  }
  return absl::OkStatus();
}

}  // namespace

std::unique_ptr<Workload> StartWatch(const WorkloadContext& context) {
  return std::make_unique<WatchWorkload>(context);
}

}  // namespace cairn::jepsen
