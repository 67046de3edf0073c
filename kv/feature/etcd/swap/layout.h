#pragma once

#include <absl/status/statusor.h>

#include <optional>
#include <string>

#include "kv/config/settings.h"
#include "kv/datadir/locked_directory.h"
#include "kv/feature/etcd/swap/agreement.h"
#include "raft/core/entry.h"

namespace cairn::kv::etcd::swap {

// The files that a conversion adds to etcd's data directory (docs/formats/data-directory.md).
// Changes are durable when OK is returned. One thread.
class Layout {
 public:
  explicit Layout(const Settings& settings);

  [[nodiscard]] bool NeedsConversion() const;
  [[nodiscard]] bool IsTakenOver() const;
  [[nodiscard]] bool HasEtcdFiles() const;
  [[nodiscard]] bool HasChosenStore() const;

  [[nodiscard]] std::string etcd_database() const { return data_ + "/member/snap/db"; }
  [[nodiscard]] const std::string& etcd_wal() const { return etcd_wal_; }
  [[nodiscard]] const std::string& log() const { return log_; }
  [[nodiscard]] std::string new_store() const { return work() + "/new"; }
  [[nodiscard]] std::string chosen_store() const { return data_ + "/store"; }
  [[nodiscard]] std::optional<std::string> AcceptedStore() const;

  // Instructions for the operator.
  [[nodiscard]] std::string HowToGoBack(bool database_is_retired = false) const;
  [[nodiscard]] std::string HowToDeleteEtcdFiles() const;

  // Rejects the remains of a finished conversion, which may hold later writes.
  [[nodiscard]] absl::Status CheckNoRemains() const;
  // Keeps etcd from starting here. Fails if it has run, or its files were replaced, since the first call.
  [[nodiscard]] absl::Status TakeOver() const;

  [[nodiscard]] absl::StatusOr<Ballot> ReadPromise() const;
  [[nodiscard]] absl::Status WritePromise(const Ballot& ballot) const;
  // Makes new_store() the accepted one. REQUIRES: `ballot` is above those of earlier calls.
  [[nodiscard]] absl::Status AcceptNewStore(const Ballot& ballot) const;
  [[nodiscard]] absl::Status Choose(const std::string& store) const;
  // Adds the log and the identity to the chosen store.
  [[nodiscard]] absl::Status Finish(const LockedDirectory& data, const DirectoryOwner& identity,
                                    const raft::EntryId& applied) const;
  // REQUIRES: !NeedsConversion().
  [[nodiscard]] absl::Status RemoveWorkFiles() const;

 private:
  [[nodiscard]] std::string work() const { return data_ + "/converting"; }
  [[nodiscard]] bool has_own_wal_directory() const { return log_ != data_ + "/log"; }
  [[nodiscard]] absl::Status CheckEtcdFilesUnchanged() const;
  [[nodiscard]] absl::Status CheckEtcdFilesCurrent() const;

  std::string data_;
  std::string etcd_wal_;
  std::string log_;
};

// A live takeover cannot start in etcd's data directory.
absl::Status CheckNotFollowing(const Settings& settings);
absl::Status CheckHasWal(const std::string& directory);

}  // namespace cairn::kv::etcd::swap
