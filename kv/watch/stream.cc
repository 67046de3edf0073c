#include "kv/watch/stream.h"

#include <fmt/format.h>

#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include "kv/watch/hub_state.h"
#include "raft/base/assert.h"
#include "raft/base/probe.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::int64_t kNoWatch = -1;  // The ID in responses that concern no existing watch.

// Texts that clients match on, byte for byte.
constexpr std::string_view kDuplicateId = "mvcc: duplicate watch ID provided on the WatchStream";
constexpr std::string_view kEmptyRange = "mvcc: watcher range is empty";
constexpr std::string_view kTooLarge = "etcdserver: request is too large";
constexpr std::string_view kCompacted = "etcdserver: mvcc: required revision has been compacted";

// An up-to-date watcher gets one response per revision. From this backlog on they are merged, which is much
// cheaper for a slow connection.
constexpr std::size_t kMergeFrom = 16;
// Ring slots copied under the lock for one scan.
constexpr std::size_t kScanSlots = 512;
// The limit on fruitless ring scans per Take(), since other clients share the thread. A history read is far
// more expensive and uses the whole budget.
constexpr int kTakeBudget = 512;

// Memory per watch: the WatcherState, its map entries, and possibly a range group and a tree node.
constexpr std::size_t kWatchOverhead = 512;

constexpr int kFirstPauseTicks = 5;
constexpr int kMaxPauseTicks = 80;

KeyRange RangeOf(const etcdserverpb::WatchCreateRequest& request) {
  // The empty key stands for the smallest valid key.
  const std::string_view key = request.key().empty() ? std::string_view("\0", 1) : request.key();
  return KeyRange::FromRequest(key, request.range_end());
}

void ApplyFilters(const etcdserverpb::WatchCreateRequest& request, WatcherState& watcher) {
  for (const int filter : request.filters()) {
    if (filter == etcdserverpb::WatchCreateRequest::NOPUT) watcher.puts = false;
    if (filter == etcdserverpb::WatchCreateRequest::NODELETE) watcher.deletions = false;
  }
}

}  // namespace

struct Stream::Action {
  enum class Kind : std::uint8_t { kNothing, kProgress, kNotify, kScan };
  Kind kind = Kind::kNothing;
  std::int64_t watch_id = kNoWatch;  // kNotify.
  Revision revision;                 // kProgress, kNotify.
  WatchScan scan;                    // kScan.
};

Stream::Stream(HubState& hub, absl::AnyInvocable<void()> wake)
    : hub_(hub), gate_(std::make_shared<WakeGate>(std::move(wake))) {
  absl::MutexLock lock(&hub_.mu);
  hub_.streams.insert(this);
}

Stream::~Stream() {
  gate_->Close();
  absl::MutexLock lock(&hub_.mu);
  hub_.streams.erase(this);
  std::erase(hub_.awaiting_revision, this);
  for (const auto& [id, watcher] : watchers_.all()) Detach(*watcher);
}

// --- Requests ---

void Stream::Handle(const etcdserverpb::WatchRequest& request) {
  switch (request.request_union_case()) {
    case etcdserverpb::WatchRequest::kCreateRequest:
      Create(request.create_request());
      break;
    case etcdserverpb::WatchRequest::kCancelRequest:
      Cancel(request.cancel_request().watch_id());
      break;
    case etcdserverpb::WatchRequest::kProgressRequest:
      RequestProgress();
      break;
    case etcdserverpb::WatchRequest::REQUEST_UNION_NOT_SET:
      return;  // An empty request, or an unknown kind.
  }
  bool wake = false;
  {
    absl::MutexLock lock(&hub_.mu);
    wake = parked_ && (!notices_.empty() || HasOutput());
    if (wake) parked_ = false;
  }
  if (wake) gate_->Call();
}

void Stream::Create(const etcdserverpb::WatchCreateRequest& request) {
  // The feed lags the reader. Starting from the reader's revision excludes writes that were acknowledged
  // before the watch was created.
  const Revision readable = hub_.reader.current_revision();
  const Revision start{request.start_revision()};
  const KeyRange range = RangeOf(request);
  SharedLimit::Share charge;
  std::string rejection;
  if (start.value() < 0) {
    rejection = kCompacted;
  } else if (const absl::Status permitted = Authorize(range); !permitted.ok()) {
    rejection = MessageOf(permitted);
  } else if (range.IsEmpty()) {
    rejection = kEmptyRange;
  } else if (request.watch_id() != 0 && watchers_.Find(request.watch_id()) != nullptr) {
    rejection = kDuplicateId;
  } else if (request.key().size() + request.range_end().size() > hub_.options.max_key_bytes) {
    rejection = kTooLarge;
  } else if (charge =
                 hub_.watch_limit.TryTake(holder_, kWatchOverhead + range.begin.size() + range.end.size());
             charge == nullptr) {
    rejection = fmt::format(
        "etcdserver: the watches of this member take the {} bytes that are set aside for them; cancel some "
        "or "
        "ask another member",
        hub_.options.watch_bytes);
  }
  if (!rejection.empty()) {
    QueueNotice(readable,
                {.watch_id = kNoWatch, .created = true, .canceled = true, .cancel_reason = rejection});
    return;
  }

  const std::int64_t id = request.watch_id() != 0 ? request.watch_id() : watchers_.ChooseId();
  auto watcher = std::make_unique<WatcherState>(*this, id, std::move(charge));
  ApplyFilters(request, *watcher);
  watcher->previous_records = request.prev_kv();
  watcher->fragment = request.fragment();
  watcher->progress_notify = request.progress_notify();
  Register(std::move(watcher), range, readable, start);
}

void Stream::Register(std::unique_ptr<WatcherState> owned, const KeyRange& range, Revision readable,
                      Revision start) {
  WatcherState& watcher = *owned;
  Revision compacted = hub_.reader.compacted_revision();
  if (hidden_through_ && start.value() != 0) compacted = std::max(compacted, Next(hidden_through_(range)));
  const bool is_compacted = start.value() != 0 && start < compacted;
  Revision now;
  {
    absl::MutexLock lock(&hub_.mu);
    now = std::max(readable, hub_.ring.last());
    watchers_.Insert(std::move(owned));
    if (!is_compacted) {
      if (start > now && !allows_progress_before_start_) watcher.future_start = start;
      // Clients resume every watch from a progress response, which would move this one before its start.
      if (start > Next(now)) progress_.Drop();
      watcher.group = &hub_.index.FindOrCreate(range, hub_.ring.last());
      ++watcher.group->watcher_count;
      watcher.resumes_from = start.value() == 0 ? now : start;
      Reschedule(watcher, {.main = start.value() == 0 ? Next(now) : start});
    }
  }
  QueueNotice(now, {.watch_id = watcher.id, .created = true});
  if (is_compacted) {
    QueueNotice(Revision{0}, {.watch_id = watcher.id, .canceled = true, .compact_revision = compacted});
    absl::MutexLock lock(&hub_.mu);
    watchers_.Retire(watcher);
  }
}

void Stream::Cancel(std::int64_t watch_id) {
  WatcherState* const watcher = watchers_.Find(watch_id);
  if (watcher == nullptr) return;  // No response, as in etcd.
  Revision now = hub_.reader.current_revision();
  {
    absl::MutexLock lock(&hub_.mu);
    now = std::max(now, hub_.ring.last());  // The feed may have advanced while waiting for the lock.
    // Drop the remaining fragments, so that they do not delay the cancellation.
    if (builder_ && &builder_->watcher() == watcher) builder_.reset();
    Detach(*watcher);
    watchers_.Erase(*watcher);
  }
  QueueNotice(now, {.watch_id = watch_id, .canceled = true});
}

void Stream::Reauthorize() {
  std::vector<std::pair<WatcherState*, absl::Status>> denied;
  for (const auto& [id, watcher] : watchers_.all()) {
    if (watcher->group == nullptr) continue;
    if (absl::Status status = Authorize(watcher->group->range); !status.ok())
      denied.emplace_back(watcher.get(), std::move(status));
  }
  for (const auto& [watcher, status] : denied) notices_.push_back(CancelFailed(*watcher, status));
}

// etcd sends no response without events unless a watch asks for that, and programs rely on it. So only a
// watch that would otherwise be cancelled gets one. It names the last revision before the watch's next event.
void Stream::QueueResumePoints() {
  const Revision compacted = hub_.reader.compacted_revision();
  absl::MutexLock lock(&hub_.mu);
  for (const auto& [id, watcher] : watchers_.all()) {
    if (watcher->group == nullptr || watcher->resumes_from >= compacted) continue;
    if (builder_ && &builder_->watcher() == watcher.get()) continue;  // Pending fragments may come first.
    const Revision complete = watcher->waiting_hook.is_linked() ? hub_.ring.last() : Previous(watcher->next);
    if (complete <= watcher->resumes_from || Next(complete) < compacted) continue;
    watcher->resumes_from = complete;
    notices_.push_back(EncodeNotice(hub_.Header(complete), {.watch_id = id}));
  }
}

void Stream::RequestProgress() {
  const Revision readable = hub_.reader.current_revision();
  absl::MutexLock lock(&hub_.mu);
  progress_.Add(readable);
}

void Stream::QueueNotice(Revision revision, const WatchNotice& notice) {
  notices_.push_back(EncodeNotice(hub_.Header(revision), notice));
  absl::MutexLock lock(&hub_.mu);
  progress_.NoteReported(revision);
}

// --- Responses ---

std::optional<EncodedMessage> Stream::Take() {
  const bool between_fragments = builder_ && builder_->header();
  if (!notices_.empty() && !between_fragments) {
    EncodedMessage notice = std::move(notices_.front());
    notices_.pop_front();
    return notice;
  }
  for (int budget = kTakeBudget; budget > 0;) {
    Action action = NextAction();
    switch (action.kind) {
      case Action::Kind::kNothing:
        return std::nullopt;
      case Action::Kind::kProgress:
      case Action::Kind::kNotify:
        return EncodeNotice(hub_.Header(action.revision), {.watch_id = action.watch_id});
      case Action::Kind::kScan:
        if (std::optional<EncodedMessage> message = Deliver(action.scan)) return message;
        // An unfinished response also uses the whole budget.
        budget -= action.scan.parts.empty() || builder_ ? kTakeBudget : 1;
        break;
    }
  }
  CAIRN_PROBE("watch_take_budget_spent");
  gate_->Call();  // More remains to scan; yield to the transport's other calls.
  return std::nullopt;
}

Stream::Action Stream::NextAction() {
  absl::MutexLock lock(&hub_.mu);
  Action action;
  if (!builder_) {
    if (const std::optional<Revision> revision = progress_.MaybeFinish()) {
      action.kind = Action::Kind::kProgress;
      action.revision = *revision;
      return action;
    }
    progress_.PreferBlocker(ready_);
  }
  if (may_catch_up_ && NextIsBehind() && !may_catch_up_()) return action;
  if (!builder_) {
    if (ready_.empty() || paused_ticks_ > 0) {
      parked_ = true;
      return action;
    }
    WatcherState* const watcher = &ready_.front();
    ready_.pop_front();
    if (std::exchange(watcher->notify, false) && watcher->waiting_hook.is_linked()) {
      action.kind = Action::Kind::kNotify;
      action.watch_id = watcher->id;
      action.revision = hub_.ring.last();
      progress_.NoteReported(action.revision);
      return action;
    }
    builder_.emplace(*watcher, hub_.IsBehind(*watcher), ByteCharge(hub_.response_budget));
  }
  action.kind = Action::Kind::kScan;
  action.scan.from = builder_->next();
  FillParts(action.scan);
  return action;
}

// An up-to-date watcher follows its range's hits, and a lagging one scans the ring. If its cursor has left
// the ring, the scan gets no parts and reads the history.
void Stream::FillParts(WatchScan& scan) const {
  const RangeGroup& group = *builder_->watcher().group;
  const Revision from = scan.from.main;
  if (!hub_.ring.Contains(from)) return;
  if (hub_.IsBehind(group, from)) {
    const Revision end =
        std::min(hub_.ring.last(), Revision{from.value() + static_cast<std::int64_t>(kScanSlots) - 1});
    for (Revision revision = from; revision <= end; revision = Next(revision)) {
      scan.parts.push_back({.slot = hub_.ring.At(revision)});
    }
    scan.end = {.main = Next(end)};
  } else {
    const auto first = FirstHit(group.hits, from);
    CAIRN_ASSERT(first != group.hits.end() && first->revision == from,
                 "a ready watcher has a hit at its cursor: {}", from);
    const auto waiting = static_cast<std::size_t>(group.hits.end() - first);
    const std::size_t count = waiting < kMergeFrom ? 1 : std::min(waiting, hub_.options.catch_up_revisions);
    const std::optional<Revision> limit = progress_.event_limit();
    for (auto hit = first; hit != first + static_cast<std::ptrdiff_t>(count); ++hit) {
      if (hit != first && limit && hit->revision > *limit) break;
      scan.parts.push_back({.slot = hub_.ring.At(hit->revision), .first = hit->first, .last = hit->last});
    }
    scan.end = {.main = Next(scan.parts.back().slot->revision())};
  }
  WatchScan::Part& part = scan.parts.front();
  part.first = std::max(part.first, part.slot->IndexOf(scan.from.sub));
}

std::optional<EncodedMessage> Stream::Deliver(const WatchScan& scan) {
  const absl::StatusOr<WatchScanResult> step =
      ExtendResponse(*builder_, scan, hub_.reader,
                     {.revisions = hub_.options.catch_up_revisions,
                      .bytes = hub_.options.catch_up_bytes,
                      .fragment_bytes = hub_.options.fragment_bytes,
                      .response_bytes = hub_.options.response_bytes,
                      .memory_bytes = hub_.options.response_memory_bytes,
                      .files = hub_.files});
  if (!step.ok()) {
    if (step.status() == builder_->spill_failure() && MaybeWaitForSpace()) return std::nullopt;
    return CancelFailed(builder_->watcher(), step.status());
  }
  const absl::Status permitted = Authorize(builder_->watcher().group->range);
  if (!permitted.ok()) return CancelFailed(builder_->watcher(), permitted);
  switch (*step) {
    case WatchScanResult::kUnfinished:
      return std::nullopt;
    case WatchScanResult::kFragment: {
      const WatchHeader header = builder_->header() ? *builder_->header() : hub_.Header(*builder_->newest());
      return Encode(header, builder_->watcher(), FragmentPosition::kMoreFollow,
                    builder_->TakeFragment(header));
    }
    case WatchScanResult::kComplete:
      return FinishResponse();
  }
  return std::nullopt;
}

// Discards the response so that others can finish, and retries later. Returns false if no other response
// holds space, since waiting would not help.
bool Stream::MaybeWaitForSpace() {
  const bool alone = hub_.response_budget->used() == builder_->charge().bytes() &&
                     hub_.files.bytes() == builder_->spilled().bytes;
  if (alone) return false;
  WatcherState& watcher = builder_->watcher();
  builder_.reset();
  absl::MutexLock lock(&hub_.mu);
  progress_.RemoveBlocker(watcher.next);  // Reschedule() adds it again.
  Reschedule(watcher, {.main = watcher.next, .sub = watcher.next_sub});
  paused_ticks_ = last_pause_ticks_ = std::clamp(2 * last_pause_ticks_, kFirstPauseTicks, kMaxPauseTicks);
  return true;
}

EncodedMessage Stream::Encode(const WatchHeader& header, const WatcherState& watcher, FragmentPosition piece,
                              const SelectedEvents& selected) {
  hub_.events_sent.fetch_add(selected.events.size(), std::memory_order_relaxed);
  return EncodeEvents(header, watcher.id, piece, selected.events);
}

std::optional<EncodedMessage> Stream::FinishResponse() {
  WatchResponseBuilder builder = *std::move(builder_);
  builder_.reset();
  WatcherState& watcher = builder.watcher();
  const RevisionId next = builder.next();
  Revision revision = builder.newest().value_or(Revision{0});
  {
    absl::MutexLock lock(&hub_.mu);
    progress_.RemoveBlocker(watcher.next);  // Reschedule() adds it again if needed.
    Reschedule(watcher, next);
    if (!builder.newest()) return std::nullopt;
    watcher.sent_since_tick = true;
    watcher.resumes_from = Next(*builder.newest());
    last_pause_ticks_ = 0;
    // etcd reports the store's revision during catch-up, so a client that resumes from it misses events. Here
    // the header has the last scanned revision, which may be ahead of the feed. Only the response that
    // completes the catch-up may report the feed's revision.
    if (builder.behind()) revision = std::max(revision, Previous(next.main));
    if (builder.behind() && watcher.waiting_hook.is_linked()) revision = std::max(revision, hub_.ring.last());
    progress_.NoteReported(revision);
  }
  const WatchHeader header = builder.header() ? *builder.header() : hub_.Header(revision);
  const WatchResponseBuilder::Spilled& spilled = builder.spilled();
  if (spilled.events == 0) {
    EncodedMessage message = Encode(header, watcher, FragmentPosition::kLast, builder.selected());
    Attach(std::move(builder.charge()), message);
    return message;
  }
  hub_.events_sent.fetch_add(spilled.events + builder.selected().events.size(), std::memory_order_relaxed);
  EncodedMessage message = EncodeEvents(header, watcher.id, FragmentPosition::kLast, {});
  message.insert(message.end(), spilled.encoded.begin(), spilled.encoded.end());
  for (Bytes& piece : EncodeMoreEvents(builder.selected().events)) message.push_back(std::move(piece));
  Attach(std::move(builder.charge()), message);
  return message;
}

// Cancels a watch that cannot continue. After a compaction, the notice has the revision to resume from.
EncodedMessage Stream::CancelFailed(WatcherState& watcher, const absl::Status& status) {
  if (builder_ && &builder_->watcher() == &watcher) builder_.reset();
  const std::int64_t id = watcher.id;
  Revision now = hub_.reader.current_revision();
  {
    absl::MutexLock lock(&hub_.mu);
    now = std::max(now, hub_.ring.last());
    progress_.NoteReported(now);
    Detach(watcher);
    watchers_.Retire(watcher);
  }
  if (absl::IsOutOfRange(status)) {
    CAIRN_PROBE("watch_cursor_compacted");
    return EncodeNotice(
        hub_.Header(Revision{0}),
        {.watch_id = id, .canceled = true, .compact_revision = hub_.reader.compacted_revision()});
  }
  return EncodeNotice(hub_.Header(now),
                      {.watch_id = id, .canceled = true, .cancel_reason = MessageOf(status)});
}

// --- Under the hub's lock ---

// Moves a watcher's cursor to `next`, and makes it waiting or ready. REQUIRES: it is in no list.
void Stream::Reschedule(WatcherState& watcher, RevisionId next) {
  const RevisionId before{.main = watcher.next, .sub = watcher.next_sub};
  CAIRN_ASSERT(next >= before, "the cursor moves backwards: from={}.{} to={}.{}", before.main, before.sub,
               next.main, next.sub);
  RangeGroup& group = *watcher.group;
  watcher.next = next.main;
  watcher.next_sub = next.sub;
  Revision at = next.main;
  if (at > group.floor) {
    const auto hit = FirstHit(group.hits, at);
    if (hit == group.hits.end()) {
      group.waiting.push_back(watcher);
      return;
    }
    // Skip to the hit, so that compacting the unrelated revisions before it does not cancel the watch.
    at = hit->revision;
  }
  Enqueue(watcher, at);
}

void Stream::MakeReady(WatcherState& watcher, Revision revision) {
  hub_.mu.AssertHeld();
  watcher.group->waiting.erase(watcher.group->waiting.iterator_to(watcher));
  Enqueue(watcher, revision);
}

void Stream::Enqueue(WatcherState& watcher, Revision next) {
  if (watcher.next != next) watcher.next_sub = 0;
  watcher.next = next;
  if (!watcher.ready_hook.is_linked())
    ready_.push_back(watcher);  // The watcher may already be queued for a progress notification.
  progress_.AddBlocker(next);
}

// Takes a watcher out of its group and all lists.
void Stream::Detach(WatcherState& watcher) {
  if (watcher.group == nullptr) return;
  RangeGroup& group = *std::exchange(watcher.group, nullptr);
  if (!watcher.waiting_hook.is_linked()) progress_.RemoveBlocker(watcher.next);
  if (watcher.ready_hook.is_linked()) ready_.erase(ready_.iterator_to(watcher));
  if (watcher.waiting_hook.is_linked()) group.waiting.erase(group.waiting.iterator_to(watcher));
  if (--group.watcher_count == 0) hub_.index.Erase(group);
}

std::shared_ptr<WakeGate> Stream::TakeWake() {
  hub_.mu.AssertHeld();
  if (!parked_ || !HasOutput()) return nullptr;
  parked_ = false;
  return gate_;
}

bool Stream::NextIsBehind() const {
  if (builder_) return builder_->behind();
  if (ready_.empty() || paused_ticks_ > 0) return false;
  return !ready_.front().waiting_hook.is_linked() && hub_.IsBehind(ready_.front());
}

bool Stream::HasOutput() const {
  return (!ready_.empty() && paused_ticks_ == 0) || progress_.is_ready(hub_.ring.last());
}

void Stream::Tick(std::chrono::steady_clock::time_point now) {
  hub_.mu.AssertHeld();
  if (paused_ticks_ > 0) --paused_ticks_;
  if (tick_due_ && now < *tick_due_) return;
  const bool first = !tick_due_;
  if (!first && hub_.ring.last() < progress_.reported()) return;  // Notifications wait for the feed.
  tick_due_ = hub_.NextProgressTime(tick_due_.value_or(now), now);
  if (first || watchers_.progress_watchers() == 0) return;
  for (const auto& [id, watcher] : watchers_.all()) {
    const bool sent = std::exchange(watcher->sent_since_tick, false);
    if (!watcher->progress_notify || sent || !watcher->waiting_hook.is_linked()) continue;
    if (watcher->next > Next(hub_.ring.last())) continue;  // The watch starts in the future.
    watcher->notify = true;
    if (!watcher->ready_hook.is_linked()) ready_.push_back(*watcher);
  }
}

bool Stream::AwaitsRevision() const {
  hub_.mu.AssertHeld();
  return progress_.awaits_more_than(hub_.ring.last());
}

std::size_t Stream::watchers() const {
  hub_.mu.AssertHeld();
  return watchers_.size();
}

std::vector<WatchStream::Lag> Stream::Lags() const {
  constexpr int kMaxExamined = 64;  // The applier needs the lock.
  std::vector<Lag> lags;
  absl::MutexLock lock(&hub_.mu);
  const auto add = [&lags, last = hub_.ring.last()](const WatcherState& watcher) {
    if (watcher.waiting_hook.is_linked() || watcher.next > last) return;
    lags.push_back({.key = watcher.group->range.begin,
                    .revisions = static_cast<std::uint64_t>(last.value() - watcher.next.value() + 1)});
  };
  if (builder_) add(builder_->watcher());
  int examined = 0;
  for (auto each = ready_.begin(); each != ready_.end() && examined++ < kMaxExamined; ++each) add(*each);
  return lags;
}

std::size_t Stream::CountBehind() const {
  hub_.mu.AssertHeld();
  std::size_t count = 0;
  for (const WatcherState& watcher : ready_) {
    if (!watcher.waiting_hook.is_linked() && hub_.IsBehind(watcher)) ++count;
  }
  return count;
}

}  // namespace cairn::kv
