#include "cmd/cairnctl/commands/kv/watch_runner.h"

#include <fmt/format.h>

#include <algorithm>

#include "cmd/cairnctl/cli/child_process.h"
#include "cmd/cairnctl/commands/lease/lease.h"
#include "cmd/cairnctl/output/go_text.h"
#include "kv/client/failure.h"
#include "raft/base/status.h"

namespace cairn::ctl {
namespace {

using std::chrono::milliseconds;
using std::chrono::steady_clock;

constexpr milliseconds kPollInterval{1000};
// An ordinary failover takes less, and is not worth a warning.
constexpr milliseconds kOutageNoticeDelay{2000};
// By this much, each of the two steps of CatchUp() may overrun --timeout.
constexpr milliseconds kQuietCheckTimeout{2000};

std::string QuotedList(const std::vector<std::string>& words) {
  std::string out = "[";
  for (const std::string& word : words) {
    if (out.size() > 1) out += ' ';
    out += Quoted(word);
  }
  return out + ']';
}

// Runs `command` for one watch event and waits for it. The event's type, key and value are Go-quoted. Returns
// an error if the command cannot start or fails. REQUIRES: `command` is not empty.
absl::Status RunHook(const std::vector<std::string>& command, const mvccpb::Event& event,
                     std::int64_t next_revision) {
  const std::vector<std::string> variables = {
      fmt::format("ETCD_WATCH_REVISION={}", event.kv().mod_revision()),
      fmt::format("ETCD_WATCH_NEXT_REVISION={}", next_revision),
      fmt::format("ETCD_WATCH_EVENT_TYPE={}",
                  event.type() == mvccpb::Event::DELETE ? "\"DELETE\"" : "\"PUT\""),
      "ETCD_WATCH_KEY=" + Quoted(event.kv().key()), "ETCD_WATCH_VALUE=" + Quoted(event.kv().value())};
  const absl::StatusOr<ChildExit> end = RunChild(command, variables);
  const std::string why = end.ok() ? end->text : std::string(MessageOf(end.status()));
  if (why.empty()) return absl::OkStatus();
  return absl::UnknownError(fmt::format("command {} error ({})", QuotedList(command), why));
}

std::int64_t RevisionAt(const pb::WatchResponse& response, int index) {
  return response.events(index).kv().mod_revision();
}

// In the order of their revisions, so that a watch from any of them delivers the keys that follow it.
pb::WatchResponse AsEvents(pb::RangeResponse keys) {
  auto& kvs = *keys.mutable_kvs();
  std::stable_sort(kvs.pointer_begin(), kvs.pointer_end(),
                   [](const auto* a, const auto* b) { return a->mod_revision() < b->mod_revision(); });
  pb::WatchResponse response;
  *response.mutable_header() = keys.header();
  for (mvccpb::KeyValue& kv : kvs) response.add_events()->mutable_kv()->Swap(&kv);
  return response;
}

// Keeps the first `count` events and the rest of the last one's revision, which a watch from the next
// revision would miss. REQUIRES: count > 0.
void Truncate(pb::WatchResponse& response, std::int64_t count) {
  const int size = response.events_size();
  int keep = static_cast<int>(std::min<std::int64_t>(count, size));
  while (keep < size && RevisionAt(response, keep) == RevisionAt(response, keep - 1)) ++keep;
  if (keep == size) return;
  response.mutable_events()->DeleteSubrange(keep, size - keep);
  response.mutable_header()->set_revision(RevisionAt(response, keep - 1));
}

}  // namespace

WatchRunner::WatchRunner(CommandContext& context, WatchPlan plan, const WatchLimits& limits)
    : context_(context), plan_(std::move(plan)), limits_(limits), events_left_(limits.count) {
  kv::client::CallOptions call = context.call_options();
  if (limits.timeout > milliseconds(0)) call.timeout = std::min(call.timeout, *limits.timeout);
  plan_.options.first_open_timeout = call.timeout;
  // A watch that has never opened ends with an error instead.
  warn_at_ = began_ + kv::client::Bounded(call.timeout) + kOutageNoticeDelay;
  if (plan_.initial) {
    absl::StatusOr<pb::RangeResponse> keys =
        context.client().kv().List(plan_.options.key, plan_.options.range_end, call);
    initial_ = keys.ok() ? absl::StatusOr<pb::WatchResponse>(AsEvents(*std::move(keys))) : keys.status();
  }
  if (!initial_.ok()) return;
  watcher_ =
      std::make_unique<kv::client::Watcher>(context.client().endpoints(), plan_.options, initial_->header());
}

absl::Status WatchRunner::Run() {
  if (!initial_.ok()) return context_.Report(initial_.status());
  if (plan_.initial && (!initial_->events().empty() || plan_.options.progress_notify))
    CAIRN_RETURN_IF_ERROR(Deliver(*std::move(initial_)));
  while (events_left_ != 0) {
    const milliseconds left = TimeLeft();
    if (left <= milliseconds(0)) return ReportTimeout();
    absl::StatusOr<pb::WatchResponse> response = watcher_->Next(std::min(left, kPollInterval));
    if (!response.ok() && !absl::IsDeadlineExceeded(response.status())) return ReportEnd(response.status());
    ReportOutage();
    if (response.ok()) CAIRN_RETURN_IF_ERROR(Deliver(*std::move(response)));
  }
  return absl::OkStatus();
}

void WatchRunner::Stop() {
  if (watcher_ != nullptr) watcher_->Stop();
}

void WatchRunner::RequestProgress() {
  if (watcher_ != nullptr) watcher_->RequestProgress();
}

milliseconds WatchRunner::TimeLeft() const {
  if (!limits_.timeout) return milliseconds::max();
  return *limits_.timeout - std::chrono::floor<milliseconds>(steady_clock::now() - began_);
}

absl::Status WatchRunner::Deliver(pb::WatchResponse response) {
  if (events_left_) {
    Truncate(response, *events_left_);
    *events_left_ -= std::min<std::int64_t>(*events_left_, response.events_size());
  }
  std::string text;
  if (response.events().empty() && context_.options().format != "jsonl") {
    text = fmt::format("progress notify: {}\n", response.header().revision());
  }
  CAIRN_RETURN_IF_ERROR(context_.Out(text + context_.printer().Watch(response)));
  if (plan_.command.empty()) return absl::OkStatus();
  for (int i = 0; i < response.events_size(); ++i) {
    const bool is_last = i + 1 == response.events_size();
    const std::int64_t next = is_last ? response.header().revision() + 1 : RevisionAt(response, i + 1);
    const absl::Status status = RunHook(plan_.command, response.events(i), next);
    if (status.ok()) continue;
    context_.Err(fmt::format("{}\n", MessageOf(status)));
    return ExitWith(kError);
  }
  return absl::OkStatus();
}

void WatchRunner::ReportOutage() {
  const absl::Status status = watcher_->status();
  if (status.ok()) {
    if (!warn_at_) context_.Err("the watch has resumed\n");
    warn_at_ = steady_clock::now() + kOutageNoticeDelay;
  } else if (warn_at_ && steady_clock::now() >= *warn_at_) {
    context_.Err(fmt::format("warning: no member serves the watch ({}); retrying\n", MessageOf(status)));
    warn_at_.reset();
  }
}

absl::Status WatchRunner::CatchUp() {
  constexpr milliseconds kProgressInterval{50};
  if (limits_.timeout == milliseconds(0)) return absl::OkStatus();  // The keys have just been read.
  const auto failed = [this](const absl::Status& why) {
    return context_.Report(FailedTo("watch until the timeout", why));
  };
  // The stream takes seconds to notice a member that hangs or has lost its quorum.
  kv::client::CallOptions call = context_.call_options();
  call.timeout = std::min(call.timeout, kQuietCheckTimeout);
  const auto read = context_.client().kv().Get(kv::client::RevisionRequest(plan_.options.key), call);
  if (!read.ok()) return failed(read.status());
  const auto end = steady_clock::now() + kQuietCheckTimeout;
  std::int64_t reached = watcher_->next_revision() - 1;
  while (events_left_ != 0 && reached < read->header().revision()) {
    // A proxy drops progress requests, so a stream that is served has to do.
    if (steady_clock::now() >= end)
      return watcher_->status().ok() ? absl::OkStatus() : failed(watcher_->status());
    watcher_->RequestProgress();
    absl::StatusOr<pb::WatchResponse> response = watcher_->Next(kProgressInterval);
    if (absl::IsDeadlineExceeded(response.status())) continue;
    if (!response.ok()) return ReportEnd(response.status());
    reached = response->header().revision();
    if (!response->events().empty()) CAIRN_RETURN_IF_ERROR(Deliver(*std::move(response)));
  }
  return absl::OkStatus();
}

absl::Status WatchRunner::ReportTimeout() {
  CAIRN_RETURN_IF_ERROR(CatchUp());
  if (events_left_ == 0) return absl::OkStatus();
  if (events_left_) {
    context_.Err(fmt::format("Error: timed out after {} of {} events\n", *limits_.count - *events_left_,
                             *limits_.count));
  }
  return ExitWith(kTimedOut);
}

absl::Status WatchRunner::ReportEnd(const absl::Status& status) {
  if (cancelled_by_server()) {
    context_.Err(fmt::format("watch was canceled ({})\n", MessageOf(status)));
    // The exit code is an error even if this write succeeds.
    context_.Out(context_.printer().Watch(*watcher_->cancellation())).IgnoreError();
  } else if (!absl::IsCancelled(status)) {
    context_.Report(status).IgnoreError();
  }
  return status;
}

}  // namespace cairn::ctl
