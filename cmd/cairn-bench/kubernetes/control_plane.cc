#include "cmd/cairn-bench/kubernetes/control_plane.h"

#include <fmt/format.h>

#include <algorithm>
#include <utility>

#include "raft/base/status.h"
#include "raft/thread/thread.h"

namespace cairn::bench {
namespace {

namespace pb = kv::client::pb;

constexpr std::size_t kObjectsPerNamespace = 1000;
constexpr std::size_t kObjectsPerTxn = 100;  // Within etcd's limits of 128 operations and 1.5 MiB.
constexpr std::size_t kObjectBytesMin = 2 << 10;
constexpr std::size_t kObjectBytesMax = 8 << 10;
constexpr std::size_t kEventBytes = 512;
constexpr std::size_t kValueOffsets = 4 << 20;  // Values in one block rarely overlap.

std::string RandomBytes(std::size_t size, Rng& rng) {
  std::string bytes(size, '\0');
  for (char& byte : bytes) byte = static_cast<char>(rng.Next());
  return bytes;
}

// Repeats one layout of field names, with unique data in between. The constants are fitted to the pods that
// kube-apiserver stores (docs/reference/benchmarking.md).
std::string BytesLikePods(std::size_t size, Rng rng) {
  constexpr std::size_t kNames = 90;
  constexpr std::size_t kNameBytes = 18;
  constexpr std::size_t kFields = 252;
  constexpr std::size_t kFieldsPerUnique = 4;
  constexpr std::size_t kUniqueBytes = 8;
  const std::string names = RandomBytes(kNames * kNameBytes, rng);
  std::vector<std::size_t> layout(kFields);
  for (std::size_t& name : layout) name = rng.Below(kNames);
  std::string bytes;
  for (std::size_t field = 0; bytes.size() < size; ++field) {
    bytes.append(names, layout[field % kFields] * kNameBytes, kNameBytes);
    if (field % kFieldsPerUnique == 0) bytes += RandomBytes(kUniqueBytes, rng);
  }
  return bytes;
}

}  // namespace

ObjectTable::ObjectTable(const LoadOptions& options)
    : node_leases_(options.node_leases),
      node_lease_bytes_(options.value_size),
      permanent_(static_cast<std::size_t>(options.key_space)),
      namespaces_((permanent_ + kObjectsPerNamespace - 1) / kObjectsPerNamespace),
      revisions_(permanent_ + static_cast<std::size_t>(options.clients)),
      value_bytes_(BytesLikePods(kValueOffsets + kObjectBytesMax, Rng(options.seed))) {}

absl::Status ObjectTable::Populate(kv::client::Kv& store, const kv::client::CallOptions& call) {
  Rng rng(permanent_);
  for (std::size_t first = 0; first < revisions_.size(); first += kObjectsPerTxn) {
    const std::size_t end = std::min(first + kObjectsPerTxn, revisions_.size());
    pb::TxnRequest reads;
    for (std::size_t object = first; object < end; ++object) {
      pb::RangeRequest& read = *reads.add_success()->mutable_request_range();
      read.set_key(KeyOf(object));
      read.set_keys_only(true);
    }
    CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse found, store.Txn(reads, call));
    if (found.responses_size() != reads.success_size())
      return absl::DataLossError("a transaction lacks responses");

    pb::TxnRequest puts;
    std::vector<std::size_t> missing;
    for (std::size_t object = first; object < end; ++object) {
      const auto& kvs = found.responses(static_cast<int>(object - first)).response_range().kvs();
      if (!kvs.empty()) {
        revisions_[object] = kvs[0].mod_revision();
      } else if (object < permanent_) {
        pb::PutRequest& put = *puts.add_success()->mutable_request_put();
        put.set_key(KeyOf(object));
        put.set_value(std::string(ObjectValue(rng)));
        missing.push_back(object);
      }
    }
    if (missing.empty()) continue;
    CAIRN_ASSIGN_OR_RETURN(const pb::TxnResponse written, store.Txn(puts, call));
    for (const std::size_t object : missing) revisions_[object] = written.header().revision();
  }
  return absl::OkStatus();
}

// Each node renews once per interval, and not in key order: a prime above any count permutes them.
std::size_t ObjectTable::NodeInTurn(std::uint64_t renewal) const {
  constexpr std::uint64_t kStride = 2'654'435'761;
  return renewal % permanent_ * kStride % permanent_;
}

std::string ObjectTable::NamespaceOf(std::size_t object) const {
  return fmt::format("{}namespace-{:04}/", kObjectPrefix, object % namespaces_);
}

std::string ObjectTable::KeyOf(std::size_t object) const {
  if (node_leases_) return fmt::format("{}node-{:010}", kNodeLeasePrefix, object);
  return fmt::format("{}pod-{:010}", NamespaceOf(object), object);
}

std::string_view ObjectTable::ObjectValue(Rng& rng) const {
  const std::size_t size = node_leases_ ? node_lease_bytes_ : rng.Between(kObjectBytesMin, kObjectBytesMax);
  return std::string_view(value_bytes_).substr(rng.Below(kValueOffsets), size);
}

std::string_view ObjectTable::EventValue(Rng& rng) const {
  return std::string_view(value_bytes_).substr(rng.Below(kValueOffsets), kEventBytes);
}

namespace {

constexpr std::chrono::seconds kLeaseReuse{1};

}  // namespace

ControlPlane::ControlPlane(const LoadOptions& options)
    : call_{.timeout = options.timeout, .attempt_timeout = options.timeout},
      lease_ttl_(options.lease_ttl),
      client_(options.endpoints,
              {.own_connection = true, .user = options.user, .password = options.password}),
      objects_(options) {}

absl::StatusOr<std::unique_ptr<ControlPlane>> ControlPlane::Start(const LoadOptions& options) {
  std::unique_ptr<ControlPlane> plane(new ControlPlane(options));
  ControlPlane& self = *plane;
  CAIRN_RETURN_IF_ERROR(self.objects_.Populate(self.client_.kv(), self.call_));
  const bool has_events = !options.node_leases;
  if (has_events) CAIRN_RETURN_IF_ERROR(self.GrantLease());
  const char* const prefix = self.objects_.prefix();
  pb::RangeRequest request;
  request.set_key(prefix);
  CAIRN_ASSIGN_OR_RETURN(const pb::RangeResponse current, self.client_.kv().Get(request, self.call_));
  const std::int64_t revision = current.header().revision();

  const absl::MutexLock lock(&self.mu_);
  self.start_revision_ = self.next_compaction_ = revision;
  for (std::size_t i = 0; i < options.endpoints.size(); ++i) {
    self.progress_.push_back({.revision = revision});
    if (options.lean) continue;
    self.watchers_.push_back(self.client_.Watch({.key = prefix,
                                                 .range_end = kv::client::PrefixEnd(prefix),
                                                 .start_revision = revision + 1,
                                                 .prev_kv = true,
                                                 .first = i,
                                                 .open_timeout = options.timeout,
                                                 .first_open_timeout = options.timeout}));
  }
  for (std::size_t i = 0; i < self.watchers_.size(); ++i)
    self.threads_.emplace_back("bench-k8s", [&self, i] { self.ReadWatch(i); });
  if (has_events) self.Repeat(kLeaseReuse, &ControlPlane::GrantLease);
  if (options.compact_every) self.Repeat(*options.compact_every, &ControlPlane::Compact);
  return plane;
}

ControlPlane::~ControlPlane() {
  stop_.Notify();
  for (const auto& watcher : watchers_) watcher->Stop();
  for (Thread& thread : threads_) thread.Stop();
}

void ControlPlane::ReadWatch(std::size_t watch) {
  while (true) {
    const absl::StatusOr<pb::WatchResponse> response = watchers_[watch]->Next(call_.timeout);
    if (absl::IsDeadlineExceeded(response.status()) && !stop_.HasBeenNotified()) continue;
    if (!response.ok()) {
      const absl::MutexLock lock(&mu_);
      return failure_.Update(Annotate(response.status(), "watching the objects"));
    }
    if (!response->events().empty())
      CountEvents(watch, response->events_size(), response->events().rbegin()->kv().mod_revision());
  }
}

void ControlPlane::CountEvents(std::size_t watch, std::int64_t events, std::int64_t last_revision) {
  const absl::MutexLock lock(&mu_);
  progress_[watch].events += events;
  progress_[watch].revision = last_revision;
}

void ControlPlane::Repeat(std::chrono::milliseconds interval, absl::Status (ControlPlane::*work)()) {
  threads_.emplace_back("bench-k8s", [this, interval, work] {
    while (!stop_.WaitForNotificationWithTimeout(absl::FromChrono(interval))) {
      const absl::Status status = (this->*work)();
      const absl::MutexLock lock(&mu_);
      failure_.Update(status);
    }
  });
}

absl::Status ControlPlane::GrantLease() {
  const auto granted = client_.lease().Grant(lease_ttl_, /*id=*/0, call_);
  if (!granted.ok()) return Annotate(granted.status(), "granting a lease");
  lease_ = granted->id();
  return absl::OkStatus();
}

// Keeps one interval of history, as Kubernetes does. It counts from the slowest watch, because intervals
// here are seconds instead of minutes, and would cancel a watch that Kubernetes keeps.
absl::Status ControlPlane::Compact() {
  pb::CompactionRequest request;
  {
    const absl::MutexLock lock(&mu_);
    request.set_revision(std::exchange(next_compaction_, Slowest().revision));
  }
  const absl::Status status = client_.kv().Compact(request, call_).status();
  const bool compacted = status.ok() || absl::IsOutOfRange(status);
  return compacted ? absl::OkStatus() : Annotate(status, "compacting");
}

ControlPlane::WatchProgress ControlPlane::Slowest() const {
  return std::ranges::min(progress_, {}, &WatchProgress::events);
}

absl::Status ControlPlane::WaitForWatches() {
  const std::int64_t changes = changes_;
  const absl::MutexLock lock(&mu_);
  while (failure_.ok() && Slowest().events < changes) {
    const std::int64_t before = Slowest().events;
    const auto moved = [&]() ABSL_SHARED_LOCKS_REQUIRED(mu_) {
      return Slowest().events > before || !failure_.ok();
    };
    if (!mu_.AwaitWithTimeout(absl::Condition(&moved), absl::FromChrono(call_.timeout))) {
      return absl::DeadlineExceededError(
          fmt::format("a watch received only {} of {} events", before, changes));
    }
  }
  return failure_;
}

}  // namespace cairn::bench
