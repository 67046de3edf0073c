#include "kv/datadir/former_member.h"

#include <absl/status/status.h>
#include <absl/status/statusor.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <cstdint>
#include <filesystem>
#include <fstream>
#include <map>
#include <memory>
#include <string>
#include <string_view>

#include "kv/datadir/data_directory.h"
#include "kv/datadir/repair_files.h"
#include "raft/base/files.h"
#include "raft/base/rng.h"

namespace cairn::kv {
namespace {

class FormerMemberTest : public testing::Test, files::Observer {
 protected:
  FormerMemberTest() { files::SetObserver(this); }
  ~FormerMemberTest() override {
    files::SetObserver(nullptr);
    std::filesystem::remove_all(root_);
  }

  // A crash: this operation and all later ones fail.
  absl::Status Before(std::string_view /*operation*/, const std::string& /*path*/) override {
    if (operations_left_ == 0) return absl::UnavailableError("crashed");
    --operations_left_;
    return absl::OkStatus();
  }

  [[nodiscard]] absl::StatusOr<std::unique_ptr<DataDirectory>> OpenAs(std::uint64_t id) const {
    return DataDirectory::Open({.path = data_,
                                .log_path = log_,
                                .identity = {.cluster = raft::ClusterId{1},
                                             .member = raft::NodeId{id},
                                             .incarnation = raft::Incarnation{id}},
                                .store_may_be_lost = true});
  }

  void Start(std::uint64_t id, bool completes) const {
    const auto directory = OpenAs(id);
    ASSERT_TRUE(directory.ok()) << directory.status();
    ASSERT_TRUE((*directory)->is_new());
    std::filesystem::create_directory(data_ + "/store");
    for (const std::string& file : {data_ + "/store/CURRENT", data_ + "/peers",
                                    log_ + "/0000000000000001.log", log_ + "/0000000000000002.log"})
      std::ofstream(file) << id;
    ASSERT_TRUE(!completes || (*directory)->MarkComplete().ok());
  }

  void SetAsideWithCrashes(Rng& rng) {
    for (bool done = false; !done;) {
      operations_left_ = rng.Below(30);
      {
        const auto former = FormerMember::Open(data_, log_);
        ASSERT_TRUE(former.ok() || operations_left_ == 0) << former.status();
        ASSERT_TRUE(!former.ok() || former->has_past());
        done = former.ok() && former->SetAside().ok();
      }
      operations_left_ = kNever;
      if (!DataDirectory::HoldsMember(data_) || !OpenAs(1).ok()) continue;
      // The old ID may start again only with all that it has promised.
      for (const std::string& file : {data_ + "/store/CURRENT", data_ + "/peers",
                                      log_ + "/0000000000000001.log", log_ + "/0000000000000002.log"})
        ASSERT_TRUE(std::filesystem::exists(file)) << file;
    }
  }

  static constexpr std::uint64_t kNever = 1'000'000;
  std::uint64_t operations_left_ = kNever;
  const std::string root_ = testing::TempDir() + "former-member-" + std::to_string(getpid());
  const std::string data_ = root_ + "/data";
  std::string log_ = data_ + "/log";
};

TEST_F(FormerMemberTest, CrashesLoseNoFileAndLeaveNoPartialMember) {
  for (std::uint64_t seed = 1; seed <= 40 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    std::filesystem::remove_all(root_);
    const bool separate = seed % 2 == 0;
    log_ = separate ? root_ + "/wal" : data_ + "/log";
    Start(1, /*completes=*/true);
    std::ofstream(data_ + "/own.crt") << "own";
    SetAsideWithCrashes(rng);
    Start(2, /*completes=*/false);
    if (seed % 4 < 2) std::ofstream(data_ + "/store/saved.db") << "own";
    SetAsideWithCrashes(rng);
    Start(3, /*completes=*/true);
    Members without_it;
    without_it.config.voters = {raft::NodeId{1}};
    ASSERT_TRUE(RecordMembers(data_, without_it).ok());
    SetAsideWithCrashes(rng);
    EXPECT_EQ(files::ReadAll(data_ + "/former-member/learner/store/CURRENT").value_or(""), "3");
    Start(4, /*completes=*/true);
    EXPECT_TRUE(FormerMember::Open(data_, log_).value().can_start());
    EXPECT_EQ(files::ReadAll(data_ + "/former-member/store/CURRENT").value_or(""), "1");
    EXPECT_EQ(files::ReadAll(separate ? log_ + "/former-member/0000000000000002.log"
                                      : data_ + "/former-member/log/0000000000000002.log")
                  .value_or(""),
              "1");
    EXPECT_EQ(files::ReadAll(data_ + "/own.crt").value_or(""), "own");
  }
}

TEST_F(FormerMemberTest, NoCrashAndNoLaterJoinDeletesAFileThatCairnDidNotWrite) {
  for (std::uint64_t seed = 1; seed <= 40 && !HasFailure(); ++seed) {
    SCOPED_TRACE(seed);
    Rng rng(seed);
    std::filesystem::remove_all(root_);
    log_ = seed % 2 == 0 ? root_ + "/wal" : data_ + "/log";
    Start(1, /*completes=*/true);
    std::filesystem::create_directories(data_ + "/member/snap");
    for (const std::string& folder : {log_, data_ + "/store", data_ + "/member/snap"})
      std::ofstream(folder + "/saved.db") << "own";
    for (std::uint64_t id = 2; id <= 5; ++id) {
      SetAsideWithCrashes(rng);
      if (id == 2) std::ofstream(data_ + "/former-member/saved.db") << "own";
      Start(id, /*completes=*/true);
    }
    EXPECT_TRUE(std::filesystem::exists(log_ + "/saved.db"));
    std::map<std::string, int> counts;
    for (const auto& entry : std::filesystem::recursive_directory_iterator(root_))
      ++counts[entry.path().filename()];
    EXPECT_EQ(counts["saved.db"], 4);
    EXPECT_EQ(counts["CURRENT"], 2);
    EXPECT_EQ(counts["0000000000000001.log"], 2);
    EXPECT_EQ(counts["kept-1"] + counts["kept-2"], 1);
  }
}

TEST_F(FormerMemberTest, NothingMovesOnceAnotherDirectoryIsAtThePath) {
  Start(1, /*completes=*/true);
  std::filesystem::rename(data_, root_ + "/volume");
  const auto former = FormerMember::Open(data_, log_);
  EXPECT_TRUE(former->CheckUnchanged().ok());
  std::filesystem::rename(data_, root_ + "/hidden");
  std::filesystem::rename(root_ + "/volume", data_);
  EXPECT_TRUE(IsStorageReplaced(former->SetAside()));
  EXPECT_TRUE(OpenAs(1).ok());
}

TEST_F(FormerMemberTest, FilesOfAnUnknownOwnerAreRejected) {
  log_ = root_ + "/home";
  std::filesystem::create_directories(log_ + "/photos");
  std::ofstream(log_ + "/photos/one") << "picture";
  const absl::Status status = FormerMember::Open(data_, log_).status();
  EXPECT_TRUE(absl::IsFailedPrecondition(status)) << status;
  EXPECT_NE(status.message().find(log_), std::string::npos) << status;
  EXPECT_EQ(files::ReadHead(log_ + "/photos/one", 100).bytes, "picture");
  EXPECT_EQ(std::distance(std::filesystem::directory_iterator(log_), {}), 1);
}

}  // namespace
}  // namespace cairn::kv
