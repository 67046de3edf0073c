#include "kv/feature/etcd/takeover/write_origins.h"

namespace cairn::kv::etcd::takeover {

void WriteOrigins::Start(Revision current) {
  const absl::MutexLock lock(&mu_);
  if (!started_at_) started_at_ = current;
}

void WriteOrigins::OnApplied(Revision revision, bool has_put, Time now) {
  const absl::MutexLock lock(&mu_);
  applied_ = revision;
  const bool is_own = forwarded_.contains(revision);
  forwarded_.erase(forwarded_.begin(), forwarded_.upper_bound(revision));
  while (!unforwarded_.empty() && unforwarded_.begin()->second < now - kWindow)
    unforwarded_.erase(unforwarded_.begin());
  if (has_put && !is_own && started_at_ && revision > *started_at_ && now >= unsure_until_)
    unforwarded_.emplace(revision, now);
}

Revision WriteOrigins::BeginWrite() {
  const absl::MutexLock lock(&mu_);
  in_flight_.insert(applied_);
  return applied_;
}

void WriteOrigins::EndWrite(Revision begun, std::optional<Revision> put) {
  const absl::MutexLock lock(&mu_);
  in_flight_.erase(in_flight_.find(begun));
  if (!put) return;
  if (*put > applied_) {
    forwarded_.insert(*put);
  } else {
    unforwarded_.erase(*put);
  }
}

void WriteOrigins::EndWriteWithoutOutcome(Revision begun, Time now) {
  const absl::MutexLock lock(&mu_);
  in_flight_.erase(in_flight_.find(begun));
  unforwarded_.erase(unforwarded_.upper_bound(begun), unforwarded_.end());
  unsure_until_ = now + kWindow;  // etcd may still commit it.
}

std::vector<Revision> WriteOrigins::Unforwarded(Time now) const {
  const absl::MutexLock lock(&mu_);
  std::vector<Revision> revisions;
  for (const auto& [revision, applied] : unforwarded_) {
    if (!in_flight_.empty() && revision > *in_flight_.begin()) break;
    if (applied >= now - kWindow) revisions.push_back(revision);
  }
  return revisions;
}

}  // namespace cairn::kv::etcd::takeover
