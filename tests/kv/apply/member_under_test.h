#pragma once

#include <fmt/format.h>
#include <gtest/gtest.h>

#include <cstdint>
#include <filesystem>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cairn/command.pb.h"
#include "etcd/rpc.pb.h"
#include "kv/apply/database.h"
#include "kv/apply/kv_result.h"
#include "kv/model/command.h"
#include "kv/model/message_writer.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/generation.h"
#include "kv/store/schema/auth_rows.h"
#include "raft/base/join_text.h"
#include "raft/base/status.h"
#include "tests/kv/store/memory/memory_store_directory.h"

// Drives one member's database without Raft: encodes requests as log entries and decodes the responses.
namespace cairn::kv::test {

inline Members OneMember() {
  Members members;
  members.config.voters = {raft::NodeId{1}};
  members.members = {MemberInfo{.id = raft::NodeId{1}}};
  return members;
}

// A response as a client sees it, without member-specific header fields.
template <typename Response>
struct DecodedResult {
  absl::Status status;
  Revision revision;
  Response body;

  [[nodiscard]] bool ok() const { return status.ok(); }
  [[nodiscard]] std::string text() const { return std::string(MessageOf(status)); }
};

inline DatabaseOptions SmallOptions() {
  DatabaseOptions options;
  options.store.block_cache_bytes = 1 << 20;
  options.store.memtable_bytes = 1 << 20;
  options.store.record_cache_bytes = 128 << 10;  // Small enough to cause evictions.
  return options;
}

inline Payload RaiseTo(ClusterVersion version = kSupportedClusterVersion) {
  v1::RaiseClusterVersion raise;
  raise.set_version(version);
  return EncodeCommand(CommandKind::kRaiseClusterVersion, raise.SerializeAsString());
}

// Gives a new store the cluster version without an entry, so that the log of a test begins at index 1.
inline void InitializeAt(ClusterVersion version, StoreDirectory& directory,
                         const Members& members = OneMember()) {
  OpenedStore store = directory.OpenCurrent().value();
  if (store.kv->Get(Family::kMeta, schema::kStateRow).value() != nullptr) return;
  const std::shared_ptr<Generation> generation = Generation::Open(std::move(store), {}, &members).value();
  const std::unique_ptr<WriteBatch> batch = generation->kv().NewBatch();
  if (version > kFirstClusterVersion) schema::PutClusterVersion(version, *batch);
  ASSERT_TRUE(generation->kv().Write(*batch).ok());
  ASSERT_TRUE(generation->kv().FlushAll().ok());
}

// A new store has `version`. A lower one than the supported is for the logs of earlier releases.
class MemberUnderTest {
 public:
  // In memory, without threads; `store_directory` keeps the flushed state.
  explicit MemberUnderTest(StoreDirectory& store_directory, const DatabaseOptions& options = SmallOptions(),
                           ClusterVersion version = kSupportedClusterVersion) {
    InitializeAt(version, store_directory);
    database_ = *KvDatabase::OpenInMemory(store_directory, options, OneMember());
  }
  // On RocksDB.
  explicit MemberUnderTest(const std::string& directory, const DatabaseOptions& options = SmallOptions(),
                           ClusterVersion version = kSupportedClusterVersion) {
    if (!std::filesystem::exists(directory) || std::filesystem::is_empty(directory)) {
      DiskStoreDirectory store_directory(directory, options.store);
      InitializeAt(version, store_directory);
    }
    database_ = *KvDatabase::Open(directory, options, OneMember());
  }

  KvDatabase& database() { return *database_; }
  Reader& reader() { return database_->reader(); }
  raft::StateMachine& machine() { return database_->state_machine(); }

  [[nodiscard]] raft::Index applied() { return machine().recovered().last.index; }

  // Fixes the cluster time of the next entries. By default it advances 10 ms per entry.
  void SetTime(ClusterTime time) { time_ = time; }

  // The next entry with this content.
  raft::Entry NextEntry(raft::EntryKind kind, Payload payload) {
    raft::Entry entry;
    entry.id = {.term = raft::Term{1}, .index = Next(applied())};
    entry.kind = kind;
    entry.time = time_.value_or(ClusterTime{entry.id.index.value() * 10});
    entry.payload = std::move(payload);
    return entry;
  }

  // Applies one command and takes its result.
  std::unique_ptr<KvResult> Apply(Payload command) {
    std::unique_ptr<KvResult> result;
    std::vector<raft::ApplyItem> items(1);
    items[0].entry = NextEntry(raft::EntryKind::kCommand, std::move(command));
    items[0].done = [&result](absl::StatusOr<std::unique_ptr<raft::ApplyResult>> got) {
      result.reset(static_cast<KvResult*>(got->release()));
    };
    const absl::Status status = machine().Apply(items);
    EXPECT_TRUE(status.ok()) << status;
    return result;
  }

  template <typename Response, typename Request>
  DecodedResult<Response> Do(CommandKind kind, const Request& request) {
    return DoCommand<Response>(EncodeCommand(kind, request.SerializeAsString()));
  }
  template <typename Response, typename Request>
  DecodedResult<Response> DoInSession(const SessionSequence& place, CommandKind kind,
                                      const Request& request) {
    return DoCommand<Response>(EncodeInSession(place, kind, request.SerializeAsString()));
  }
  template <typename Response>
  DecodedResult<Response> DoCommand(Payload command) {
    const std::unique_ptr<KvResult> result = Apply(std::move(command));
    DecodedResult<Response> responded{.status = result->status, .revision = result->revision, .body = {}};
    EXPECT_TRUE(responded.body.ParseFromString(Flatten(result->body)));
    return responded;
  }

  DecodedResult<etcdserverpb::PutResponse> Put(const etcdserverpb::PutRequest& request) {
    return Do<etcdserverpb::PutResponse>(CommandKind::kPut, request);
  }
  DecodedResult<etcdserverpb::PutResponse> Put(std::string_view key, std::string_view value) {
    etcdserverpb::PutRequest request;
    request.set_key(std::string(key));
    request.set_value(std::string(value));
    return Put(request);
  }
  DecodedResult<etcdserverpb::DeleteRangeResponse> Delete(std::string_view key, std::string_view end = {},
                                                          bool prev_kv = false) {
    etcdserverpb::DeleteRangeRequest request;
    request.set_key(std::string(key));
    request.set_range_end(std::string(end));
    request.set_prev_kv(prev_kv);
    return Do<etcdserverpb::DeleteRangeResponse>(CommandKind::kDeleteRange, request);
  }
  DecodedResult<etcdserverpb::TxnResponse> Txn(const etcdserverpb::TxnRequest& request) {
    return Do<etcdserverpb::TxnResponse>(CommandKind::kTxn, request);
  }
  DecodedResult<etcdserverpb::CompactionResponse> Compact(std::int64_t revision) {
    etcdserverpb::CompactionRequest request;
    request.set_revision(revision);
    return Do<etcdserverpb::CompactionResponse>(CommandKind::kCompact, request);
  }

  DecodedResult<etcdserverpb::LeaseGrantResponse> Grant(std::int64_t id, std::int64_t ttl) {
    etcdserverpb::LeaseGrantRequest request;
    request.set_id(id);
    request.set_ttl(ttl);
    return Do<etcdserverpb::LeaseGrantResponse>(CommandKind::kLeaseGrant, request);
  }
  DecodedResult<etcdserverpb::LeaseRevokeResponse> Revoke(std::int64_t id) {
    etcdserverpb::LeaseRevokeRequest request;
    request.set_id(id);
    return Do<etcdserverpb::LeaseRevokeResponse>(CommandKind::kLeaseRevoke, request);
  }
  DecodedResult<v1::LeasesRenewed> Renew(const std::vector<std::int64_t>& ids) {
    v1::RenewLeases request;
    request.mutable_ids()->Assign(ids.begin(), ids.end());
    return Do<v1::LeasesRenewed>(CommandKind::kLeaseRenew, request);
  }
  DecodedResult<v1::ExpireLeases> Expire(const std::vector<std::int64_t>& ids) {  // Empty response.
    v1::ExpireLeases request;
    request.mutable_ids()->Assign(ids.begin(), ids.end());
    return Do<v1::ExpireLeases>(CommandKind::kLeaseExpire, request);
  }
  DecodedResult<v1::SessionOpened> OpenSession(std::int64_t id, std::int64_t ttl) {
    v1::OpenSession request;
    request.set_id(id);
    request.set_ttl(ttl);
    return Do<v1::SessionOpened>(CommandKind::kSessionOpen, request);
  }
  DecodedResult<v1::SessionOpened> RenewSession(std::int64_t id) {
    v1::RenewSession request;
    request.set_id(id);
    return Do<v1::SessionOpened>(CommandKind::kSessionRenew, request);
  }
  DecodedResult<v1::CloseSession> CloseSession(std::int64_t id) {  // Empty response.
    v1::CloseSession request;
    request.set_id(id);
    return Do<v1::CloseSession>(CommandKind::kSessionClose, request);
  }
  DecodedResult<v1::ExpireLeases> ExpireSessions(const std::vector<std::int64_t>& ids) {  // Empty response.
    v1::ExpireLeases request;
    request.mutable_sessions()->Assign(ids.begin(), ids.end());
    return Do<v1::ExpireLeases>(CommandKind::kLeaseExpire, request);
  }
  DecodedResult<etcdserverpb::PutResponse> PutWithLease(std::string_view key, std::int64_t lease) {
    etcdserverpb::PutRequest request;
    request.set_key(std::string(key));
    request.set_lease(lease);
    return Put(request);
  }

  DecodedResult<etcdserverpb::RangeResponse> Range(const etcdserverpb::RangeRequest& request,
                                                   const ReadLimits& limits = {.max_bytes = 1 << 30}) {
    return Read<etcdserverpb::RangeResponse>(reader().Range(request, limits));
  }
  DecodedResult<etcdserverpb::RangeResponse> Get(std::string_view key, std::int64_t revision = 0) {
    etcdserverpb::RangeRequest request;
    request.set_key(std::string(key));
    request.set_revision(revision);
    return Range(request);
  }
  template <typename Response>
  static DecodedResult<Response> Read(absl::StatusOr<EncodedResponse> got) {
    if (!got.ok()) return {.status = got.status(), .revision = {}, .body = {}};
    DecodedResult<Response> responded{.status = absl::OkStatus(), .revision = got->revision, .body = {}};
    EXPECT_TRUE(responded.body.ParseFromString(Flatten(got->body)));
    return responded;
  }

 private:
  std::unique_ptr<KvDatabase> database_;
  std::optional<ClusterTime> time_;
};

// All leases with their deadlines and keys, soonest first.
inline std::string LeasesOf(MemberUnderTest& member) {
  std::string out;
  const LeaseState leases = member.database().leases();
  for (const LeaseId id : member.reader().Leases()) {
    const std::optional<GrantedLease> lease = leases.leases->Find(id);
    const auto found = member.reader().FindLease(id, Reader::LeaseKeys::kAll, {});
    if (!lease || !found.ok() || !found->has_value()) return "inconsistent";
    out += fmt::format("{}{}: {} s until {}, {} left, [{}]", out.empty() ? "" : "; ", id, lease->ttl_seconds,
                       lease->deadline, (*found)->remaining_ttl, JoinText((*found)->keys, " "));
  }
  return out;
}

// A request for all keys.
inline etcdserverpb::RangeRequest All() {
  etcdserverpb::RangeRequest request;
  request.set_key(std::string(1, '\0'));
  request.set_range_end(std::string(1, '\0'));
  return request;
}

// The keys of a response, separated by spaces.
inline std::string Keys(const etcdserverpb::RangeResponse& response) {
  std::string out;
  for (const mvccpb::KeyValue& kv : response.kvs()) out += (out.empty() ? "" : " ") + kv.key();
  return out;
}

}  // namespace cairn::kv::test
