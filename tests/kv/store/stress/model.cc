#include "tests/kv/store/stress/model.h"

#include <fmt/format.h>

#include <algorithm>
#include <filesystem>
#include <limits>
#include <string>
#include <utility>

#include "cairn/command.pb.h"
#include "kv/model/cluster_version.h"
#include "kv/model/command.h"
#include "kv/model/errors.h"
#include "kv/store/crc32c.h"
#include "kv/store/digest.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "kv/store/store_reader.h"
#include "raft/base/status.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::stress {
namespace {

std::string KeyName(std::uint64_t number) { return fmt::format("key/{:04}", number); }
// The few popular keys leave runs of dead records.
std::uint64_t RandomKey(Rng& rng) { return rng.Chance(1, 2) ? 50 * rng.Below(20) : rng.Below(1000); }
std::int64_t RandomId(Rng& rng) { return static_cast<std::int64_t>(rng.Between(1, 6)); }

etcdserverpb::PutRequest RandomPut(Rng& rng, std::uint64_t key) {
  etcdserverpb::PutRequest put;
  put.set_key(KeyName(key));
  put.set_prev_kv(rng.Chance(1, 4));
  put.mutable_value()->resize(rng.Below(rng.Chance(1, 100) ? 20'000 : 400));
  for (char& byte : *put.mutable_value()) byte = static_cast<char>(rng.Next());
  if (rng.Chance(1, 5)) put.set_lease(RandomId(rng));
  return put;
}

Payload RandomWrite(Rng& rng, std::uint64_t index) {
  const auto encode = [&](CommandKind kind, const auto& request) {
    if (rng.Chance(3, 4)) return EncodeCommand(kind, request.SerializeAsString());
    const SessionSequence place{.session = SessionId{RandomId(rng)},
                                .sequence = index,
                                .acknowledged = index - std::min<std::uint64_t>(index, 50),
                                .in_order = false};
    return EncodeInSession(place, kind, request.SerializeAsString());
  };
  const std::uint64_t key = RandomKey(rng);
  if (rng.Chance(3, 4)) return encode(CommandKind::kPut, RandomPut(rng, key));
  if (rng.Chance(1, 4)) {
    etcdserverpb::DeleteRangeRequest deletion;
    deletion.set_key(KeyName(key));
    deletion.set_range_end(KeyName(key + rng.Between(1, 12)));
    deletion.set_prev_kv(rng.Chance(1, 2));
    return encode(CommandKind::kDeleteRange, deletion);
  }
  etcdserverpb::TxnRequest txn;
  for (std::uint64_t i = rng.Below(12); i > 0; --i)
    *txn.add_success()->mutable_request_put() = RandomPut(rng, key + i);
  txn.add_success()->mutable_request_range()->set_key(KeyName(RandomKey(rng)));
  return encode(CommandKind::kTxn, txn);
}

template <typename Request>
Payload WithRandomId(Rng& rng, CommandKind kind) {
  Request request;
  request.set_id(RandomId(rng));
  if constexpr (requires { request.set_ttl(1); }) request.set_ttl(60);
  return EncodeCommand(kind, request.SerializeAsString());
}

}  // namespace

Payload RandomCommand(Rng& rng, std::uint64_t index) {
  const std::uint64_t kind = rng.Below(100);
  if (kind < 8) return WithRandomId<etcdserverpb::LeaseGrantRequest>(rng, CommandKind::kLeaseGrant);
  if (kind < 10) return WithRandomId<etcdserverpb::LeaseRevokeRequest>(rng, CommandKind::kLeaseRevoke);
  if (kind < 15) return WithRandomId<v1::OpenSession>(rng, CommandKind::kSessionOpen);
  if (kind < 16) return WithRandomId<v1::CloseSession>(rng, CommandKind::kSessionClose);
  return RandomWrite(rng, index);
}

Payload RaiseToPackedRows() {
  v1::RaiseClusterVersion raise;
  raise.set_version(kClusterVersionWithSizes);
  return EncodeCommand(CommandKind::kRaiseClusterVersion, raise.SerializeAsString());
}

etcdserverpb::RangeRequest RandomRange(Rng& rng) {
  using Request = etcdserverpb::RangeRequest;
  Request range;
  const std::uint64_t key = RandomKey(rng);
  range.set_key(KeyName(key));
  if (rng.Chance(2, 3)) range.set_range_end(KeyName(key + rng.Between(1, rng.Chance(1, 5) ? 400 : 30)));
  if (rng.Chance(1, 3)) range.set_limit(RandomId(rng));
  range.set_keys_only(rng.Chance(1, 3));
  range.set_count_only(rng.Chance(1, 6));
  if (rng.Chance(1, 6)) {
    range.set_sort_order(static_cast<Request::SortOrder>(rng.Below(3)));
    range.set_sort_target(static_cast<Request::SortTarget>(rng.Below(5)));
  }
  return range;
}

namespace {

std::uint64_t SumOf(const SessionTable& sessions) {
  std::uint64_t sum = 0;
  for (const SessionId id : sessions.DueBy(ClusterTime{~std::uint64_t{0}}, sessions.size())) {
    const SessionState& session = *sessions.Find(id);
    sum += HashOf(id, session);
    for (const auto& [sequence, response] : session.responses) sum += HashOfResponse(id, sequence, response);
  }
  return sum;
}

// The digest comes from a stored sum, so it would not show a missing row.
absl::StatusOr<std::string> Summarize(Generation& generation) {
  std::uint32_t leases = 0;
  const std::unique_ptr<Cursor> rows = generation.kv().NewCursor(Family::kLease, {});
  for (rows->Seek(""); rows->Valid(); rows->Next())
    leases = ExtendCrc32c(ExtendCrc32c(leases, rows->key()), rows->value());
  CAIRN_RETURN_IF_ERROR(rows->status());
  return fmt::format("revision {}, compacted {}, digest {:x}, leases {:x}, sessions {:x}",
                     generation.current(), generation.compacted(), generation.digests().latest().value,
                     leases, SumOf(generation.sessions()));
}

Revision OldestRevision(const Reader& reader) {
  return std::max(reader.compacted_revision(), kFirstRevision);
}

Revision RandomRevision(const Reader& reader, Rng& rng) {
  const Revision current = reader.current_revision();
  const auto choices =
      static_cast<std::uint64_t>(current.value() - std::min(OldestRevision(reader), current).value() + 1);
  return Revision{current.value() - static_cast<std::int64_t>(rng.Below(choices))};
}

std::string EventsBefore(const HistoryChunk& chunk, Revision end) {
  std::string text;
  for (const auto& revision : chunk.revisions) {
    if (revision->revision >= end) break;
    for (const Event& event : revision->events) {
      text += fmt::format("{}.{} {} {}", event.id.main, event.id.sub, event.deletion, event.record.bytes());
    }
  }
  return text;
}

}  // namespace

Model::Model(std::uint64_t seed, std::size_t entries) {
  Rng rng(seed);
  Member member = Member::InMemory();
  Reader& reader = member.store->reader();
  summaries_.push_back(Summarize(*member.store->generation()).value());
  // Some logs begin under an earlier release.
  const std::size_t raises_at = seed % 4 == 0 ? rng.Between(1, entries / 3) : 1;
  for (std::size_t index = 1; index <= entries; ++index) {
    raft::Entry entry;
    entry.id = {.term = raft::Term{1}, .index = raft::Index{index}};
    entry.time = ClusterTime{index};
    const bool compacts = index != raises_at && rng.Chance(1, 150);
    entry.kind = compacts ? raft::EntryKind::kEmpty : raft::EntryKind::kCommand;
    if (!compacts) entry.payload = index == raises_at ? RaiseToPackedRows() : RandomCommand(rng, index);
    CAIRN_ASSERT(uncompacted_.Apply({&entry, 1}).ok(), "index={}", index);
    if (compacts) {
      etcdserverpb::CompactionRequest request;
      request.set_revision(RandomRevision(reader, rng).value());
      entry.kind = raft::EntryKind::kCommand;
      entry.payload = EncodeCommand(CommandKind::kCompact, request.SerializeAsString());
    }
    responses_.push_back(member.Apply({&entry, 1}).value().front());
    summaries_.push_back(Summarize(*member.store->generation()).value());
    if (compacts) hashes_.emplace(reader.compacted_revision(), reader.HashKv(Revision{0}).value());
    log_.push_back(std::move(entry));
  }
}

absl::Status Model::Apply(Member& member, std::size_t count) const {
  std::size_t index = member.applied();
  CAIRN_ASSIGN_OR_RETURN(const auto responses,
                         member.Apply(std::span(log_).subspan(index, std::min(count, entries() - index))));
  for (const std::string& response : responses) {
    if (response != responses_[index++])
      return absl::AbortedError(
          fmt::format("wrong response to entry {}: {:?}", index, response.substr(0, 200)));
  }
  return absl::OkStatus();
}

absl::Status Model::CheckRandomRead(Reader& reader, Rng& rng) const {
  const Revision past = RandomRevision(reader, rng);
  etcdserverpb::RangeRequest request = RandomRange(rng);
  if (rng.Chance(1, 3)) request.set_revision(past.value());
  const absl::Status status = [&] {
    if (rng.Chance(1, 200)) return CheckHash(reader);
    if (rng.Chance(1, 5)) return CheckHistory(reader, past, rng.Between(1, 40));
    if (rng.Chance(1, 10)) return CheckStream(reader, request);
    // As the API does it.
    const absl::Status from_memory = CheckRange(reader, request, {.in_memory = true});
    return from_memory == errors::WouldBlock() ? CheckRange(reader, request, {}) : from_memory;
  }();
  return status == errors::Compacted() && past < reader.compacted_revision() ? absl::OkStatus() : status;
}

absl::Status Model::CheckRange(Reader& reader, const etcdserverpb::RangeRequest& request,
                               const ReadLimits& limits) const {
  CAIRN_ASSIGN_OR_RETURN(const EncodedResponse response, reader.Range(request, limits));
  return CompareRange(request, response.revision, Flatten(response.body));
}

absl::Status Model::CheckStream(Reader& reader, const etcdserverpb::RangeRequest& request) const {
  CAIRN_ASSIGN_OR_RETURN(const auto cursor, reader.OpenRange(request, {}));
  std::string body;
  for (RangePiece piece; !piece.last; body += Flatten(piece.body)) {
    CAIRN_ASSIGN_OR_RETURN(piece, cursor->Next({.bytes = 2000}));
  }
  return CompareRange(request, cursor->revision(), body);
}

absl::Status Model::CompareRange(etcdserverpb::RangeRequest request, Revision now,
                                 const std::string& body) const {
  if (request.revision() == 0) request.set_revision(now.value());
  const std::string expected = Flatten(uncompacted_.store->reader().Range(request, {}).value().body);
  if (body == expected) return absl::OkStatus();
  return absl::AbortedError(fmt::format("wrong range [{}, {}) at revision {}: {} bytes, the model has {}",
                                        request.key(), request.range_end(), request.revision(), body.size(),
                                        expected.size()));
}

absl::Status Model::CheckHistory(Reader& reader, Revision from, std::size_t revisions) const {
  const HistoryLimits limits{.revisions = revisions, .bytes = std::numeric_limits<std::size_t>::max()};
  CAIRN_ASSIGN_OR_RETURN(const HistoryChunk found, reader.ReadHistory({.main = from}, nullptr, limits));
  const HistoryChunk expected =
      uncompacted_.store->reader().ReadHistory({.main = from}, nullptr, limits).value();
  for (const auto& revision : found.revisions) {
    for (const Event& event : revision->events) {
      if (!event.previous) continue;
      CAIRN_ASSIGN_OR_RETURN(const auto before, reader.RecordBefore(event.id.main, *event.previous));
      const auto right = uncompacted_.store->reader().RecordBefore(event.id.main, *event.previous).value();
      if (event.id.main > reader.compacted_revision() &&
          before.value_or(Payload()).bytes() != right.value_or(Payload()).bytes())
        return absl::AbortedError(fmt::format("wrong previous value at revision {}", event.id.main));
    }
  }
  if (EventsBefore(found, found.next.main) == EventsBefore(expected, found.next.main))
    return absl::OkStatus();
  return absl::AbortedError(fmt::format("wrong history from revision {} to {}", from, found.next.main));
}

absl::Status Model::CheckHash(Reader& reader) const {
  const auto known = hashes_.find(reader.compacted_revision());
  if (known == hashes_.end() || known->second.hashed > reader.current_revision()) return absl::OkStatus();
  const absl::StatusOr<Reader::Hash> found = reader.HashKv(known->second.hashed);
  if (reader.compacted_revision() != known->first) return absl::OkStatus();
  if (!found.ok() || found->hash == known->second.hash) return found.status();
  return absl::AbortedError(
      fmt::format("wrong hash at revision {}, compacted {}", found->hashed, found->compacted));
}

absl::Status Model::CheckState(const std::shared_ptr<Generation>& generation) const {
  const std::size_t index = generation->state().applied.index.value();
  CAIRN_ASSIGN_OR_RETURN(const std::string summary, Summarize(*generation));
  if (summary != summaries_.at(index)) {
    return absl::AbortedError(
        fmt::format("wrong state after entry {}: {}; the model has {}", index, summary, summaries_[index]));
  }
  StoreReader reader([&generation] { return generation; }, /*sort_bytes=*/0);
  etcdserverpb::RangeRequest all;
  all.set_key("a");
  all.set_range_end("z");
  CAIRN_RETURN_IF_ERROR(CheckRange(reader, all, {}));
  const Revision oldest = OldestRevision(reader);
  all.set_revision(oldest.value());
  all.set_keys_only(true);
  CAIRN_RETURN_IF_ERROR(CheckRange(reader, all, {}));
  CAIRN_RETURN_IF_ERROR(CheckHistory(
      reader, oldest, static_cast<std::size_t>(reader.current_revision().value() - oldest.value() + 1)));
  return CheckHash(reader);
}

absl::Status Model::CheckCheckpoint(Member& member) const {
  const std::size_t applied = member.applied();
  const test::TempDirectory copy;
  const std::string path =
      std::filesystem::path(member.store->generation()->store().scratch).parent_path() / "outgoing-0";
  CAIRN_RETURN_IF_ERROR(member.kv().Checkpoint(path));
  std::filesystem::rename(path, copy.path());
  return CheckCopy(copy.path(), applied);
}

absl::Status Model::CheckCopy(const std::string& directory, std::size_t applied) const {
  const StoreOptions options{.key_index_bytes = 1 << 20, .record_cache_bytes = 1 << 20, .background_jobs = 0};
  CAIRN_ASSIGN_OR_RETURN(std::shared_ptr<OrderedKv> kv, OpenRocksKv(directory, options));
  CAIRN_ASSIGN_OR_RETURN(const auto generation,
                         Generation::Open({.kv = std::move(kv), .name = "", .remove = {}}, options, nullptr));
  if (generation->state().applied.index.value() < applied)
    return absl::AbortedError(fmt::format("the copy lacks entry {}", applied));
  return CheckState(generation);
}

}  // namespace cairn::kv::stress
