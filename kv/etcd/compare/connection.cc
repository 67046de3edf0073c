#include "kv/etcd/compare/connection.h"

#include <absl/synchronization/notification.h>

#include "raft/thread/thread.h"

namespace cairn::kv::etcd::compare {

absl::StatusOr<std::vector<absl::Status>> RunTasks(std::size_t count, absl::FunctionRef<absl::Status()> check,
                                                   Task task) {
  CAIRN_RETURN_IF_ERROR(check());
  std::vector<absl::Status> results(count);
  std::vector<absl::Notification> done(count);
  std::vector<Thread> threads;
  threads.reserve(count);
  for (std::size_t i = 0; i < count; ++i) {
    threads.emplace_back(Thread::kInheritedName, [&, i](const std::stop_token& stop) {
      results[i] = task(i, stop);
      done[i].Notify();
    });
  }
  for (const absl::Notification& each : done) {
    while (!each.WaitForNotificationWithTimeout(absl::Milliseconds(20))) CAIRN_RETURN_IF_ERROR(check());
  }
  threads.clear();
  return results;
}

}  // namespace cairn::kv::etcd::compare
