#include "kv/client/cache.h"

#include <absl/memory/memory.h>

#include <algorithm>
#include <utility>

#include "raft/base/status.h"

namespace cairn::kv::client {
namespace {

// Revisions alone would not do, since the second list may be from another cluster.
bool IsSameVersion(const mvccpb::KeyValue& a, const mvccpb::KeyValue& b) {
  return a.mod_revision() == b.mod_revision() && a.lease() == b.lease() && a.value() == b.value();
}

}  // namespace

absl::StatusOr<std::unique_ptr<Cache>> Cache::Open(Client& client, const std::string& prefix,
                                                   CacheOptions options) {
  auto cache = absl::WrapUnique(new Cache(std::move(options)));
  Cache* const self = cache.get();
  SubscriptionOptions subscription{
      .watch = {.key = prefix.empty() ? std::string(1, '\0') : prefix,
                .range_end = PrefixEnd(prefix),
                .progress_notify = true},
      .on_events = [self](pb::WatchResponse& response) { self->Apply(response); },
      .on_list = [self](pb::RangeResponse& list) { self->Replace(list); },
      .check_interval = self->options_.check_interval,
      .call = self->options_.call};
  CAIRN_ASSIGN_OR_RETURN(cache->subscription_, Subscription::Open(client, std::move(subscription)));
  return cache;
}

std::optional<std::string> Cache::Get(std::string_view key) const {
  const absl::ReaderMutexLock lock(&mu_);
  const auto found = keys_.find(key);
  if (found == keys_.end()) return std::nullopt;
  return found->value();
}

pb::RangeResponse Cache::List() const {
  const absl::ReaderMutexLock lock(&mu_);
  pb::RangeResponse list;
  list.mutable_header()->set_revision(revision_);
  list.mutable_kvs()->Add(keys_.begin(), keys_.end());
  list.set_count(list.kvs_size());
  return list;
}

std::size_t Cache::size() const {
  const absl::ReaderMutexLock lock(&mu_);
  return keys_.size();
}

std::int64_t Cache::revision() const {
  const absl::ReaderMutexLock lock(&mu_);
  return revision_;
}

std::vector<mvccpb::Event> Cache::Difference(const Keys& before, const Keys& after) {
  std::vector<mvccpb::Event> changes;
  for (const mvccpb::KeyValue& old : before) {
    if (after.contains(old)) continue;
    mvccpb::Event& deletion = changes.emplace_back();
    deletion.set_type(mvccpb::Event::DELETE);
    deletion.mutable_kv()->set_key(old.key());
    *deletion.mutable_prev_kv() = old;
  }
  for (const mvccpb::KeyValue& kv : after) {
    const auto old = before.find(kv);
    if (old != before.end() && IsSameVersion(*old, kv)) continue;
    mvccpb::Event& put = changes.emplace_back();
    *put.mutable_kv() = kv;
    if (old != before.end()) *put.mutable_prev_kv() = *old;
  }
  return changes;
}

void Cache::Replace(pb::RangeResponse& list) {
  Keys keys;
  for (mvccpb::KeyValue& kv : *list.mutable_kvs()) keys.insert(keys.end(), std::move(kv));
  std::vector<mvccpb::Event> changes;
  if (options_.on_change) {
    const absl::ReaderMutexLock lock(&mu_);
    changes = Difference(keys_, keys);
  }
  // The revision of a deletion that was missed is unknown, but no later than the list's.
  for (mvccpb::Event& change : changes) {
    if (change.type() == mvccpb::Event::DELETE)
      change.mutable_kv()->set_mod_revision(list.header().revision());
  }
  bool is_first = false;
  {
    const absl::MutexLock lock(&mu_);
    keys_.swap(keys);
    is_first = std::exchange(revision_, list.header().revision()) == 0;
  }
  if (options_.on_change && (is_first || !changes.empty())) options_.on_change(changes);
}

void Cache::Apply(pb::WatchResponse& response) {
  std::vector<mvccpb::Event> changes;
  {
    const absl::MutexLock lock(&mu_);
    for (mvccpb::Event& event : *response.mutable_events()) {
      auto old = keys_.extract(event.kv());
      if (event.type() == mvccpb::Event::PUT) keys_.insert(event.kv());
      if (!options_.on_change) continue;
      if (!old.empty()) *event.mutable_prev_kv() = std::move(old.value());
      changes.push_back(std::move(event));
    }
    revision_ = std::max(revision_, response.header().revision());
  }
  if (!changes.empty()) options_.on_change(changes);
}

}  // namespace cairn::kv::client
