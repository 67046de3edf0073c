#pragma once

#include <cstdint>
#include <memory>
#include <string>
#include <string_view>

#include "kv/client/wait.h"

namespace cairn::kv::client {

class QueuePlace;

// A candidate in an election. The oldest candidate leads until it resigns or its lease expires, and publishes
// a value that ElectionView reads. Compatible with etcdctl and the server's Election service.
//
// Leadership can be lost before this process notices, so writes need fencing, as with Lock (lock.h).
//
// Not thread-safe, but another thread can end a wait with WaitOptions::cancel. The session must outlive it.
// Objects that share a session and a name campaign one after the other. The destructor does not resign.
class Election {
 public:
  Election(Session& session, std::string_view name);
  ~Election();

  // Campaigns with `value` and blocks until elected. On an error, which is as in Lock::Acquire(), the
  // candidacy is withdrawn.
  absl::Status Campaign(const std::string& value, const WaitOptions& options = {});

  // Publishes a new value. FailedPrecondition: not the leader; campaign again. For other errors, OutcomeOf()
  // reports whether the value may have been written.
  absl::Status Proclaim(const std::string& value, const CallOptions& options = {});

  // Signalled when the present leadership ends, as with Lock::lost().
  std::stop_token lost();

  // Gives up leadership; OK if not the leader. After an error, the session resigns in the background.
  absl::Status Resign(const CallOptions& options = {});

  const std::string& key() const;
  // The fencing token: the revision that created the key. It is higher than that of every earlier leader.
  // REQUIRES: Campaign() returned OK.
  std::int64_t token() const;
  // A comparison that holds while this candidate leads. REQUIRES: Campaign() returned OK.
  pb::Compare StillLeads() const;

 private:
  const std::unique_ptr<QueuePlace> place_;
  bool leads_ = false;  // Set by Campaign(); cleared by Resign() or a rejected Proclaim().
};

}  // namespace cairn::kv::client
