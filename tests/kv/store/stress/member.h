#pragma once

#include <absl/status/statusor.h>

#include <memory>
#include <span>
#include <string>
#include <vector>

#include "kv/apply/state_machine.h"
#include "kv/store/store.h"

namespace cairn::kv::stress {

// A store with its state machine. Destroying it is a crash of the process.
struct Member {
  static Member InMemory();
  // A new store gets `first` as its only member.
  static absl::StatusOr<Member> OnDisk(const std::string& directory, const StoreOptions& options,
                                       raft::NodeId first = raft::NodeId{1});

  // Returns the responses.
  absl::StatusOr<std::vector<std::string>> Apply(std::span<const raft::Entry> entries);
  [[nodiscard]] std::size_t applied() const { return store->generation()->state().applied.index.value(); }
  [[nodiscard]] OrderedKv& kv() const { return store->generation()->kv(); }

  std::unique_ptr<StoreDirectory> store_directory;
  std::unique_ptr<Store> store;
  std::unique_ptr<KvStateMachine> machine;
};

}  // namespace cairn::kv::stress
