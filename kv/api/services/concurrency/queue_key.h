#pragma once

#include <absl/status/statusor.h>

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "etcd/rpc.pb.h"
#include "kv/api/backend/queue_index.h"
#include "kv/model/revision.h"
#include "kv/store/reader.h"

// How contenders for a name line up in the store, which is etcd's layout and known to its clients: each has
// the key `<name>/<its lease in hex>`, attached to the lease, and the oldest creation is the front. Here are
// the requests that this is made of, and what their answers say.
namespace cairn::kv::api {

// Of a lease that a client does not bring itself. Nobody keeps it alive.
inline constexpr std::int64_t kGrantedLeaseSeconds = 60;

class QueueKey {
 public:
  QueueKey(std::string_view name, LeaseId lease);

  [[nodiscard]] const std::string& key() const { return key_; }
  [[nodiscard]] std::string_view name() const { return std::string_view(key_).substr(0, name_bytes_); }
  [[nodiscard]] LeaseId lease() const { return lease_; }

 private:
  std::string key_;
  std::size_t name_bytes_;
  LeaseId lease_;
};

// Joins the queue, or reads the key if it is there already.
etcdserverpb::TxnRequest JoinQueue(const QueueKey& key, const std::string& value);

// Where a contender stands. `kv` is its key as it was found, if it was.
struct Joined {
  Revision created;
  std::optional<mvccpb::KeyValue> found;
};
absl::StatusOr<Joined> ReadJoined(const etcdserverpb::TxnResponse& response, Revision revision);

// Only if the key is the one created then.
etcdserverpb::TxnRequest PutIfCreatedAt(const std::string& key, Revision created, const std::string& value,
                                        LeaseId lease);
etcdserverpb::TxnRequest DeleteIfCreatedAt(const std::string& key, Revision created);

// What is before a key, at one moment, for ReadQueueView(). A short queue is scanned; a long one is looked up
// in `index`, but only under `limits` without a bound on keys.
absl::StatusOr<ReadAnswer> LookBefore(Reader& reader, const ReadLimits& limits, QueueIndex& index,
                                      const QueueKey& key, Revision created);
KeyRange KeysOfQueue(std::string_view name);

struct QueueView {
  bool mine_is_there = false;
  std::optional<std::string> before;  // The newest key that is older; nothing: mine is the front.
};
absl::StatusOr<QueueView> ReadQueueView(const etcdserverpb::TxnResponse& response, Revision created);

// The front of a queue at `at`; Revision{0}: now.
etcdserverpb::RangeRequest FrontOf(std::string_view name, Revision at);

// --- What to watch ---

etcdserverpb::WatchCreateRequest DeletionOf(const std::string& key, Revision from);
etcdserverpb::WatchCreateRequest ChangesOf(const std::string& key, Revision from);
etcdserverpb::WatchCreateRequest PutsInto(std::string_view name, Revision from);

}  // namespace cairn::kv::api
