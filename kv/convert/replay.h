#pragma once

#include <absl/status/status.h>

#include <string_view>

#include "kv/convert/etcd_access.h"
#include "kv/model/command.h"

namespace cairn::node::convert {

// Applies entries of etcd's log to an imported store, through cairn's state machine. A request that etcd
// would reject changes nothing and is no error.
class Replay {
 public:
  Replay(kv::KvDatabase& database, const AccessRules& rules, int bcrypt_cost)
      : database_(database), rules_(rules), bcrypt_cost_(bcrypt_cost) {}

  // `row` is a key of etcd's alarm bucket.
  absl::Status RaiseAlarm(std::string_view row);
  absl::Status Apply(std::string_view entry);

 private:
  absl::Status ChangeAuth(const EtcdRequest& request);
  absl::Status RunAsRoot(kv::CommandKind kind, std::string_view body);

  kv::KvDatabase& database_;
  AccessRules rules_;
  const int bcrypt_cost_;
};

}  // namespace cairn::node::convert
