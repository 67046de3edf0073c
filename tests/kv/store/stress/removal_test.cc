// Stops the removal of history after each step, and compares all that can be read with a store that keeps its
// history. In between come writes, compactions, crashes, open views, snapshots and the change to format 6.

#include <gtest/gtest.h>

#include <deque>
#include <filesystem>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <vector>

#include "kv/model/command.h"
#include "kv/model/key_value.h"
#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/rocksdb/rocks_kv.h"
#include "kv/store/schema/version_rows.h"
#include "kv/store/store_reader.h"
#include "kv/store/tiny_sizes.h"
#include "kv/store/view.h"
#include "raft/base/rng.h"
#include "tests/eventually.h"
#include "tests/kv/store/memory/memory_store_directory.h"
#include "tests/kv/store/stress/member.h"
#include "tests/kv/store/stress/model.h"
#include "tests/kv/store/stress/seeds.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::stress {
namespace {

struct RemovalShape {
  bool on_disk = false;
  std::uint64_t keys = 8;
  std::uint64_t writes = 120;  // In a round, at most.
  std::uint64_t value_bytes = 40;
  std::size_t table_kib = 1;
  std::uint64_t step = 4;
};

class RemovalRun {
 public:
  RemovalRun(std::uint64_t seed, RemovalShape shape)
      : rng_(seed), shape_(shape), is_upgraded_(seed % 4 == 0) {
    if (shape.on_disk) {
      member_.store_directory = std::make_unique<DiskStoreDirectory>(directory_.path(), options_);
    } else {
      member_.store_directory = std::make_unique<MemoryStoreDirectory>();
    }
    Restart();
  }

  void Run() {
    if (!is_upgraded_) Append(RaiseToPackedRows());
    for (std::uint64_t round = 0; round < kRounds; ++round) {
      for (std::uint64_t n = rng_.Between(shape_.writes / 4, shape_.writes); n > 0; --n) Write();
      if (rng_.Chance(1, 4)) DeleteMostKeys();
      if (rng_.Chance(1, 2)) {
        EXPECT_TRUE(member_.kv().FlushAll().ok());
      }
      Compact();
      if (is_upgraded_ && round == 0) {
        worker_->RunAll();
        ASSERT_EQ(compactor().status().removed, kNeverCompacted) << "the compactor must wait for format 6";
        Append(RaiseToPackedRows());
        member_.store->ReclaimSpace({});
      }
      for (std::uint64_t step = 0; worker_->RunOne(); ++step) {
        ASSERT_NO_FATAL_FAILURE(CheckReads());
        if (step < 60) MaybeDisturb();
      }
      if (rng_.Chance(1, 3)) Restart();
      views_.clear();
      if (shape_.on_disk) CheckSpace();
      if (rng_.Chance(1, 2) || round + 1 == kRounds) {
        ASSERT_NO_FATAL_FAILURE(CheckWhatIsLeft());
      }
    }
  }

 private:
  static constexpr std::uint64_t kRounds = 4;
  using Sizes = std::map<RevisionId, std::size_t>;

  static std::string Key(std::uint64_t number) {
    return fmt::format("k{:03}", number / 8) + std::string(number % 8, '\0');
  }
  [[nodiscard]] Compactor& compactor() const { return member_.store->generation()->compactor(); }

  void MaybeDisturb() {
    std::atomic<bool> cancelled = false;
    if (rng_.Chance(1, 4)) Write();
    if (rng_.Chance(1, 60)) Compact();
    if (rng_.Chance(1, 10)) WriteIndex();
    if (rng_.Chance(1, 30) && !views_.empty()) views_.pop_front();
    if (rng_.Chance(1, 10))
      member_.store->ReclaimSpace(rng_.Chance(1, 4) ? Room{.bytes = 0, .disk_is_low = rng_.Chance(1, 2)}
                                                    : Room{});
    if (rng_.Chance(1, 20)) {
      EXPECT_TRUE(member_.kv().FlushAll().ok());
    }
    if (rng_.Chance(1, 100)) {
      EXPECT_TRUE(member_.kv().CompactAll(cancelled).ok());
    }
    if (rng_.Chance(1, 60) && shape_.on_disk) CheckSnapshot();
    if (rng_.Chance(1, 40)) Restart();
  }

  void Restart() {
    views_.clear();
    member_.machine.reset();
    member_.store.reset();
    options_.key_index_frozen_max = 1000;
    options_.compaction_step = rng_.Between(1 + shape_.step / 8, shape_.step);
    auto worker = std::make_unique<ManualWorker>();
    worker_ = worker.get();
    member_.store = Store::Open(*member_.store_directory, std::move(worker), options_,
                                whole_.store->generation()->genesis())
                        .value();
    StartMachine();
    CheckReads();  // Before the log has restored a compact revision that the crash may have lost.
    if (member_.applied() < log_.size()) {
      EXPECT_TRUE(member_.Apply(std::span(log_).subspan(member_.applied())).ok());
    }
  }

  void StartMachine() {
    member_.machine = std::make_unique<KvStateMachine>(
        *member_.store,
        KvStateMachine::Options{
            .batch_bytes = options_.memtable_bytes, .max_response_bytes = 1 << 20, .pin_bytes = 1 << 10});
  }

  void WriteIndex() {
    member_.store->FreezeIndex(Freeze::kAlways);
    StartMachine();  // The old one would not see the new key table.
  }

  void Append(Payload command, bool changes_keys = false) {
    raft::Entry entry;
    entry.id = {.term = raft::Term{1}, .index = raft::Index{log_.size() + 1}};
    entry.kind = raft::EntryKind::kEmpty;
    const raft::Entry empty = entry;
    entry.kind = raft::EntryKind::kCommand;
    entry.payload = std::move(command);
    EXPECT_TRUE(whole_.Apply({changes_keys ? &entry : &empty, 1}).ok());
    EXPECT_TRUE(member_.Apply({&entry, 1}).ok());
    log_.push_back(std::move(entry));
  }

  // Some keys change rarely, and so outlive several compactions. Nested transactions may change a key twice.
  void Write() {
    etcdserverpb::TxnRequest txn;
    const auto add = [&] { return txn.add_success()->mutable_request_txn()->add_success(); };
    const auto key = [&] { return Key(rng_.Below(rng_.Chance(1, 10) ? shape_.keys : shape_.keys * 3 / 8)); };
    if (rng_.Chance(5, 6)) {
      etcdserverpb::PutRequest& put = *add()->mutable_request_put();
      put.set_key(key());
      put.mutable_value()->resize(rng_.Below(shape_.value_bytes * (rng_.Chance(1, 30) ? 20 : 1)));
      for (char& byte : *put.mutable_value()) byte = static_cast<char>(rng_.Next());
    }
    if (rng_.Chance(1, 3)) add()->mutable_request_delete_range()->set_key(key());
    Append(EncodeCommand(CommandKind::kTxn, txn.SerializeAsString()), /*changes_keys=*/true);
  }

  void DeleteMostKeys() {
    etcdserverpb::DeleteRangeRequest request;
    request.set_key(Key(shape_.keys / 8));
    request.set_range_end("l");
    Append(EncodeCommand(CommandKind::kDeleteRange, request.SerializeAsString()), /*changes_keys=*/true);
    for (int i = 0; i < 5; ++i) Write();
  }

  // The view stands for a long read, and for the archive's snapshot.
  void Compact() {
    if (rng_.Chance(1, 3)) views_.push_back(View::Take(member_.store->generation()).value());
    etcdserverpb::CompactionRequest request;
    request.set_revision(member_.store->generation()->current().value() -
                         static_cast<std::int64_t>(rng_.Below(rng_.Chance(1, 4) ? shape_.writes / 4 : 8)));
    Append(EncodeCommand(CommandKind::kCompact, request.SerializeAsString()));
  }

  // From the engine, because the record cache would hide a missing record.
  static std::string Read(const View& view, const std::string& key, Revision at) {
    const std::optional<VersionInfo> version = view.Lookup(key, schema::EndOf(at)).value();
    if (!version) return "absent";
    const auto row =
        view.kv().Get(Family::kRevisions, schema::RevisionKey(version->id), view.snapshot()).value();
    return row == nullptr
               ? "lost"
               : fmt::format("{} {} {} {}", version->create, version->version, version->size, row->bytes());
  }

  static std::vector<Event> Changes(const View& view, Revision first, Revision last, const KeyRange* range) {
    std::vector<Event> events;
    const HistoryChunk chunk =
        ReadHistoryOf(view, {.main = first}, range, {.revisions = 100, .bytes = SIZE_MAX, .last = last})
            .value();
    for (const auto& revision : chunk.revisions)
      events.insert(events.end(), revision->events.begin(), revision->events.end());
    return events;
  }

  void CheckView(const View& view) {
    const View whole = View::Take(whole_.store->generation()).value();
    const Revision first = std::max(view.compacted(), kFirstRevision);
    for (std::uint64_t key = rng_.Below(shape_.keys / 8); key < shape_.keys; key += shape_.keys / 8) {
      for (const Revision at :
           {first, Revision{(first.value() + view.current().value()) / 2}, view.current()})
        ASSERT_EQ(Read(view, Key(key), at), Read(whole, Key(key), at)) << key << " at " << at.value();
    }
    const KeyRange one = KeyRange::FromRequest(Key(rng_.Below(3)), {});
    const KeyRange* const range = rng_.Chance(1, 2) ? &one : nullptr;
    ASSERT_TRUE(std::ranges::equal(Changes(view, first, view.current(), range),
                                   Changes(whole, first, view.current(), range), {}, &Event::id, &Event::id));
  }

  void CheckReads() {
    const View view = View::Take(member_.store->generation()).value();
    CheckView(view);
    for (const View& early : views_) CheckView(early);
    if (view.compacted() <= kFirstRevision) return;
    // A watcher's previous value at the compact revision may be gone, but is never another one.
    for (const Event& event : Changes(view, view.compacted(), view.compacted(), nullptr)) {
      if (!event.previous) continue;
      const auto before = member_.store->reader().RecordBefore(event.id.main, *event.previous).value();
      const auto right = whole_.store->reader().RecordBefore(event.id.main, *event.previous).value();
      ASSERT_TRUE(!before || before->bytes() == right.value_or(Payload()).bytes());
    }
  }

  void CheckSnapshot() {
    const test::TempDirectory copy;
    ASSERT_TRUE(member_.kv().Checkpoint(copy.path() + "/store").ok());
    OpenedStore opened{.kv = OpenRocksKv(copy.path() + "/store", options_).value(), .name = "", .remove = {}};
    CheckView(View::Take(Generation::Open(std::move(opened), options_, nullptr).value()).value());
  }

  // The changes from the compact revision on, and the versions that were live at it.
  Sizes Readable() {
    const Revision compacted = member_.store->generation()->compacted();
    std::map<std::string, std::pair<RevisionId, std::size_t>> live;
    Sizes readable;
    const auto cursor = whole_.kv().NewCursor(Family::kRevisions, {});
    for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
      const RevisionId id = schema::DecodeRevisionKey(cursor->key()).value();
      const schema::Change change = schema::DecodeChange(cursor->value()).value();
      const std::string key(DecodeKeyValue(change.record)->key);
      if (id.main <= compacted) live.erase(key);
      if (id.main < compacted && !change.deletion) live[key] = {id, cursor->value().size()};
      if (id.main >= compacted) readable[id] = cursor->value().size();
    }
    for (const auto& [key, record] : live) readable.insert(record);
    return readable;
  }

  // As a member's timer does.
  void Resume() {
    member_.store->ReclaimSpace({});
    worker_->RunAll();
    EXPECT_EQ(member_.store->background_status(), absl::OkStatus());
  }

  // Once readers have ended, the disk holds at most 1.5 times the readable data, and a constant.
  void CheckSpace() {
    std::uint64_t readable = 0;
    for (const auto& [id, bytes] : Readable()) readable += bytes;
    std::uint64_t on_disk = 0;
    EXPECT_TRUE(Eventually([&] {
      Resume();
      on_disk = 0;
      for (const auto& file : std::filesystem::recursive_directory_iterator(directory_.path())) {
        std::error_code removed;
        const std::uint64_t bytes = file.path().extension() == ".sst" ? file.file_size(removed) : 0;
        on_disk += removed ? 0 : bytes;
      }
      return on_disk <= readable * 3 / 2 + (128 << 10);
    })) << on_disk
        << " bytes for " << readable;
  }

  void CheckWhatIsLeft() {
    WriteIndex();
    Resume();
    const Revision compacted = member_.store->generation()->compacted();
    const Sizes readable = Readable();
    Sizes records;
    EXPECT_TRUE(Eventually([&] {
      compactor().RequestAll();
      Resume();
      records.clear();
      const auto cursor = member_.kv().NewCursor(Family::kRevisions, {});
      for (cursor->Seek(""); cursor->Valid(); cursor->Next())
        records[schema::DecodeRevisionKey(cursor->key()).value()] = cursor->value().size();
      return records.size() <= readable.size();
    }));
    ASSERT_EQ(records, readable);
    for (const Family family : {Family::kIndex, Family::kVersions}) {
      const auto cursor = member_.kv().NewCursor(family, {});
      for (cursor->Seek(""); cursor->Valid(); cursor->Next()) {
        const schema::VersionRow row = schema::DecodeVersionRow(cursor->value()).value();
        ASSERT_TRUE(shape_.on_disk || !schema::IsExpiredRow(cursor->value(), compacted));
        for (const VersionInfo& version : row.versions)
          ASSERT_TRUE(records.erase(version.id) == 1 || row.until);
      }
    }
    ASSERT_EQ(records, Sizes()) << "these have no row";
  }

  Rng rng_;
  const RemovalShape shape_;
  const bool is_upgraded_;  // The first round writes the rows of an earlier release.
  const test::TempDirectory directory_;
  StoreOptions options_ = WithTinySizes({.key_index_bytes = 1 << 20}, shape_.table_kib);
  Member whole_ = Member::InMemory();
  Member member_;
  ManualWorker* worker_ = nullptr;
  std::deque<View> views_;  // Each was taken before a compaction.
  std::vector<raft::Entry> log_;
};

class HistoryRemoval : public testing::TestWithParam<std::uint64_t> {};

TEST_P(HistoryRemoval, InMemory) {
  for (std::uint64_t seed = 20 * GetParam(); seed < 20 * (GetParam() + 1) && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    RemovalRun(seed, {}).Run();
  }
}

TEST_P(HistoryRemoval, OnRocksDb) { RemovalRun(GetParam(), {.on_disk = true}).Run(); }

TEST_P(HistoryRemoval, ReturnsTheSpace) {
  RemovalRun(
      GetParam(),
      {.on_disk = true, .keys = 800, .writes = 1200, .value_bytes = 3000, .table_kib = 32, .step = 100})
      .Run();
}

INSTANTIATE_TEST_SUITE_P(Seed, HistoryRemoval, ::testing::Range<std::uint64_t>(0, 1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, HistoryRemoval, SeedRange(1, 9), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace cairn::kv::stress
