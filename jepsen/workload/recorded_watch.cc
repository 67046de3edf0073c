#include "jepsen/workload/recorded_watch.h"

#include <grpcpp/client_context.h>
#include <grpcpp/create_channel.h>

#include <algorithm>
#include <functional>
#include <memory>
#include <thread>
#include <utility>

#include "kv/client/proto.h"

namespace cairn::jepsen {
namespace {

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

}  // namespace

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
    if (response.canceled() && token.MaybeRefresh(response.cancel_reason())) break;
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
  token.MaybeRefresh(stream->Finish().error_message());
  return recording.end();
}

}  // namespace cairn::jepsen
