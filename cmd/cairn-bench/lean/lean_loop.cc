#include "cmd/cairn-bench/lean/lean_loop.h"

#include <fmt/format.h>
#include <sys/prctl.h>

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <deque>
#include <optional>

#include "cmd/cairn-bench/kubernetes/control_plane.h"
#include "cmd/cairn-bench/lean/lean_connection.h"
#include "cmd/cairn-bench/lean/lean_requests.h"
#include "kv/client/proto.h"
#include "kv/model/key_value.h"
#include "kv/model/wire.h"
#include "raft/base/status.h"

namespace cairn::bench {
namespace {

// One of the control plane's watches. It checks the events, and reports them to `plane`.
class LeanWatch final : public LeanCall {
 public:
  LeanWatch(ControlPlane& plane, std::size_t number, LeanConnection& connection);

  [[nodiscard]] std::int64_t events() const { return events_; }
  [[nodiscard]] const absl::Status& status() const { return status_; }  // An error once it has ended.

 private:
  absl::Status OnMessage(std::string_view message) override;
  void OnEnd(const absl::Status& status) override;

  ControlPlane& plane_;
  const std::size_t number_;
  std::int64_t events_ = 0;
  std::int64_t revision_;  // Of the last event.
  absl::Status status_;
};

namespace pb = kv::client::pb;

// Nullopt if the event is malformed, or lacks the value that it replaced.
std::optional<std::int64_t> RevisionOfEvent(std::string_view event) {
  std::optional<kv::KeyValueView> now;
  std::optional<kv::KeyValueView> before;
  kv::wire::FieldReader fields(event);
  while (fields.Next()) {
    if (fields.field() == mvccpb::Event::kKvFieldNumber) now = kv::DecodeKeyValue(fields.bytes());
    if (fields.field() == mvccpb::Event::kPrevKvFieldNumber) before = kv::DecodeKeyValue(fields.bytes());
  }
  if (!fields.ok() || !now || (now->version > 1 && (!before || before->key != now->key))) return std::nullopt;
  return now->mod.value();
}

LeanWatch::LeanWatch(ControlPlane& plane, std::size_t number, LeanConnection& connection)
    : plane_(plane), number_(number), revision_(plane.start_revision()) {
  pb::WatchRequest request;
  pb::WatchCreateRequest& create = *request.mutable_create_request();
  create.set_key(plane.objects().prefix());
  create.set_range_end(kv::client::PrefixEnd(create.key()));
  create.set_start_revision(revision_ + 1);
  create.set_prev_kv(true);
  connection.Start(*this, LeanConnection::Kind::kStream, "/etcdserverpb.Watch/Watch", request);
}

// Reads the fields in place, because a parsed message would copy every value.
absl::Status LeanWatch::OnMessage(std::string_view message) {
  std::int64_t events = 0;
  kv::wire::FieldReader fields(message);
  while (fields.Next()) {
    if (fields.field() == pb::WatchResponse::kCanceledFieldNumber && fields.varint() != 0)
      return absl::UnavailableError("the server cancelled the watch");
    if (fields.field() != pb::WatchResponse::kEventsFieldNumber) continue;
    const std::optional<std::int64_t> revision = RevisionOfEvent(fields.bytes());
    if (!revision || *revision <= revision_)
      return absl::DataLossError(
          fmt::format("the event after revision {} is incomplete or not newer", revision_));
    revision_ = *revision;
    ++events;
  }
  if (!fields.ok()) return absl::InternalError("the response cannot be parsed");
  events_ += events;
  plane_.CountEvents(number_, events, revision_);
  return absl::OkStatus();
}

void LeanWatch::OnEnd(const absl::Status& status) {
  status_ =
      Annotate(status.ok() ? absl::UnavailableError("the stream ended") : status, "watching the objects");
}

// Scheduled requests leave together, at most this often. The wait counts as their latency.
constexpr std::chrono::microseconds kSendInterval{500};
constexpr std::chrono::milliseconds kTimeoutCheckInterval{100};
// The server ends a call at its deadline. One that stays silent this much longer is taken to hang.
constexpr std::chrono::seconds kDeadlineGrace{2};

class LeanLoop final : public LoadThread {
 public:
  explicit LeanLoop(const LoopConfig& config)
      : LoadThread(config.phase), config_(config), requests_(LeanRequests::Make(config)) {}

  absl::Status Connect(const std::vector<kv::client::Endpoint>& endpoints) {
    for (int i = config_.thread; i < options_.channels; i += options_.threads)
      CAIRN_RETURN_IF_ERROR(AddConnection(endpoints[static_cast<std::size_t>(i) % endpoints.size()]));
    for (std::size_t i = 0; i < static_cast<std::size_t>(config_.clients); ++i)
      idle_.push_back(&clients_.emplace_back(*this, *connections_[i % connections_.size()]));
    if (config_.control_plane == nullptr || config_.thread != 0) return absl::OkStatus();
    for (const kv::client::Endpoint& endpoint : options_.endpoints) {
      CAIRN_RETURN_IF_ERROR(AddConnection(endpoint));
      watches_.emplace_back(*config_.control_plane, watches_.size(), *connections_.back());
    }
    return absl::OkStatus();
  }

  void Run() override {
    prctl(PR_SET_TIMERSLACK, 1000);  // Nanoseconds. The default delays wakeups by up to 50 us.
    began_ = Clock::now();
    while (status_.ok() && (!ended_ || idle_.size() + resting_.size() < clients_.size()))
      status_ = RunRound();
    utilization().End();
    if (!status_.ok()) phase().Stop();
  }

  absl::Status Finish() override {
    CAIRN_RETURN_IF_ERROR(status_);
    for (const LeanWatch& watch : watches_) {
      Clock::time_point progressed = Clock::now();
      // The control plane reports a watch that stays behind.
      while (watch.events() < config_.control_plane->changes() &&
             Clock::now() - progressed < options_.timeout) {
        const std::int64_t before = watch.events();
        CAIRN_RETURN_IF_ERROR(Exchange(Clock::now() + kTimeoutCheckInterval));
        if (watch.events() > before) progressed = Clock::now();
      }
    }
    return absl::OkStatus();
  }

 private:
  struct Client final : LeanCall {
    Client(LeanLoop& owner, LeanConnection& over) : loop(owner), connection(over) {}

    absl::Status OnMessage(std::string_view message) override {
      if (outcome) return absl::InternalError("the call has two responses");
      CAIRN_ASSIGN_OR_RETURN(outcome, loop.requests_->Check(key, message));
      return absl::OkStatus();
    }
    void OnEnd(const absl::Status& status) override { loop.Complete(*this, status); }

    LeanLoop& loop;
    LeanConnection& connection;
    std::int64_t key = 0;
    bool measured = false;
    Clock::time_point from;                    // Latency is measured from here.
    std::optional<Clock::time_point> sent_at;  // Set while a call is in flight.
    std::optional<LeanRequests::Outcome> outcome;
  };

  absl::Status AddConnection(const kv::client::Endpoint& endpoint) {
    CAIRN_ASSIGN_OR_RETURN(connections_.emplace_back(), LeanConnection::Open(endpoint, options_.timeout));
    return absl::OkStatus();
  }

  absl::Status RunRound() {
    const Clock::time_point now = Clock::now();
    if (now >= next_check_) {
      next_check_ = now + kTimeoutCheckInterval;
      CAIRN_RETURN_IF_ERROR(CheckTimeouts(now));
      idle_.insert(idle_.end(), resting_.begin(), resting_.end());
      resting_.clear();
    }
    if (!options_.rate) {
      while (!ended_ && !idle_.empty()) Begin(now, now);
    } else if (now >= next_send_ || phase().stopping()) {
      while (!ended_ && !idle_.empty() && NextDue() <= now) Begin(NextDue(), now);
      ended_ |= NextDue() >= phase().end();
      next_send_ = std::max(now + kSendInterval, NextDue());
    }
    if (ended_ && idle_.size() + resting_.size() == clients_.size()) return absl::OkStatus();
    const bool awaits_schedule = options_.rate && !ended_ && !idle_.empty();
    return Exchange(awaits_schedule ? std::min(next_send_, next_check_) : next_check_);
  }

  // The threads take turns in one schedule.
  [[nodiscard]] Clock::time_point NextDue() const {
    const auto number = static_cast<double>(begun_ * options_.threads + config_.thread);
    const std::chrono::duration<double> offset(number / options_.rate.value_or(1));
    return began_ + std::chrono::duration_cast<Clock::duration>(offset);
  }

  void Begin(Clock::time_point due, Clock::time_point now) {
    ++begun_;
    const Phase::Admission admission = phase().Admit(due);
    const bool measured = admission == Phase::Admission::kMeasured;
    ended_ = admission == Phase::Admission::kRejected;
    const bool expired = now - due > options_.timeout;
    if (expired && measured) RecordUnsent(due, now);
    if (ended_ || expired) return;
    Client& client = *idle_.front();
    idle_.pop_front();
    client.key = requests_->ChooseKey();
    client.from = due;
    client.measured = measured;
    Send(client, now);
  }

  void Send(Client& client, Clock::time_point now) {
    client.sent_at = now;
    client.outcome.reset();
    client.connection.Start(client, LeanConnection::Kind::kUnary, requests_->method(),
                            requests_->Request(client.key));
  }

  void Complete(Client& client, absl::Status status) {
    const Clock::time_point now = Clock::now();
    if (status.ok() && !client.outcome) status = absl::InternalError("the response is empty");
    if (status.ok() && client.outcome == LeanRequests::Outcome::kRetry) {
      if (now - client.from <= options_.timeout) return Send(client, now);
      status = absl::DeadlineExceededError("the update conflicted until its timeout");
    }
    if (status.ok() && now - client.sent_at.value_or(now) > options_.timeout)
      status = absl::DeadlineExceededError("Deadline Exceeded");
    client.sent_at.reset();
    // A closed loop would repeat a failing call at a rate that takes the servers' CPU.
    (status.ok() || options_.rate ? idle_ : resting_).push_back(&client);
    if (!client.measured) return;
    if (!status.ok()) return RecordFailure(client.from, now, std::string(MessageOf(status)));
    RecordSuccesses(client.from, now, 1, client.outcome == LeanRequests::Outcome::kDone);
  }

  [[nodiscard]] absl::Status CheckTimeouts(Clock::time_point now) const {
    for (const Client& client : clients_) {
      if (client.sent_at && now - std::max(*client.sent_at, client.connection.last_call_ended()) >
                                options_.timeout + kDeadlineGrace)
        return absl::DeadlineExceededError(client.connection.name() + " has not responded within --timeout");
    }
    return absl::OkStatus();
  }

  // Sends what is ready, and receives what comes first.
  absl::Status Exchange(Clock::time_point deadline) {
    polls_.clear();
    for (const auto& connection : connections_) {
      CAIRN_RETURN_IF_ERROR(Annotate(connection->Send(), connection->name()));
      polls_.push_back(connection->awaited());
    }
    const std::chrono::nanoseconds wait = std::max(deadline - Clock::now(), Clock::duration::zero());
    const timespec timeout{.tv_sec = 0, .tv_nsec = wait.count()};
    ::ppoll(polls_.data(), polls_.size(), &timeout, nullptr);
    for (std::size_t i = 0; i < polls_.size(); ++i) {
      if ((polls_[i].revents & ~POLLOUT) != 0)
        CAIRN_RETURN_IF_ERROR(Annotate(connections_[i]->Receive(), connections_[i]->name()));
    }
    for (const LeanWatch& watch : watches_) CAIRN_RETURN_IF_ERROR(watch.status());
    return absl::OkStatus();
  }

  const LoopConfig config_;
  const LoadOptions& options_ = config_.options;
  const std::unique_ptr<LeanRequests> requests_;
  std::vector<std::unique_ptr<LeanConnection>> connections_;
  std::vector<pollfd> polls_;  // Parallel to `connections_`.
  std::deque<Client> clients_;
  std::deque<LeanWatch> watches_;
  std::deque<Client*> idle_;     // FIFO, so that all connections are used.
  std::deque<Client*> resting_;  // After an error, until the next check.
  Clock::time_point began_;
  Clock::time_point next_send_;
  Clock::time_point next_check_;
  std::int64_t begun_ = 0;
  bool ended_ = false;  // No further request begins.
  absl::Status status_;
};

}  // namespace

absl::StatusOr<std::unique_ptr<LoadThread>> MakeLeanLoop(const LoopConfig& config,
                                                         const std::vector<kv::client::Endpoint>& endpoints) {
  auto loop = std::make_unique<LeanLoop>(config);
  CAIRN_RETURN_IF_ERROR(loop->Connect(endpoints));
  return loop;
}

}  // namespace cairn::bench
