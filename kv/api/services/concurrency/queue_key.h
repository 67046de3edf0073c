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

// The key layout of a lock or election, which is etcd's and known to its clients, and the requests on it.
// Each waiter has the key `<name>/<lease in hex>`, attached to its lease; the oldest key is the front.
namespace cairn::kv::api {

// TTL of the lease granted to a client that brings none. It is not kept alive.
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

// The outcome of JoinQueue(). `found` is set if the key already existed.
struct Joined {
  Revision created;
  std::optional<mvccpb::KeyValue> found;
};
absl::StatusOr<Joined> ReadJoined(const etcdserverpb::TxnResponse& response, Revision revision);

// These transactions take effect only if the key has that create revision.
etcdserverpb::TxnRequest PutIfCreatedAt(const std::string& key, Revision created, const std::string& value,
                                        LeaseId lease);
etcdserverpb::TxnRequest DeleteIfCreatedAt(const std::string& key, Revision created);
// Writes the key without changing its value or lease.
etcdserverpb::TxnRequest TouchIfCreatedAt(const std::string& key, Revision created);

// Deletes the key if its last write created it, at `created`. Otherwise reads it and the front.
etcdserverpb::TxnRequest DeleteIfUnwrittenSince(const QueueKey& key, std::optional<Revision> created);
// Takes the response to that. If it shows the key behind the front, with the create revision `created` if
// that is known, returns a transaction that deletes the key while both exist.
std::optional<etcdserverpb::TxnRequest> DeleteIfStillBehind(const etcdserverpb::TxnResponse& response,
                                                            std::optional<Revision> created);

// Reads a key and its predecessor at one revision, for ReadQueueView(). A short queue is scanned; a long one
// is looked up in `index`, but only if `limits` has no bound on keys.
absl::StatusOr<EncodedResponse> ReadPredecessor(Reader& reader, const ReadLimits& limits, QueueIndex& index,
                                                const QueueKey& key, Revision created);
KeyRange KeysOfQueue(std::string_view name);

struct QueueView {
  bool own_key_exists = false;
  std::optional<std::string> before;  // The predecessor; nullopt at the front.
};
absl::StatusOr<QueueView> ReadQueueView(const etcdserverpb::TxnResponse& response, Revision created);

// The front of a queue at `at`; Revision{0}: now.
etcdserverpb::RangeRequest FrontOf(std::string_view name, Revision at);

// --- Watches ---

etcdserverpb::WatchCreateRequest DeletionOf(const std::string& key, Revision from);
etcdserverpb::WatchCreateRequest ChangesOf(const std::string& key, Revision from);
etcdserverpb::WatchCreateRequest PutsInto(std::string_view name, Revision from);

}  // namespace cairn::kv::api
