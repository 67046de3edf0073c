// Measures the time to open a store with a stored digest, and without one, which requires a scan of all live
// records (docs/adr/0013-state-digest.md).
//
//   open_store DIRECTORY KEYS VALUE_BYTES
//
// DIRECTORY must be empty; the store is left there.

#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <algorithm>
#include <chrono>
#include <cstdio>
#include <memory>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/apply/database.h"
#include "kv/model/command.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "kv/store/schema/schema.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"

namespace cairn::kv {
namespace {

constexpr std::uint64_t kSpan = 1000;  // Entries that are applied at once.

Members OneMember() {
  Members members;
  members.config.voters = {raft::NodeId{1}};
  members.members = {MemberInfo{.id = raft::NodeId{1}}};
  return members;
}

absl::Status Fill(KvDatabase& database, std::uint64_t keys, std::size_t value_bytes) {
  Rng rng(1);
  for (std::uint64_t next = 1; next <= keys;) {
    std::vector<raft::ApplyItem> items(std::min(kSpan, keys - next + 1));
    for (raft::ApplyItem& item : items) {
      etcdserverpb::PutRequest put;
      put.set_key(fmt::format("key/{:012}", next));
      while (put.value().size() < value_bytes)
        put.mutable_value()->append(fmt::format("{:016x}", rng.Next()));
      item.entry.id = {.term = raft::Term{1}, .index = raft::Index{next++}};
      item.entry.kind = raft::EntryKind::kCommand;
      item.entry.payload = EncodeCommand(CommandKind::kPut, put.SerializeAsString());
    }
    CAIRN_RETURN_IF_ERROR(database.state_machine().Apply(items));
  }
  return database.Close();
}

absl::Status DeleteStoredDigest(const std::string& directory) {
  CAIRN_ASSIGN_OR_RETURN(const std::string current, DiskStoreDirectory::CurrentIn(directory));
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<OrderedKv> kv, OpenRocksKv(current, {}));
  CAIRN_ASSIGN_OR_RETURN(const auto row, kv->Get(Family::kMeta, schema::kStateRow));
  CAIRN_ASSIGN_OR_RETURN(schema::StateRow state, schema::DecodeState(row->bytes()));
  state.sum = 0;
  const std::unique_ptr<WriteBatch> batch = kv->NewBatch();
  batch->Put(Family::kMeta, schema::kStateRow, schema::EncodeState(state));
  CAIRN_RETURN_IF_ERROR(kv->Write(*batch));
  return kv->FlushAll();
}

absl::Status Open(const std::string& directory, const char* what) {
  const auto start = std::chrono::steady_clock::now();
  CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<KvDatabase> database, KvDatabase::Open(directory, {}, {}));
  const std::chrono::duration<double> took = std::chrono::steady_clock::now() - start;
  fmt::print("{}: {:.2f} s, digest {:016x}\n", what, took.count(), database->digest().value);
  return database->Close();
}

absl::Status Run(const std::string& directory, std::uint64_t keys, std::size_t value_bytes) {
  {
    CAIRN_ASSIGN_OR_RETURN(const std::unique_ptr<KvDatabase> database,
                           KvDatabase::Open(directory, {}, OneMember()));
    CAIRN_RETURN_IF_ERROR(Fill(*database, keys, value_bytes));
  }
  CAIRN_RETURN_IF_ERROR(Open(directory, "with a digest"));
  CAIRN_RETURN_IF_ERROR(DeleteStoredDigest(directory));
  CAIRN_RETURN_IF_ERROR(Open(directory, "without one"));
  return Open(directory, "the time after that");
}

}  // namespace
}  // namespace cairn::kv

int main(int argc, char** argv) {
  std::uint64_t keys = 0;
  std::uint64_t value_bytes = 0;
  if (argc != 4 || !absl::SimpleAtoi(argv[2], &keys) || !absl::SimpleAtoi(argv[3], &value_bytes)) {
    fmt::print(stderr, "usage: open_store DIRECTORY KEYS VALUE_BYTES\n");
    return 2;
  }
  const absl::Status status = cairn::kv::Run(argv[1], keys, value_bytes);
  if (!status.ok()) fmt::print(stderr, "open_store: {}\n", cairn::MessageOf(status));
  return status.ok() ? 0 : 1;
}
