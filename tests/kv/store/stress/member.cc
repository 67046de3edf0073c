#include "tests/kv/store/stress/member.h"

#include <fmt/format.h>

#include <utility>

#include "kv/apply/kv_result.h"
#include "kv/store/directory/disk_store_directory.h"
#include "raft/base/status.h"
#include "tests/kv/store/memory/memory_store_directory.h"

namespace cairn::kv::stress {
namespace {

absl::StatusOr<Member> OpenMember(std::unique_ptr<StoreDirectory> store_directory,
                                  std::unique_ptr<Worker> worker, const StoreOptions& options,
                                  raft::NodeId first) {
  Members members;
  members.config.voters = {first};
  members.members = {MemberInfo{.id = first}};
  CAIRN_ASSIGN_OR_RETURN(std::unique_ptr<Store> store,
                         Store::Open(*store_directory, std::move(worker), options, members));
  // With tiny sizes, a request spans several batches.
  const KvStateMachine::Options limits{
      .batch_bytes = options.memtable_bytes, .max_response_bytes = 1 << 30, .pin_bytes = options.pin_bytes};
  auto machine = std::make_unique<KvStateMachine>(*store, limits);
  return Member{.store_directory = std::move(store_directory),
                .store = std::move(store),
                .machine = std::move(machine)};
}

}  // namespace

Member Member::InMemory() {
  return OpenMember(std::make_unique<MemoryStoreDirectory>(), MakeInlineWorker(), {}, raft::NodeId{1})
      .value();
}

absl::StatusOr<Member> Member::OnDisk(const std::string& directory, const StoreOptions& options,
                                      raft::NodeId first) {
  return OpenMember(std::make_unique<DiskStoreDirectory>(directory, options),
                    MakeThreadWorker(options.compaction_pause), options, first);
}

absl::StatusOr<std::vector<std::string>> Member::Apply(std::span<const raft::Entry> entries) {
  std::vector<std::string> responses;
  std::vector<raft::ApplyItem> items(entries.size());
  for (std::size_t i = 0; i < entries.size(); ++i) {
    items[i].entry = entries[i];
    items[i].done = [&responses](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> done) {
      const auto& result = static_cast<const KvResult&>(*done.value());
      responses.push_back(
          fmt::format("{} {} {}", result.status.ToString(), result.revision, Flatten(result.body)));
    };
  }
  CAIRN_RETURN_IF_ERROR(machine->Apply(items));
  return responses;
}

}  // namespace cairn::kv::stress
