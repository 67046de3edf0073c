#pragma once

#include <absl/base/thread_annotations.h>
#include <absl/functional/function_ref.h>
#include <absl/status/statusor.h>
#include <absl/synchronization/mutex.h>

#include <chrono>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <thread>

#include "kv/client/kv.h"

namespace cairn::kv::client {

// A session's keys in the queues of locks and elections. An abandoned key would block a queue for as long as
// the session lives, so a deletion that fails is repeated on a thread, which the first failure starts.
//
// A key is not joined again until its deletion is confirmed. A delayed deletion names the old create
// revision, and therefore cannot remove the key of a later holder.
//
// It has one entry for each key that was joined and not left. Thread-safe. `kv` must outlive it.
class QueueKeys {
 public:
  // Creates or finds the key, and returns its create revision.
  using Create = absl::FunctionRef<absl::StatusOr<std::int64_t>()>;

  // `retry` is for the calls of the thread.
  QueueKeys(Kv& kv, const CallOptions& retry) : kv_(kv), retry_(retry) {}
  ~QueueKeys();  // Waits for the thread's call in flight.

  QueueKeys(const QueueKeys&) = delete;
  QueueKeys& operator=(const QueueKeys&) = delete;

  // Calls `create`. If its outcome is unknown, the key that it may have created is abandoned.
  absl::Status Join(const std::string& key, const CallOptions& options, Create create);
  // Abandons the key if it has this create revision, and deletes what is abandoned. With 0, it does only the
  // latter. After an error the thread takes over.
  absl::Status Leave(const std::string& key, std::int64_t created, const CallOptions& options);
  // Ends the retries, once the lease is no longer renewed. Does not block.
  void Stop() ABSL_LOCKS_EXCLUDED(mu_);

 private:
  struct Entry {
    [[nodiscard]] bool needs_deletion() const { return abandoned != 0 || in_doubt; }

    std::int64_t joined = 0;     // The create revision of the key that is in use, or 0.
    std::int64_t abandoned = 0;  // The create revision of the key to delete, or 0.
    bool in_doubt = false;       // Any key but `joined` is to be deleted.
    bool borrowed = false;       // A thread works on a copy, and others wait.
  };

  // Nullopt if the entry stays borrowed for that long.
  std::optional<Entry> Borrow(const std::string& key, absl::Duration timeout) ABSL_LOCKS_EXCLUDED(mu_);
  void GiveBack(const std::string& key, const Entry& entry) ABSL_LOCKS_EXCLUDED(mu_);
  absl::Status DeleteAbandoned(const std::string& key, Entry& entry, const CallOptions& options);
  // Waits for a key after `last`, in a cycle, that needs a deletion. Nullopt after Stop().
  std::optional<std::string> AwaitAbandoned(const std::string& last, std::chrono::milliseconds pause)
      ABSL_LOCKS_EXCLUDED(mu_);
  void RetryDeletions();

  Kv& kv_;
  const CallOptions retry_;
  absl::Mutex mu_;
  std::map<std::string, Entry> entries_ ABSL_GUARDED_BY(mu_);
  std::set<std::string> to_delete_ ABSL_GUARDED_BY(mu_);  // The entries that need a deletion.
  bool stopped_ ABSL_GUARDED_BY(mu_) = false;
  std::thread thread_;  // Started under mu_, and not after Stop().
};

}  // namespace cairn::kv::client
