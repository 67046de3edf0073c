#pragma once

#include <atomic>
#include <memory>

#include "kv/node/node_metrics.h"
#include "kv/node/parts/backups.h"
#include "kv/recovery/archive/archiver.h"

namespace cairn::kv::node {

// A member's part in the archive. Without --archive it does nothing. It must outlive the store.
class NodeArchive {
 public:
  // Fails only for a bad URL or key file.
  absl::Status Open(const Settings& settings);
  [[nodiscard]] StoreObserver* observer() const { return source_.get(); }

  // The storage and the group must stay usable until Stop() returns.
  void Start(const Settings& settings, const NodeStorage& storage, raft::Group& group);
  // Nothing is written unless `ready`.
  void Step(bool ready);
  // Waits briefly for the upload of the latest changes.
  void Flush();
  void Stop() { archiver_.reset(); }

  // Gives up the compacted history that is held for the archive, after waiting for its upload. Thread-safe.
  void ReleaseHistory(absl::Duration timeout);

  // Thread-safe between Start() and Stop().
  void Describe(cairn::v1::MemberDetails& details) const;
  void AddMetrics(api::MetricFamilies& out) const;

 private:
  std::string url_;
  std::atomic<bool> ready_ = false;
  std::unique_ptr<recovery::ObjectStore> objects_;
  std::unique_ptr<recovery::archive::ChangeSource> source_;
  std::unique_ptr<recovery::archive::Archiver> archiver_;
};

}  // namespace cairn::kv::node
