#include "kv/client/watch.h"

#include "kv/client/connect_diagnosis.h"
#include "kv/client/failure.h"
#include "kv/client/watch_set.h"
#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

using std::chrono::milliseconds;

WatchOptions After(const pb::ResponseHeader& listed, WatchOptions options) {
  if (listed.revision() > 0) options.start_revision = listed.revision() + 1;
  return options;
}

}  // namespace

Watcher::Watcher(Endpoints& endpoints, WatchOptions options) : Watcher(endpoints, std::move(options), {}) {}

Watcher::Watcher(Endpoints& endpoints, WatchOptions options, const pb::ResponseHeader& listed)
    : endpoints_(endpoints),
      options_(After(listed, std::move(options))),
      set_(std::make_unique<WatchSet>(endpoints, options_.first)),
      next_revision_(options_.start_revision),
      id_(set_->Add(options_, listed)),
      opening_left_(Bounded(options_.first_open_timeout)) {
  // The confirmation precedes all events, so this loses none.
  while (options_.start_revision == 0 && streams_confirmed_ == 0 && !ended_) Step(SteadyTime::max());
}

Watcher::~Watcher() = default;

absl::Status Watcher::status() const { return ended_ ? *ended_ : set_->status(); }
std::int64_t Watcher::failures() const { return set_->failovers(); }
std::int64_t Watcher::repeated_events() const { return set_->repeated_events(); }

void Watcher::Stop() {
  stopped_ = true;
  set_->Wake();
}

void Watcher::RequestProgress() {
  progress_wanted_ = true;
  set_->Wake();
}

absl::Status Watcher::End(absl::Status status) {
  set_->Close();
  ended_ = std::move(status);
  return *ended_;
}

absl::StatusOr<pb::WatchResponse> Watcher::Next(milliseconds time) {
  const SteadyTime deadline = std::chrono::steady_clock::now() + Bounded(time);
  while (true) {
    if (auto result = Step(deadline)) return *std::move(result);
    if (!set_->is_idle() || std::chrono::steady_clock::now() < deadline) continue;
    if (status().ok()) return absl::DeadlineExceededError("no event in time");
    return absl::DeadlineExceededError(fmt::format("no member serves the watch: {}", MessageOf(status())));
  }
}

std::optional<absl::StatusOr<pb::WatchResponse>> Watcher::Step(SteadyTime deadline) {
  using Kind = WatchSet::Update::Kind;
  if (absl::Status end = DoWhatIsDue(); !end.ok()) return end;
  const SteadyTime began = std::chrono::steady_clock::now();
  std::optional<WatchSet::Update> update = set_->Poll(
      streams_confirmed_ == 0 ? std::min(deadline, began + opening_left_) : deadline, OpenTimeout());
  if (streams_confirmed_ == 0) {
    opening_left_ -= std::chrono::steady_clock::now() - began;
    if (ErrorOf(set_->status()) == ServerError::kLearner) rejection_ = set_->status();
  }
  if (!update) {
    // Progress that nobody has asked for moves the position too.
    if (!set_->has_updates()) next_revision_ = set_->resume_revision(id_);
    return std::nullopt;
  }
  next_revision_ = update->resume_revision;
  if (update->kind == Kind::kResponse) return std::move(update->response);
  if (update->kind == Kind::kConfirmed) {
    ++streams_confirmed_;
    return std::nullopt;
  }
  if (update->response.canceled()) {
    cancellation_ = std::move(update->response);
    // A rejection has the store's revision, and a watch that continued from there would have a gap.
    if (next_revision_ > 0 && cancellation_->header().revision() >= next_revision_)
      cancellation_->mutable_header()->set_revision(next_revision_ - 1);
  }
  return End(std::move(update->status));
}

absl::Status Watcher::DoWhatIsDue() {
  if (ended_.has_value()) return *ended_;
  if (stopped_) return End(absl::CancelledError("the watch was stopped"));
  if (streams_confirmed_ == 0 && opening_left_ <= SteadyTime::duration::zero()) {
    if (!rejection_.ok()) return End(rejection_);
    const absl::Status failure = set_->status();
    return End(WithTlsCause(
        endpoints_, ToStatus({.code = absl::StatusCode::kUnavailable,
                              .message = std::string(MessageOf(failure)),
                              .endpoint = EndpointOf(failure),
                              .advice = "check that a node is running there, or name another endpoint"})));
  }
  if (progress_wanted_.exchange(false)) set_->RequestProgress();
  return absl::OkStatus();
}

milliseconds Watcher::OpenTimeout() const {
  if (streams_confirmed_ > 0 || endpoints_.size() == 1) return options_.open_timeout;
  // Leaves time for a third member if two hang.
  return std::min(options_.open_timeout, std::max(options_.first_open_timeout / 5 * 2, milliseconds(1000)));
}

}  // namespace cairn::kv::client
