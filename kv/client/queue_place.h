#pragma once

#include <absl/status/statusor.h>

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "kv/client/session.h"
#include "kv/client/wait.h"

namespace cairn::kv::client {

// A session's entry in a wait queue, on which Lock and Election are built.
//
// Each waiter puts the key <name>/<lease in hexadecimal> with its lease. The key with the lowest create
// revision is the front. A waiter leaves when its key is deleted or its lease ends. The layout is etcd's, so
// etcdctl and the server's Lock and Election services can share the queue.
//
// Objects with the same session and name are the same entry. Not thread-safe. The session must outlive it.
class QueuePlace {
 public:
  QueuePlace(Session& session, std::string_view name);

  QueuePlace(const QueuePlace&) = delete;
  QueuePlace& operator=(const QueuePlace&) = delete;

  struct Joined {
    std::int64_t revision = 0;               // The store revision of this result.
    bool at_front = false;                   // There was no earlier waiter.
    std::optional<mvccpb::KeyValue> before;  // The key, if the session had it already.
  };
  // Creates the entry, or finds the session's existing one. An entry that a failed call may have created is
  // deleted in the background.
  absl::StatusOr<Joined> Join(const std::string& value, const CallOptions& options);

  // Waits until all earlier waiters have left, and returns the revision at which that was seen. Aborted: the
  // key was deleted or the lease ended. REQUIRES: taken().
  absl::StatusOr<std::int64_t> WaitForFront(const Wait& wait);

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
  absl::StatusOr<Joined> CreateOrFind(const std::string& value, const CallOptions& options);
  absl::Status WaitForDeletion(const std::string& key, std::int64_t from, const Wait& wait);

  Session& session_;
  const std::string queue_;  // The key prefix: name and separator.
  const std::string key_;
  std::int64_t created_ = 0;
};

// The prefix of the keys of a queue.
std::string QueuePrefix(std::string_view name);
// A request for the key at the front.
pb::RangeRequest FrontOfQueue(std::string_view name);

}  // namespace cairn::kv::client
