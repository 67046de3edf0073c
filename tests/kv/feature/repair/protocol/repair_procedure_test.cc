#include "kv/feature/repair/protocol/repair_procedure.h"

#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>

#include "etcd/rpc.pb.h"
#include "kv/apply/database.h"
#include "kv/model/command.h"
#include "kv/store/directory/disk_store_directory.h"
#include "raft/base/checksum.h"
#include "raft/base/files.h"
#include "raft/base/rng.h"
#include "raft/base/status.h"
#include "tests/kv/store/file_observer.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::repair {
namespace {

namespace fs = std::filesystem;

class SnapshotFetchTest : public testing::Test {
 protected:
  static constexpr raft::Index kLast{100};

  void SetUp() override {
    options_.store.key_index_tail_bytes = 1;  // So that opening the store does not read the values.
    options_.store.background_jobs = 0;
    Members members{.members = {{.id = raft::NodeId{1}}}};
    members.config.voters.emplace_back(1);
    ASSERT_TRUE(KvDatabase::Open(target_.path(), options_, members).ok());
    source_ = KvDatabase::Open(source_directory_.path(), options_, members).value();
    Rng rng(1);
    for (raft::Index index{1}; index <= kLast; index = Next(index)) {
      etcdserverpb::PutRequest put;
      put.set_key(std::to_string(index.value()));
      while (put.value().size() < 4000) put.mutable_value()->push_back(static_cast<char>(rng.Next()));
      raft::ApplyItem item;
      item.entry.id = {.term = raft::Term{1}, .index = index};
      item.entry.kind = raft::EntryKind::kCommand;
      item.entry.payload = EncodeCommand(CommandKind::kPut, put.SerializeAsString());
      ASSERT_TRUE(source_->state_machine().Apply({&item, 1}).ok());
    }
    snapshot_ = source_->state_machine().OpenSnapshot().value();
  }

  absl::Status Fetch(const std::string& directory, bool damaged_at_source = false) {
    DiskStoreDirectory store_directory(directory, options_.store);
    CAIRN_RETURN_IF_ERROR(store_directory.OpenForRepair());
    raft::EntryId reached;
    SnapshotFetch fetch({.url = "peer", .fence = {.index = kLast}}, store_directory, options_.store, reached);
    for (std::vector<Response> responses;;) {
      CAIRN_ASSIGN_OR_RETURN(const RepairCall call, fetch.Step(responses));
      if (call.urls.empty()) return absl::OkStatus();
      std::string data = snapshot_->manifest();
      if (call.request.has_chunk())
        CAIRN_RETURN_IF_ERROR(snapshot_->Read(call.request.chunk().file(), 0, 1 << 20, data));
      if (damaged_at_source && data.size() > 200'000) data[100'000] ^= 1;
      v1::RepairResponse response;
      response.set_data_checksum(Checksum(data));
      response.set_data(data);
      responses = {response};
    }
  }

  raft::Index AppliedIn(const std::string& directory) {
    return KvDatabase::Open(directory, options_, {}).value()->digest().index;
  }

  // Crashes at one operation in `stride`.
  void CrashAndResume(int stride) {
    bool finished = false;
    for (int operation = 0; !finished; operation += stride) {
      SCOPED_TRACE(operation);
      const test::TempDirectory copy;
      fs::copy(target_.path(), copy.path(), fs::copy_options::recursive);
      {
        const test::FileObserver crash([left = operation](auto, const auto&) mutable {
          return left-- > 0 ? absl::OkStatus() : absl::AbortedError("crash");
        });
        finished = Fetch(copy.path()).ok();
      }
      ASSERT_TRUE(finished || Fetch(copy.path()).ok());
      EXPECT_EQ(std::ranges::count_if(fs::directory_iterator(copy.path()),
                                      [](const auto& entry) { return entry.is_directory(); }),
                2);
      EXPECT_EQ(AppliedIn(copy.path()), kLast);
    }
  }

  DatabaseOptions options_;
  const test::TempDirectory source_directory_;
  const test::TempDirectory target_;
  std::unique_ptr<KvDatabase> source_;
  std::unique_ptr<raft::SnapshotSource> snapshot_;
};

TEST_F(SnapshotFetchTest, RejectsATableThatIsDamagedAtTheSource) {
  EXPECT_EQ(Fetch(target_.path(), /*damaged_at_source=*/true).code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(AppliedIn(target_.path()), raft::Index{0});
}

TEST_F(SnapshotFetchTest, KeepsTheStoreOfAZeroedPointer) {
  const std::string identity = files::ReadAll(target_.path() + "/store-000001/IDENTITY").value();
  std::ofstream(target_.path() + "/CURRENT") << std::string(13, '\0');
  EXPECT_EQ(KvDatabase::Open(target_.path(), options_, {}).status().code(), absl::StatusCode::kDataLoss);
  ASSERT_TRUE(Fetch(target_.path()).ok());
  EXPECT_EQ(files::ReadAll(target_.path() + "/damaged/IDENTITY").value(), identity);
}

TEST_F(SnapshotFetchTest, ResumesAfterACrashAtAnyOperationAndLeavesTwoStores) { CrashAndResume(7); }

TEST_F(SnapshotFetchTest, ResumesAfterACrashAtAnyOperationAndLeavesTwoStoresWithMoreSeeds) {
  CrashAndResume(1);
}

}  // namespace
}  // namespace cairn::kv::repair
