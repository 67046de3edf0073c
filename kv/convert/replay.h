#pragma once

#include <absl/status/status.h>

#include <chrono>
#include <string_view>

#include "kv/convert/etcd_access.h"
#include "kv/model/command.h"

namespace cairn::node::convert {

// Applies entries of etcd's log to an imported store, through cairn's state machine. A request that etcd
// would reject changes nothing and is no error.
class Replay {
 public:
  struct Options {
    AccessRules rules;
    int bcrypt_cost = 0;
    std::chrono::milliseconds election_timeout{0};
  };

  Replay(kv::KvDatabase& database, const Options& options) : database_(database), options_(options) {}

  // `row` is a key of etcd's alarm bucket.
  absl::Status RaiseAlarm(std::string_view row);
  absl::Status Apply(std::string_view entry);

 private:
  absl::Status ChangeAuth(const EtcdRequest& request);
  absl::Status RunTxn(std::string_view body);
  absl::Status RunAsRoot(kv::CommandKind kind, std::string_view body);

  kv::KvDatabase& database_;
  Options options_;
};

}  // namespace cairn::node::convert
