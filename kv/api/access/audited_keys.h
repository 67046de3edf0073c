#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/api/protocol/methods.h"
#include "kv/model/message_writer.h"
#include "kv/model/range.h"
#include "kv/model/revision.h"

namespace cairn::kv::api {

// What a request asks to do with one key or range.
struct KeyAccess {
  std::string_view operation;  // A literal.
  std::string key;
  std::string range_end = {};       // By etcd's conventions.
  std::int64_t revision = 0;        // The one to read, or to watch from. 0: the current one.
  std::optional<bool> branch = {};  // In a transaction, the outcome of its compares that runs this access.
};
using KeyAccesses = std::vector<KeyAccess>;

// As auth::Rights::Seek, among the keys of a lease.
using SeekLeasedKey =
    std::function<absl::StatusOr<std::optional<std::string>>(LeaseId, std::string_view from)>;

// Collects what one request does with the audited keys. `operation` is a literal.
class KeyFinder {
 public:
  KeyFinder(const std::vector<KeyRange>& audited, const SeekLeasedKey& seek)
      : ranges_(audited), seek_(seek) {}

  void AddRange(std::string_view operation, const std::string& key, const std::string& range_end = {},
                std::int64_t revision = 0);
  void AddPrefix(std::string_view operation, const std::string& prefix);
  // Keys that are too many to list, or cannot be read, become one range.
  void AddLease(std::string_view operation, std::int64_t lease);

  void Add(const etcdserverpb::RangeRequest& r);
  void Add(const etcdserverpb::PutRequest& r);
  void Add(const etcdserverpb::DeleteRangeRequest& r);
  void Add(const etcdserverpb::TxnRequest& r);

  [[nodiscard]] KeyAccesses Take() { return std::move(found_); }

 private:
  const std::vector<KeyRange>& ranges_;
  const SeekLeasedKey& seek_;
  std::optional<bool> branch_;
  KeyAccesses found_;
};

// For Method::keys. The handler's own parser is used, so that no encoding names one key here and another
// there.
template <class Request>
FindKeys KeysIn(void (*find)(const Request&, KeyFinder&)) {
  return [find](std::string_view bytes, KeyFinder& finder) {
    Request request;
    if (request.ParseFromArray(bytes.data(), static_cast<int>(bytes.size()))) find(request, finder);
  };
}
template <class Request>
FindKeys KeysIn() {
  return KeysIn<Request>([](const Request& request, KeyFinder& finder) { finder.Add(request); });
}

// Finds the parts of a request that touch the keys of --audit-prefix. Immutable; thread-safe.
class AuditedKeys {
 public:
  AuditedKeys(const std::vector<std::string>& prefixes, SeekLeasedKey seek);

  [[nodiscard]] bool empty() const { return ranges_.empty(); }
  // Whether Find() looks up the keys of a lease, which needs a read barrier first.
  [[nodiscard]] bool ReadsLease(const Method& method) const;
  // `request` is one message of a call, encoded. A pipeline's commands are those of their own methods.
  [[nodiscard]] KeyAccesses Find(const Method& method, std::string_view request) const;

 private:
  std::vector<KeyRange> ranges_;
  SeekLeasedKey seek_;
};

// `body` is a TxnResponse as the store or the applier encodes it, with this field first.
bool TxnSucceeded(const EncodedMessage& body);

}  // namespace cairn::kv::api
