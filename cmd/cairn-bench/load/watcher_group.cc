#include "cmd/cairn-bench/load/watcher_group.h"

#include <fmt/format.h>

#include <cstring>
#include <optional>
#include <utility>

#include "kv/client/proto.h"
#include "raft/base/assert.h"
#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

enum Step { kOpened, kWritten, kRead };

constexpr std::chrono::milliseconds kUtilizationInterval{250};

std::optional<Clock::time_point> StampOf(const std::string& value) {
  if (value.size() < kStampBytes) return std::nullopt;
  Clock::rep stamp = 0;
  std::memcpy(&stamp, value.data(), sizeof stamp);
  return Clock::time_point(Clock::duration(stamp));
}

// The keys of a load are decimal numbers.
pb::WatchRequest WatchAllKeys() {
  pb::WatchRequest request;
  request.mutable_create_request()->set_key("0");
  request.mutable_create_request()->set_range_end(std::string(1, '9' + 1));
  return request;
}

}  // namespace

struct WatcherGroup::Stream {
  explicit Stream(std::size_t number)
      : opened{number, kOpened}, written{number, kWritten}, read{number, kRead} {}

  OperationTag opened;
  OperationTag written;
  OperationTag read;
  int to_create = 0;
  grpc::ClientContext context;  // No deadline: it lasts as long as the load, and WaitFor() has one.
  std::unique_ptr<grpc::ClientAsyncReaderWriter<pb::WatchRequest, pb::WatchResponse>> call;
  pb::WatchResponse response;
};

void WatcherGroup::Stamp(std::string& value, Clock::time_point due) {
  CAIRN_ASSERT(value.size() >= kStampBytes, "a value of {} bytes", value.size());
  const Clock::rep stamp = due.time_since_epoch().count();
  std::memcpy(value.data(), &stamp, sizeof stamp);
}

WatcherGroup::WatcherGroup(const LoadOptions& options, const Phase& phase)
    : options_(options), phase_(phase) {}

absl::StatusOr<std::unique_ptr<WatcherGroup>> WatcherGroup::Create(
    const LoadOptions& options, std::span<const std::shared_ptr<grpc::Channel>> channels, const Phase& phase,
    LoadLogin* login) {
  std::unique_ptr<WatcherGroup> watcher_group(new WatcherGroup(options, phase));
  auto& streams = watcher_group->streams_;
  for (std::size_t i = 0; i < static_cast<std::size_t>(options.watchers); ++i) {
    if (i < channels.size()) {
      Stream& stream = *streams.emplace_back(std::make_unique<Stream>(i));
      AttachToken(login, stream.context);
      stream.call = pb::Watch::NewStub(channels[i])
                        ->AsyncWatch(&stream.context, &watcher_group->queue_, &stream.opened);
    }
    ++streams[i % channels.size()]->to_create;
  }
  WatcherGroup& self = *watcher_group;
  self.thread_ = Thread("bench-watch", [&self] { self.Run(); });
  const absl::MutexLock lock(&self.mu_);
  CAIRN_RETURN_IF_ERROR(self.WaitFor(self.created_, options.watchers, "watches were created"));
  return watcher_group;
}

WatcherGroup::~WatcherGroup() {
  for (const std::unique_ptr<Stream>& stream : streams_) stream->context.TryCancel();
  thread_.Stop();
}

void WatcherGroup::Run() {
  const pb::WatchRequest create = WatchAllKeys();
  void* tag = nullptr;
  bool ok = false;
  for (std::size_t pending = streams_.size(); pending > 0 && queue_.Next(&tag, &ok); --pending) {
    const OperationTag& event = *static_cast<OperationTag*>(tag);
    Stream& stream = *streams_[event.client];
    if (!ok) {
      Fail(absl::UnavailableError("a stream of watches broke"));
      continue;
    }
    if (event.step == kRead) OnRead(stream);
    if (event.step != kWritten) {
      stream.call->Read(&stream.response, &stream.read);
      ++pending;
    }
    if (event.step != kRead && stream.to_create > 0) {
      --stream.to_create;
      stream.call->Write(create, &stream.written);
      ++pending;
    }
  }
}

void WatcherGroup::OnRead(Stream& stream) {
  const pb::WatchResponse& response = stream.response;
  if (response.canceled()) {
    return Fail(
        absl::UnavailableError(fmt::format("the server cancelled a watch: {}", response.cancel_reason())));
  }
  const Clock::time_point now = Clock::now();
  if (phase_.measuring()) SampleUtilization(now);
  const absl::MutexLock lock(&mu_);
  if (response.created()) ++created_;
  if (!phase_.measuring()) return;
  for (const auto& event : response.events()) {
    const std::optional<Clock::time_point> start = StampOf(event.kv().value());
    if (!start || *start < phase_.began() || *start > now) continue;  // Warm-up, or another writer.
    stats_.RecordSuccess(*start - phase_.began(), now - *start, /*found=*/true);
    if (now >= phase_.end()) stats_.RecordLate();
    ++received_;
  }
}

// Samples periodically, because the thread cannot tell which event is the last.
void WatcherGroup::SampleUtilization(Clock::time_point now) {
  if (now < sampled_at_ + kUtilizationInterval) return;
  sampled_at_ = now;
  if (!busy_.began()) return busy_.Begin();
  busy_.End();
  busy_value_ = busy_.value();
}

void WatcherGroup::Fail(absl::Status status) {
  const absl::MutexLock lock(&mu_);
  failure_.Update(std::move(status));
}

absl::Status WatcherGroup::WaitFor(const std::int64_t& count, std::int64_t wanted, std::string_view what) {
  const auto over = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) { return count >= wanted || !failure_.ok(); };
  while (true) {
    const std::int64_t before = count;
    if (mu_.AwaitWithTimeout(absl::Condition(&over), absl::FromChrono(options_.timeout))) return failure_;
    if (count == before)
      return absl::DeadlineExceededError(fmt::format("only {} of {} {}", count, wanted, what));
  }
}

absl::StatusOr<LoadStats> WatcherGroup::WaitForEvents(std::int64_t puts) {
  const absl::MutexLock lock(&mu_);
  CAIRN_RETURN_IF_ERROR(WaitFor(received_, puts * options_.watchers, "events came"));
  return stats_;
}

}  // namespace cairn::bench
