#include "kv/client/call.h"

#include <thread>

#include "kv/client/connect_diagnosis.h"
#include "kv/client/login.h"
#include "kv/client/silence_monitor.h"
#include "kv/client/write_session.h"
#include "raft/base/assert.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;

std::string Seconds(milliseconds time) {
  return fmt::format("{:g} s", static_cast<double>(time.count()) / 1000);
}

// Returns a hint for the user, based on the error.
std::string Advice(CallKind kind, const Attempt& attempt, Outcome outcome) {
  if ((kind == CallKind::kWrite || kind == CallKind::kInSession) && outcome == Outcome::kUnknown) {
    return "the request may or may not have been applied: read the current state before you retry";
  }
  if (!attempt.sent) return ConnectAdvice(attempt.status.error_message());
  const ServerError error = ErrorOf(attempt.status);
  if (error == ServerError::kNoLeader) {
    return "the cluster has no leader: check that a majority of its nodes is running";
  }
  if (error == ServerError::kTimedOut) {
    return "the node did not reach a quorum in time: check that a majority of the nodes is running";
  }
  if (error == ServerError::kTooManyRequests) return "the cluster is overloaded: try again later";
  if (attempt.status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED) {
    return "the node may be unresponsive or without a quorum: use another endpoint or a longer timeout";
  }
  if (attempt.status.error_code() == grpc::StatusCode::UNIMPLEMENTED) {
    return "connect directly to a current cairn member: this server or proxy does not implement the RPC";
  }
  return "";
}

std::string Message(const CallOptions& options, const Attempt& attempt) {
  const std::string& error = attempt.status.error_message();
  if (!attempt.sent) return error;
  if (attempt.status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED && !IsFromMember(ErrorOf(error))) {
    return fmt::format("no response within {}", Seconds(options.timeout));
  }
  return error;
}

// CallOptions::attempt_timeout, which grows so that a request that is slow on every member can finish.
class AttemptTimeout {
 public:
  explicit AttemptTimeout(const CallOptions& options) : value_(options.attempt_timeout) {}

  [[nodiscard]] milliseconds value() const { return value_; }
  void Observe(const grpc::Status& status, std::size_t endpoints) {
    if (status.error_code() != grpc::StatusCode::DEADLINE_EXCEEDED) return;
    if (++timeouts_ % endpoints == 0 && value_ < std::chrono::hours(1)) value_ *= 2;
  }

 private:
  milliseconds value_;
  std::size_t timeouts_ = 0;
};

// What a call does if its only endpoint is a learner. The successor of a member is one until it has caught
// up.
enum class AtLearner : std::uint8_t { kWait, kFail };

// One call's attempts.
class AttemptLoop {
 public:
  AttemptLoop(CallKind kind, const CallOptions& options, CallPorts& ports, AtLearner at_learner,
              milliseconds spent = {})
      : kind_(kind),
        at_learner_(at_learner),
        options_(options),
        ports_(ports),
        start_(ports.Now()),
        timeout_(options.timeout - spent),
        attempt_timeout_(options),
        backoff_(options.backoff, static_cast<std::uint64_t>(start_.time_since_epoch().count())) {}

  absl::Status Run(AttemptFunction attempt) {
    while (true) {
      const std::vector<std::size_t> order = ports_.Order();
      const bool after_dial_timeout = Left() == milliseconds(0);
      for (const std::size_t endpoint : order) {
        // At least one attempt is always made, so that there is an error to report.
        if (last_endpoint_.has_value() && Used() >= timeout_) return TimedOut();
        last_endpoint_ = endpoint;
        last_ = attempt(endpoint, TimeFor(order.size()));
        if (IsFromMember(ErrorOf(last_.status)) && Judge(kind_, last_) == Verdict::kTryElsewhere) {
          rejection_ = {endpoint, last_};
        }
        if (!last_.connect_timed_out) cause_ = {endpoint, last_};
        attempt_timeout_.Observe(last_.status, order.size());
        any_sent_ = any_sent_ || last_.sent;
        if (OutcomeOf(last_) == Outcome::kUnknown) outcome_ = Outcome::kUnknown;
        if (kind_ == CallKind::kInSession && IsRefusedForGood(last_)) outcome_ = Outcome::kNotApplied;
        ports_.Report(endpoint, !IsEndpointFailure(last_));
        switch (Judge(kind_, last_)) {
          case Verdict::kDone:
            return absl::OkStatus();
          case Verdict::kGiveUp:
            return FinalError();
          case Verdict::kTryOthers:
            if (order.size() > 1) break;
            if (last_.new_token_rejected || at_learner_ == AtLearner::kFail) return FinalError();
            rejection_ = {endpoint, last_};
            break;
          case Verdict::kTryElsewhere:
            break;
        }
      }
      // After the dial timeout, one more round finds an endpoint that connected while others were tried.
      if (Left() == milliseconds(0) && (after_dial_timeout || order.size() == 1)) return TimedOut();
      ports_.Sleep(std::min(backoff_.Next(), Left()));
    }
  }

 private:
  milliseconds Used() const { return std::chrono::duration_cast<milliseconds>(ports_.Now() - start_); }

  milliseconds Left() const {
    const milliseconds budget = any_sent_ ? timeout_ : std::min(timeout_, options_.dial_timeout);
    return std::max(milliseconds(0), budget - Used());
  }

  // A retryable request fails over after the attempt timeout. A kWrite cannot be resent, so it gets all the
  // remaining time.
  milliseconds TimeFor(std::size_t endpoints) const {
    const milliseconds left = std::max(milliseconds(1), timeout_ - Used());
    return kind_ != CallKind::kWrite && endpoints > 1 ? std::min(left, attempt_timeout_.value()) : left;
  }

  // One member's "no leader" explains more than another's closed port, or a last attempt that had no time
  // left.
  absl::Status TimedOut() {
    if (cause_.has_value()) std::tie(last_endpoint_, last_) = *cause_;
    if (rejection_.has_value()) std::tie(last_endpoint_, last_) = *rejection_;
    return FinalError();
  }

  absl::Status FinalError() const {
    CAIRN_ASSERT(last_endpoint_.has_value(), "no attempt was made");
    const auto code = last_.sent ? static_cast<absl::StatusCode>(last_.status.error_code())
                                 : absl::StatusCode::kUnavailable;
    return ToStatus({.code = code,
                     .message = Message(options_, last_),
                     .endpoint = ports_.Name(*last_endpoint_),
                     .advice = Advice(kind_, last_, outcome_),
                     .outcome = kind_ == CallKind::kRead ? Outcome::kNotApplied : outcome_});
  }

  const CallKind kind_;
  const AtLearner at_learner_;
  const CallOptions& options_;
  CallPorts& ports_;
  const SteadyTime start_;
  const milliseconds timeout_;  // What was left of the call's at the start.
  AttemptTimeout attempt_timeout_;
  Backoff backoff_;
  std::optional<std::size_t> last_endpoint_;
  Attempt last_;
  std::optional<std::pair<std::size_t, Attempt>>
      rejection_;  // The last error that a member sent, and its endpoint.
  std::optional<std::pair<std::size_t, Attempt>> cause_;  // The last error other than a connect timeout.
  bool any_sent_ = false;
  Outcome outcome_ = Outcome::kNotApplied;  // Combined over all attempts.
};

// CallPorts with real endpoints and the real clock.
class LivePorts final : public CallPorts {
 public:
  LivePorts(Endpoints& endpoints, std::optional<std::size_t> only) : endpoints_(endpoints), only_(only) {}

  std::vector<std::size_t> Order() override {
    return only_.has_value() ? std::vector<std::size_t>{*only_} : endpoints_.Order();
  }
  std::string Name(std::size_t endpoint) override { return endpoints_.name(endpoint); }
  void Report(std::size_t endpoint, bool healthy) override {
    // A call to a fixed endpoint must not change the preferred one.
    if (only_.has_value()) return;
    healthy ? endpoints_.Succeeded(endpoint) : endpoints_.Failed(endpoint);
  }
  SteadyTime Now() override { return std::chrono::steady_clock::now(); }
  void Sleep(milliseconds time) override { std::this_thread::sleep_for(time); }

 private:
  Endpoints& endpoints_;
  std::optional<std::size_t> only_;
};

// At least a millisecond, so that there is an attempt and with it an error to report.
milliseconds LeftUntil(SteadyTime end) {
  const auto left = std::chrono::duration_cast<milliseconds>(end - std::chrono::steady_clock::now());
  return std::max(left, milliseconds(1));
}

}  // namespace

CallOptions Bounded(CallOptions options) {
  for (milliseconds* const timeout : {&options.timeout, &options.dial_timeout, &options.attempt_timeout})
    *timeout = Bounded(*timeout);
  return options;
}

CallOptions ForRequestOf(std::size_t bytes, CallOptions options) {
  options = Bounded(options);
  constexpr std::size_t kBytesPerMillisecond = 200;  // Three crossings of a line of 5 Mbit/s.
  const milliseconds most = std::max(options.timeout / 2 - options.attempt_timeout, milliseconds(0));
  options.attempt_timeout += std::min(milliseconds(bytes / kBytesPerMillisecond), most);
  return options;
}

absl::Status RunCall(CallKind kind, const CallOptions& options, CallPorts& ports, AttemptFunction attempt) {
  return AttemptLoop(kind, options, ports, AtLearner::kWait).Run(attempt);
}

Caller::Caller(Endpoints& endpoints)
    : endpoints_(endpoints),
      session_(std::make_unique<WriteSession>()),
      silence_(std::make_unique<SilenceMonitor>(endpoints)) {
  for (std::size_t i = 0; i < endpoints.size(); ++i) {
    const std::shared_ptr<grpc::Channel>& channel = endpoints.channel(i);
    stubs_.emplace_back(pb::KV::NewStub(channel), pb::Lease::NewStub(channel), pb::Cluster::NewStub(channel),
                        pb::Maintenance::NewStub(channel), v1::Members::NewStub(channel),
                        v1::Integrity::NewStub(channel), v1::Session::NewStub(channel),
                        pb::Auth::NewStub(channel));
  }
}

Caller::~Caller() = default;

absl::Status Caller::Run(Plan plan, const CallOptions& options, Invoke invoke) {
  if (plan.kind != CallKind::kInSession && plan.kind != CallKind::kInSessionOrRepeatable)
    return RunAttempts(plan, Bounded(options), invoke);
  plan.kind = plan.kind == CallKind::kInSession ? CallKind::kWrite : CallKind::kRepeatable;
  return RunInSession(plan, Bounded(options), invoke);
}

absl::StatusOr<std::int64_t> Caller::OpenSession(const CallOptions& options,
                                                 std::optional<std::size_t> only) {
  v1::OpenSessionRequest request;
  request.set_ttl(SessionTtlFor(options.timeout).count());
  // kRead reports a failure as not applied, which is true of the write that has not been sent yet.
  const absl::StatusOr<v1::OpenSessionResponse> opened =
      Call(CallKind::kRead, options, only, request, &v1::Session::Stub::Open);
  if (!opened.ok()) return opened.status();
  return opened->id();
}

absl::Status Caller::RunInSession(Plan plan, const CallOptions& options, Invoke invoke) {
  const SteadyTime end = std::chrono::steady_clock::now() + options.timeout;
  CallOptions left = options;
  while (true) {
    const absl::StatusOr<std::shared_ptr<SessionNumbers>> numbers =
        session_->Get(left.timeout, [&] { return OpenSession(left, plan.only); });
    if (!numbers.ok()) return numbers.status();
    if (options.timeout_includes_session) plan.spent = options.timeout - LeftUntil(end);
    if (*numbers == nullptr) return RunAttempts(plan, options, invoke);
    const std::uint64_t number = (*numbers)->Take();
    const SteadyTime sent = std::chrono::steady_clock::now();
    Plan in_session = plan;
    in_session.kind = CallKind::kInSession;
    absl::Status status =
        RunAttempts(in_session, options, [&](std::size_t endpoint, grpc::ClientContext& context) {
          (*numbers)->Stamp(number, context);
          return invoke(endpoint, context);
        });
    if (status.ok()) (*numbers)->Renewed(sent);
    if (OutcomeOf(status) == Outcome::kUnknown) (*numbers)->LeftInDoubt(std::chrono::steady_clock::now());
    (*numbers)->GiveBack(number);
    if (!IsSessionLost(status)) return status;
    session_->Forget(*numbers);
    left.timeout = LeftUntil(end);
    // A new session could not deduplicate the retry.
    if (OutcomeOf(status) == Outcome::kUnknown || left.timeout <= milliseconds(1)) return status;
  }
}

absl::Status Caller::RunAttempts(const Plan& plan, const CallOptions& options, Invoke invoke) {
  const auto call_end = std::chrono::system_clock::now() + options.timeout - plan.spent;
  LivePorts ports(endpoints_, plan.only);
  CallToken token(endpoints_.login());
  const bool fails_over = !plan.only.has_value() && endpoints_.size() > 1;
  const milliseconds dial_timeout = std::min(options.dial_timeout, options.timeout - plan.spent);
  const SteadyTime dial_end = std::chrono::steady_clock::now() + dial_timeout;
  bool any_connected = false;
  // The login and the probe fail over even for a write, so they do not get the write's whole timeout.
  AttemptTimeout preparation(options);
  // A call to a fixed endpoint asks about that member as it is now.
  AttemptLoop loop(plan.kind, options, ports, plan.only ? AtLearner::kFail : AtLearner::kWait, plan.spent);
  return loop.Run([&](std::size_t endpoint, milliseconds time) {
    const auto now = std::chrono::system_clock::now();
    const SteadyTime end = std::chrono::steady_clock::now() + time;
    milliseconds connect_timeout =
        std::min(time, fails_over ? endpoints_.ConnectShare(dial_timeout) : dial_timeout);
    if (fails_over && !any_connected) connect_timeout = std::min(connect_timeout, LeftUntil(dial_end));
    const grpc::Status connected = endpoints_.Connect(endpoint, now + connect_timeout);
    if (!connected.ok()) {
      return Attempt{.status = connected,
                     .sent = false,
                     .connect_timed_out = std::chrono::system_clock::now() >= now + connect_timeout};
    }
    any_connected = true;

    const auto preparation_timeout = [&] {
      return endpoints_.size() > 1 ? std::min(preparation.value(), LeftUntil(end)) : LeftUntil(end);
    };
    const auto not_sent = [&](const grpc::Status& status) {
      preparation.Observe(status, endpoints_.size());
      return Attempt{.status = status, .login_failed = true};
    };
    // A write that cannot be repeated would be lost at a member that hangs behind an open connection.
    if (plan.kind == CallKind::kWrite && fails_over && !endpoints_.RespondedRecently(endpoint)) {
      const grpc::Status probed = CheckResponds(endpoint, token, preparation_timeout());
      if (!probed.ok()) return not_sent(probed);
    }
    const bool is_monitored = plan.is_unary && fails_over && plan.kind != CallKind::kWrite;
    while (true) {
      grpc::ClientContext context;
      context.set_deadline(is_monitored ? std::max(call_end, now + time) : now + time);
      const grpc::Status login = token.Attach(endpoint, preparation_timeout(), context);
      if (!login.ok()) return not_sent(login);
      const auto call = [&] { return invoke(endpoint, context); };
      const grpc::Status status = is_monitored ? silence_->Monitor(endpoint, time, context, call) : call();
      const ServerError error = ErrorOf(status);
      if (token.MaybeRefresh(error)) continue;
      return Attempt{.status = status, .new_token_rejected = token.IsNewTokenRejected(error)};
    }
  });
}

grpc::Status Caller::CheckResponds(std::size_t endpoint, CallToken& token, milliseconds timeout) {
  grpc::ClientContext context;
  if (grpc::Status login = token.Attach(endpoint, timeout, context); !login.ok()) return login;
  const grpc::Status status = Probe(endpoints_, endpoint, /*linearizable=*/true, timeout, context);
  const bool disconnected =
      status.error_code() == grpc::StatusCode::UNAVAILABLE && !IsFromMember(ErrorOf(status));
  return disconnected || status.error_code() == grpc::StatusCode::DEADLINE_EXCEEDED ? status
                                                                                    : grpc::Status::OK;
}

}  // namespace cairn::kv::client
