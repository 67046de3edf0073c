#pragma once

#include <absl/status/status.h>
#include <absl/status/statusor.h>

#include <chrono>
#include <cstdint>
#include <string_view>

#include "kv/apply/database.h"
#include "kv/feature/etcd/format/etcd_wal.h"
#include "kv/feature/etcd/swap/etcd_release.h"
#include "kv/model/command.h"

namespace cairn::kv::etcd::swap {

struct AccessRules {
  std::uint64_t auth_revision = 0;  // etcd's current one.
  PossibleChecks checks = {};
};

// Whether etcd's applier would permit `request` in the state of `database`. Unlike cairn's, it rejects key
// operations from an older auth revision, and does not check compactions, alarms and lease grants.
// For a transaction it includes NOSPACE. FailedPrecondition: the possible releases disagree. No thread may
// write to `database` during the call.
absl::StatusOr<bool> EtcdPermits(const EtcdRequest& request, const AccessRules& rules, KvDatabase& database);

// Whether each of the raised alarms on its own makes every possible release reject `request`.
absl::StatusOr<bool> EachAlarmRejects(const EtcdRequest& request, const AccessRules& rules,
                                      const Alarms& alarms);

// Applies entries of etcd's log to an imported store, through cairn's state machine. A request that etcd
// would reject changes nothing and is no error. FailedPrecondition: cairn cannot apply a request that etcd
// may have acknowledged; the store must then be discarded. One thread, the store's only writer.
class Replay {
 public:
  struct Options {
    AccessRules rules;
    int bcrypt_cost = 0;
    std::chrono::milliseconds election_timeout{0};
    // Up to 3.5, raising or disarming an alarm turns off other checks until the member restarts.
    bool alarms_replace_checks = false;
    // Up to 3.6, only the member that responds to a transaction checks the revisions of its ranges.
    bool peers_skip_ranges = false;
  };

  // REQUIRES: `database` was opened with `allow_overlapping_writes`.
  Replay(KvDatabase& database, const Options& options) : database_(database), options_(options) {}

  // `row` is a key of etcd's alarm bucket.
  absl::Status RaiseAlarm(std::string_view row);
  absl::Status Apply(std::string_view entry);

 private:
  absl::Status Execute(const EtcdRequest& request);
  absl::Status CheckDenial(const EtcdRequest& request);
  absl::Status ChangeAlarm(std::string_view body);
  absl::Status ChangeAuth(const EtcdRequest& request);
  absl::Status RunTxn(std::string_view body);
  absl::Status CheckPeersRejectedToo(etcdserverpb::TxnRequest txn);
  absl::Status RunAsRoot(CommandKind kind, std::string_view body);

  KvDatabase& database_;
  Options options_;
  absl::Status rejection_;     // Of the last command.
  bool alarm_lifted_ = false;  // One type of alarm was disarmed, and the other is still raised.
};

}  // namespace cairn::kv::etcd::swap
