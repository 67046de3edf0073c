#pragma once

#include <gtest/gtest.h>

#include "kv/feature/recovery/archive/base_backup.h"
#include "kv/feature/recovery/archive/cleanup.h"
#include "kv/feature/recovery/archive/find_target.h"
#include "kv/feature/recovery/archive/restore.h"
#include "kv/feature/recovery/archive/segment_reader.h"
#include "kv/feature/recovery/archive/uploader.h"
#include "kv/feature/recovery/archive/verify.h"
#include "raft/base/join_text.h"
#include "tests/kv/feature/recovery/archive/archived_member.h"
#include "tests/kv/feature/recovery/objects/memory_objects.h"

namespace cairn::kv::recovery::archive {

inline std::string KeysAndLeases(test::MemberUnderTest& store) {
  std::string text = store.Range(test::All()).body.ShortDebugString();
  std::vector<LeaseId> ids = store.reader().Leases();
  std::ranges::sort(ids);
  for (const LeaseId id : ids) {
    const auto lease =
        store.reader().FindLease(id, Reader::LeaseKeys::kAll, {})->value_or(Reader::LeaseStatus());
    text += fmt::format("; lease {} of {} s [{}]", id, lease.granted_ttl, JoinText(lease.keys, " "));
  }
  return text;
}

#define EXPECT_HAS(text, part) \
  EXPECT_PRED_FORMAT2(::testing::IsSubstring, std::string(part), std::string(text))

// Uploads step by step, with a manual clock, and restores the result.
class Archive : public ::testing::Test {
 protected:
  ChangeSource::Options Clock() {
    return {.now = [this] { return WallTime{now_ + clock_error_}; },
            .monotonic_ms = [this] { return now_; },
            .clock_is_disputed = [this] { return disputed_; }};
  }

  Uploader Lead(ArchivedMember& member, int retention = 100, Pace pace = {}) {
    return {objects_,
            member.source,
            {.cluster = 1,
             .member = 1,
             .retention = std::chrono::seconds(retention),
             .segment_bytes = 200,
             .members = [&member] { return member.members; },
             .confirm = absl::OkStatus,
             .on_gap = [this](const absl::Status& /*cause*/) { ++gaps_; },
             .pace = pace,
             .recent = pace.is_bucket ? &recent_ : nullptr}};
  }

  void Step(Uploader& run, int times = 1) {
    for (int i = 0; i < times; ++i) {
      now_ += 3000;
      ASSERT_EQ(run.Step(), absl::OkStatus());
      ++now_;
    }
  }

  pb::Base Write(ArchivedMember& member, const Uploader& run) {
    return *WriteBase(objects_, *run.stored(), *BackupSource::Open(*member.store.database().MakeImage(), {}),
                      WallTime{now_}, IgnoreProgress);
  }

  void TakeBase(ArchivedMember& member, Uploader& run) {
    Step(run);
    run.AddBase(Write(member, run));
    Step(run);
  }

  // Expires, deletes and merges.
  absl::Status Clean(Uploader& run, int retention = 100) {
    CAIRN_ASSIGN_OR_RETURN(Inventory inventory, TakeInventory(objects_, run.stored()->history()));
    CAIRN_ASSIGN_OR_RETURN(const auto first, FindNewFirstBase(objects_, *run.stored(),
                                                              std::chrono::seconds(retention), inventory));
    if (first) {
      run.SetFirstBase(*first);
      run.Step().IgnoreError();
    }
    return CleanUp(objects_, *run.stored(), inventory, &recent_, run.is_write_once());
  }

  // A put through a member whose clock is off by `error`.
  void StampedPut(std::int64_t error = 0) {
    a_.store.Apply(EncodeCommand(CommandKind::kPut, "\n\x01k", WallTime{now_ + error}));
  }

  absl::StatusOr<std::int64_t> RevisionAt(std::int64_t time) {
    const Catalog catalog = *ReadCatalog(objects_);
    CAIRN_ASSIGN_OR_RETURN(const Target target,
                           FindTarget(objects_, catalog, "", WallTime{time}, WallTime{now_}, IgnoreProgress));
    return target.revision.value();
  }

  void DeleteFolder(const std::string& folder) {
    const std::vector<ObjectInfo> listed = *objects_.ListAll(folder);
    for (const ObjectInfo& object : listed) ASSERT_TRUE(objects_.Delete(object.name).ok());
  }

  // Returns the state after the put.
  std::string PutAndUpload(const std::string& value) {
    a_.store.Put("k", value);
    Step(run_);
    return KeysAndLeases(a_.store);
  }

  // The restored state, or the error.
  std::string Restored(std::optional<Moment> moment = {}, const Uploader* run = nullptr) {
    const Catalog catalog = *ReadCatalog(objects_);
    const auto target = FindTarget(objects_, catalog, run != nullptr ? catalog.IdOf(*run->stored()) : "",
                                   moment, WallTime{now_}, IgnoreProgress);
    if (!target.ok()) return target.status().ToString();
    const test::TempDirectory directory;
    const auto contents =
        RestoreTarget(objects_, catalog, *target, directory.path(), {.members = test::OneMember()});
    if (!contents.ok()) return contents.status().ToString();
    restored_bytes_ = 0;
    for (const auto& file : std::filesystem::recursive_directory_iterator(directory.path())) {
      if (file.path().extension() == ".sst") restored_bytes_ += file.file_size();
    }
    test::MemberUnderTest store(directory.path());
    identity_ = fmt::format("{} {} {}", contents->checksum, store.applied(), store.database().digest().value);
    return KeysAndLeases(store);
  }

  std::size_t Histories() { return ReadCatalog(objects_)->histories.size(); }
  std::vector<ObjectInfo> Changes() { return *objects_.ListAll(ChangesFolder(run_.stored()->history())); }
  std::vector<ObjectInfo> Bases() { return *objects_.ListAll(BaseFolder(run_.stored()->history())); }
  Coverage Verified() { return *VerifyHistory(objects_, *run_.stored(), IgnoreProgress); }
  void Damage(const std::string& name) {
    std::string bytes = objects_.Contents().at(name);
    bytes[bytes.size() / 2] ^= 1;
    ASSERT_TRUE(objects_.Put(name, bytes).ok());
  }

  std::int64_t now_ = 1'772'373'900'000;
  std::int64_t clock_error_ = 0;  // The leader's.
  bool disputed_ = false;
  RecentSegments recent_;
  int gaps_ = 0;
  std::uint64_t restored_bytes_ = 0;
  std::string identity_;  // Of the last restore: what members must agree on.
  std::unique_ptr<MemoryObjects> owned_ = std::make_unique<MemoryObjects>();
  MemoryObjects& objects_ = *owned_;
  ArchivedMember a_{Clock()};
  Uploader run_ = Lead(a_);
};

}  // namespace cairn::kv::recovery::archive
