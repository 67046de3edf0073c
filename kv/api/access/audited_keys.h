#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <functional>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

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

// Finds the parts of a request that touch the keys of --audit-prefix. Immutable; thread-safe.
class AuditedKeys {
 public:
  AuditedKeys(const std::vector<std::string>& prefixes, SeekLeasedKey seek);

  [[nodiscard]] bool empty() const { return ranges_.empty(); }
  // Whether Find() looks up the keys of a lease, which needs a read barrier first.
  [[nodiscard]] bool ReadsLease(MethodIndex method) const;
  // `request` is one message of a call, encoded. A pipeline's commands are those of their own methods.
  [[nodiscard]] KeyAccesses Find(MethodIndex method, std::string_view request) const;

 private:
  std::vector<KeyRange> ranges_;
  SeekLeasedKey seek_;
};

// `body` is a TxnResponse as the store or the applier encodes it, with this field first.
bool TxnSucceeded(const EncodedMessage& body);

// Whether AuditedKeys::Find() knows the method's request.
bool NamesKeys(MethodIndex method);

}  // namespace cairn::kv::api
