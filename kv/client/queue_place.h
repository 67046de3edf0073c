#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <memory>
#include <optional>
#include <stop_token>
#include <string>
#include <string_view>

#include "kv/client/key_turns.h"
#include "kv/client/session.h"
#include "kv/client/wait.h"

namespace cairn::kv::client {

// A session's entry in a wait queue, on which Lock and Election are built.
//
// Each waiter puts the key <name>/<lease in hexadecimal> with its lease. The key with the lowest create
// revision is the front. A waiter leaves when its key is deleted or its lease ends. The layout is etcd's, so
// etcdctl and the server's Lock and Election services can share the queue.
//
// Objects with the same session and name would share a key, so they take turns before they join. Not
// thread-safe. The session must outlive it.
class QueuePlace {
 public:
  QueuePlace(Session& session, std::string_view name);
  ~QueuePlace();

  QueuePlace(const QueuePlace&) = delete;
  QueuePlace& operator=(const QueuePlace&) = delete;

  // Joins the queue with `value`, and waits until all earlier waiters have left. Returns a revision at which
  // that was seen. After an error, which is as in Lock::Acquire(), it has left.
  absl::StatusOr<std::int64_t> Acquire(const std::string& value, const WaitOptions& options);
  // Returns false if the entry is gone. REQUIRES: taken().
  absl::StatusOr<bool> SetValue(const std::string& value, const CallOptions& options);
  // See Lock::lost().
  std::stop_token lost();

  // Deletes the entry. OK if it does not exist. After an error the session repeats the deletion.
  absl::Status Leave(const CallOptions& options);

  bool taken() const { return created_ != 0; }
  const std::string& key() const { return key_; }
  // The key's create revision, or 0 if not joined. Later waiters have higher ones.
  std::int64_t created() const { return created_; }
  // A comparison that holds while the entry exists. REQUIRES: taken().
  pb::Compare StillThere() const;

  Session& session() const { return session_; }

 private:
  struct Joined {
    std::int64_t revision = 0;               // The store revision of this result.
    bool at_front = false;                   // There was no earlier waiter.
    std::optional<mvccpb::KeyValue> before;  // The key, if the session had it already.
    mvccpb::KeyValue front = {};
  };
  class LossMonitor;

  absl::StatusOr<std::int64_t> ReachFront(const std::string& value, const WaitOptions& options);
  void EndHold();
  // Creates the entry, or finds the session's existing one. An entry that a failed call may have created is
  // deleted in the background.
  absl::StatusOr<Joined> Join(const std::string& value, const CallOptions& options);
  // Returns the revision at which no earlier waiter was left. Aborted: the key was deleted or the lease
  // ended. REQUIRES: taken().
  absl::StatusOr<std::int64_t> WaitForFront(const Wait& wait,
                                            absl::FunctionRef<void(const mvccpb::KeyValue&)> behind);
  absl::StatusOr<Joined> CreateOrFind(const std::string& value, const CallOptions& options);
  absl::Status WaitForDeletion(const std::string& key, std::int64_t from, const Wait& wait);

  Session& session_;
  const std::string queue_;  // The key prefix: name and separator.
  const std::string key_;
  std::int64_t created_ = 0;
  std::int64_t front_at_ = 0;  // The result of Acquire(), or 0 if it does not hold the front.
  std::optional<KeyTurns::Turn> turn_;
  std::unique_ptr<LossMonitor> monitor_;  // From the first lost() of a hold on.
};

// The prefix of the keys of a queue.
std::string QueuePrefix(std::string_view name);
// A request for the key at the front.
pb::RangeRequest FrontOfQueue(std::string_view name);

}  // namespace cairn::kv::client
