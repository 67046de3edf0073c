#include "jepsen/workload/watch.h"

#include <fmt/format.h>

#include <algorithm>
#include <atomic>
#include <chrono>
#include <map>
#include <optional>
#include <stop_token>
#include <string>
#include <thread>
#include <utility>

#include "jepsen/workload/client_threads.h"
#include "jepsen/workload/recorded_watch.h"
#include "jepsen/workload/txn.h"
#include "kv/client/kv.h"
#include "raft/base/status.h"

namespace cairn::jepsen {
namespace {

using nlohmann::json;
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
      watchers_.emplace_back([this, node] { WatchAll(node); });
      watchers_.emplace_back([this, node] { WatchSome(node); });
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
    for (std::thread& watcher : watchers_) watcher.join();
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
  std::vector<std::thread> watchers_;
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
