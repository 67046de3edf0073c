#pragma once

#include <absl/status/statusor.h>

#include <string>

#include "cairn/conversion.pb.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "kv/feature/etcd/swap/etcd_log.h"
#include "kv/model/member.h"

namespace cairn::kv::etcd::swap {

// What a stopped etcd member has on disk. `database` is for one thread; any thread may read the rest.
struct EtcdFiles {
  // `max_learners` is etcd's limit. `progress` is for the later import.
  static absl::StatusOr<EtcdFiles> Inspect(const std::string& data_directory,
                                           const std::string& wal_directory, std::size_t max_learners,
                                           const Progress& progress);

  // The highest index that this member knows to be committed.
  [[nodiscard]] std::uint64_t committed() const {
    return std::max(log.commit(), database.consistent_index());
  }
  // The state in which this member enters the agreement.
  [[nodiscard]] v1::ConversionState InitialState() const;

  EtcdLog log;
  Snapshot database;
  Members members = {};            // After the last entry.
  Members committed_members = {};  // Without the last change, unless that is known to be committed.
  bool has_v2_keys = false;
};

}  // namespace cairn::kv::etcd::swap
