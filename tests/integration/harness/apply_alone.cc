// apply_alone DIRECTORY KEY VALUE [MILLISECONDS]: makes the stopped member whose store is below DIRECTORY
// differ from the others, with every checksum as it has to be. It applies a put, as its next entry, that no
// other member has. MILLISECONDS is the cluster time between the last entry and that one.

#include <fmt/format.h>

#include <cstdint>
#include <cstdio>
#include <cstdlib>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/apply/database.h"
#include "kv/model/command.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

absl::Status ApplyAlone(const char* directory, const char* key, const char* value, std::uint64_t elapsed) {
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<KvDatabase> database, KvDatabase::Open(directory, {}, {}));
  const raft::SnapshotMeta state = database->state_machine().recovered();
  etcdserverpb::PutRequest put;
  put.set_key(key);
  put.set_value(value);
  std::vector<raft::ApplyItem> items(1);
  items[0].entry.id = {.term = state.last.term, .index = Next(state.last.index)};
  items[0].entry.time = ClusterTime{state.time.value() + elapsed};
  items[0].entry.kind = raft::EntryKind::kCommand;
  items[0].entry.payload = EncodeCommand(CommandKind::kPut, put.SerializeAsString());
  CAIRN_RETURN_IF_ERROR(database->state_machine().Apply(items));
  return database->Close();
}

}  // namespace
}  // namespace cairn::kv

int main(int argc, char** argv) {
  const std::uint64_t elapsed = argc == 5 ? std::strtoull(argv[4], nullptr, 10) : 0;
  const absl::Status status = argc == 4 || argc == 5
                                  ? cairn::kv::ApplyAlone(argv[1], argv[2], argv[3], elapsed)
                                  : absl::InvalidArgumentError("DIRECTORY KEY VALUE [MILLISECONDS]");
  if (!status.ok()) fmt::print(stderr, "apply_alone: {}\n", cairn::MessageOf(status));
  return status.ok() ? 0 : 1;
}
