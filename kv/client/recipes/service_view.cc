#include "kv/client/recipes/service_view.h"

#include "kv/client/failure.h"
#include "kv/client/recipes/transaction.h"
#include "kv/client/recipes/waiting.h"
#include "raft/base/status.h"

namespace cairn::kv::client::recipes {
namespace {

// Reads all pages at one revision, which the header reports.
absl::StatusOr<pb::RangeResponse> ReadInPages(Client& client, const std::string& prefix,
                                              const CallOptions& call) {
  std::int64_t limit = 4096;
  pb::RangeResponse all;
  const auto read_pages = [&]() -> absl::StatusOr<bool> {
    all.Clear();
    pb::RangeRequest range = GetPrefixOp(prefix).request_range();
    while (true) {
      range.set_limit(limit);
      range.set_revision(all.header().revision());
      absl::StatusOr<pb::RangeResponse> page = client.kv().Get(range, call);
      if (HalveIfTooLarge(page.status(), limit)) continue;
      if (absl::IsOutOfRange(page.status())) return false;  // The revision has just been compacted.
      CAIRN_RETURN_IF_ERROR(page.status());
      if (!all.has_header()) *all.mutable_header() = page->header();
      for (mvccpb::KeyValue& kv : *page->mutable_kvs()) all.add_kvs()->Swap(&kv);
      if (!page->more() || page->kvs().empty()) return true;
      range.set_key(all.kvs().rbegin()->key() + '\0');
    }
  };
  CAIRN_RETURN_IF_ERROR(RetryConflicts(call, read_pages));
  return all;
}

}  // namespace

std::shared_ptr<const Instances> ServiceView::instances() const {
  const absl::MutexLock lock(&mu_);
  return instances_;
}

absl::Status ServiceView::status() const {
  const absl::MutexLock lock(&mu_);
  return status_;
}

absl::Status ServiceView::Resync() {
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse found, ReadInPages(client_, prefix_, options_.call));
  synced_revision_ = found.header().revision();
  by_id_.clear();
  for (const mvccpb::KeyValue& kv : found.kvs()) Apply(kv);
  Publish();
  return absl::OkStatus();
}

void ServiceView::Start() {
  thread_ = std::jthread([this](const std::stop_token& stop) {
    while (true) {
      if (!status().ok() || !Follow(stop).ok()) SleepFor(kRetryPause, stop);
      if (stop.stop_requested()) return;
      const absl::Status synced = Resync();
      const absl::MutexLock lock(&mu_);
      status_ = synced;
    }
  });
}

absl::Status ServiceView::Follow(const std::stop_token& stop) {
  Watcher watcher(client_.endpoints(),
                  {.key = prefix_, .range_end = PrefixEnd(prefix_), .start_revision = synced_revision_ + 1});
  const std::stop_callback on_stop(stop, [&] { watcher.Stop(); });
  const Wait wait({.timeout = options_.resync_interval});
  while (wait.WhyToStop().ok()) {
    const absl::StatusOr<pb::WatchResponse> response = watcher.Next(wait.Left());
    if (absl::IsDeadlineExceeded(response.status()) || CompactRevisionOf(response.status()) > 0) break;
    CAIRN_RETURN_IF_ERROR(response.status());
    for (const mvccpb::Event& event : response->events()) Apply(event.kv());
    Publish();
  }
  return absl::OkStatus();
}

void ServiceView::Apply(const mvccpb::KeyValue& kv) {
  if (!kv.key().starts_with(prefix_)) return;
  const std::string id = kv.key().substr(prefix_.size());
  by_id_.erase(id);
  // A deletion has an empty value, which does not decode.
  if (std::optional<Instance> instance = DecodeInstance(id, kv.value())) by_id_[id] = *std::move(instance);
}

void ServiceView::Publish() {
  const auto list = std::make_shared<Instances>();
  for (const auto& [id, instance] : by_id_) list->push_back(instance);
  if (const auto before = instances(); before != nullptr && *before == *list) return;
  {
    const absl::MutexLock lock(&mu_);
    instances_ = list;
  }
  if (options_.on_change) options_.on_change(*list);
}

}  // namespace cairn::kv::client::recipes
