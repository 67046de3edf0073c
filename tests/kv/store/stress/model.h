#pragma once

#include <absl/status/status.h>

#include <cstdint>
#include <map>
#include <memory>
#include <string>
#include <vector>

#include "etcd/rpc.pb.h"
#include "kv/model/command.h"
#include "raft/base/rng.h"
#include "tests/kv/store/stress/member.h"

namespace cairn::kv::stress {

// The oracle: a random log and its results on the in-memory store. Each check returns the error of the store
// under test, or Aborted for a wrong result. Thread-safe.
class Model {
 public:
  Model(std::uint64_t seed, std::size_t entries);

  [[nodiscard]] std::size_t entries() const { return log_.size(); }

  // Applies up to `count` further entries and checks their responses.
  absl::Status Apply(Member& member, std::size_t count) const;

  // Checks a random range, streamed range, history read or hash. Safe during writes.
  absl::Status CheckRandomRead(Reader& reader, Rng& rng) const;
  // Keys, history, leases and sessions are those of the applied index. REQUIRES: nothing is being applied.
  absl::Status CheckState(const std::shared_ptr<Generation>& generation) const;
  // Takes a checkpoint, moves it off the faulty disk and checks its state. Safe during writes.
  absl::Status CheckCheckpoint(Member& member) const;
  // Opens the RocksDB in `directory` and checks its state, which must contain the entry `applied`.
  absl::Status CheckCopy(const std::string& directory, std::size_t applied) const;

 private:
  absl::Status CheckRange(Reader& reader, const etcdserverpb::RangeRequest& request,
                          const ReadLimits& limits) const;
  absl::Status CheckStream(Reader& reader, const etcdserverpb::RangeRequest& request) const;
  absl::Status CompareRange(etcdserverpb::RangeRequest request, Revision now, const std::string& body) const;
  absl::Status CheckHistory(Reader& reader, Revision from, std::size_t revisions) const;
  absl::Status CheckHash(Reader& reader) const;

  std::vector<raft::Entry> log_;
  std::vector<std::string> responses_;
  std::vector<std::string> summaries_;       // By applied index.
  std::map<Revision, Reader::Hash> hashes_;  // By compact revision.
  Member uncompacted_ = Member::InMemory();  // Has applied all but the compactions: reads any revision.
};

// Random requests over enough keys to fill many files.

// Changes keys, leases or sessions. Its result does not depend on the compact revision.
Payload RandomCommand(Rng& rng, std::uint64_t index);

// Gives the store format 6.
Payload RaiseToPackedRows();

etcdserverpb::RangeRequest RandomRange(Rng& rng);

}  // namespace cairn::kv::stress
