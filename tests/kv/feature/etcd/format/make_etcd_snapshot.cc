// Generates the input for the measurements in docs/reference/performance.md: random values, put to random
// keys out of half as many as there are revisions.
#include <absl/strings/numbers.h>
#include <fmt/format.h>

#include <fstream>
#include <string>
#include <vector>

#include "kv/feature/etcd/format/bolt.h"
#include "kv/feature/etcd/format/etcd_snapshot.h"
#include "raft/base/byte_order.h"
#include "raft/base/files.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"

namespace cairn::kv::etcd {
namespace {

absl::Status MakeSnapshot(const std::string& path, std::size_t revisions, std::size_t value_bytes) {
  std::ofstream file(path, std::ios::binary);
  bolt::BucketWriter writer([&](std::uint64_t offset, std::string_view bytes) {
    file.seekp(static_cast<std::streamoff>(offset)) << bytes << std::flush;
    return file ? absl::OkStatus() : absl::UnavailableError("cannot write " + path);
  });
  struct Key {
    Revision create;
    std::int64_t version = 0;
  };
  std::vector<Key> keys(revisions / 2 + 1);
  Rng rng(1);
  Revision revision = kFirstRevision;
  for (std::size_t i = 0; i < revisions; ++i) {
    revision = Next(revision);
    const std::size_t number = rng.Below(keys.size());
    Key& key = keys[number];
    if (++key.version == 1) key.create = revision;
    std::string value;
    while (value.size() < value_bytes) value += LittleEndian(rng.Next(), 8);
    value.resize(value_bytes);
    const std::string name = fmt::format("/registry/objects/{:012}", number);
    const etcd::Row row = etcd::EncodeChange(
        {.id = {.main = revision},
         .kv = {.key = name, .value = value, .create = key.create, .mod = revision, .version = key.version}});
    CAIRN_RETURN_IF_ERROR(writer.Put(row.key, row.value));
  }
  CAIRN_RETURN_IF_ERROR(writer.EndBucket(etcd::kKeyBucket));
  CAIRN_RETURN_IF_ERROR(writer.EndBucket(etcd::kMetaBucket));
  CAIRN_RETURN_IF_ERROR(writer.Finish());
  CAIRN_ASSIGN_OR_RETURN(const auto written, recovery::OpenBackupFile(path));
  CAIRN_ASSIGN_OR_RETURN(const std::string digest,
                         etcd::DigestOfFile(*written, written->size(), IgnoreProgress));
  return files::Append(path, digest);
}

}  // namespace
}  // namespace cairn::kv::etcd

int main(int argc, char** argv) {
  std::size_t revisions = 0;
  std::size_t value_bytes = 0;
  if (argc != 4 || !absl::SimpleAtoi(argv[2], &revisions) || !absl::SimpleAtoi(argv[3], &value_bytes)) {
    fmt::print(stderr, "usage: make_etcd_snapshot FILE REVISIONS VALUE_BYTES\n");
    return 2;
  }
  const absl::Status status = cairn::kv::etcd::MakeSnapshot(argv[1], revisions, value_bytes);
  if (!status.ok()) fmt::print(stderr, "{}\n", cairn::MessageOf(status));
  return status.ok() ? 0 : 1;
}
