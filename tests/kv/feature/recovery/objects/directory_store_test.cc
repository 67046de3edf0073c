#include <absl/synchronization/notification.h>
#include <absl/time/clock.h>
#include <fmt/format.h>
#include <gmock/gmock.h>

#include <filesystem>
#include <functional>
#include <thread>

#include "kv/feature/recovery/objects/open_store.h"
#include "raft/base/files.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::recovery {
namespace {

using ::testing::ElementsAre;
using ::testing::HasSubstr;
using ::testing::IsEmpty;

class DirectoryObjects : public ::testing::Test, files::Observer {
 protected:
  DirectoryObjects() { files::SetObserver(this); }
  ~DirectoryObjects() override { files::SetObserver(nullptr); }

  absl::Status Before(std::string_view operation, const std::string& path) override {
    return hook_ ? hook_(operation, path) : absl::OkStatus();
  }

  std::vector<std::string> Names(const std::string& prefix = "") {
    const std::vector<ObjectInfo> all = store_->ListAll(prefix).value();
    std::vector<std::string> names;
    for (const ObjectInfo& each : all) names.push_back(each.name);
    return names;
  }

  std::unique_ptr<ObjectWriter> StartLarge(const std::string& name) {
    auto writer = store_->Write(name, 0).value();
    EXPECT_EQ(writer->Append(large_), absl::OkStatus());
    return writer;
  }

  const test::TempDirectory directory_;
  const std::string root_ = directory_.path() + "/root";
  const std::string large_ = std::string(2 << 20, 'x') + "end";
  std::function<absl::Status(std::string_view, const std::string&)> hook_;
  std::unique_ptr<ObjectStore> store_ = OpenObjectStore({.url = root_}).value();
};

TEST_F(DirectoryObjects, ListsInByteOrderAcrossFoldersAndPages) {
  for (const char* name : {"a/b", "a-b/c", "a0"}) ASSERT_TRUE(store_->Put(name, "").ok());
  EXPECT_THAT(Names(), ElementsAre("a-b/c", "a/b", "a0"));
  EXPECT_THAT(Names("a/"), ElementsAre("a/b"));
  for (int i = 0; i < 5001; ++i)
    std::filesystem::create_hard_link(root_ + "/a0", fmt::format("{}/a/{}", root_, i));
  EXPECT_EQ(Names().size(), 5004U);
}

TEST_F(DirectoryObjects, ShowsOnlyCommittedObjects) {
  auto writer = StartLarge("o");
  EXPECT_THAT(Names(), IsEmpty());
  writer.reset();
  EXPECT_TRUE(std::filesystem::is_empty(root_));
}

TEST_F(DirectoryObjects, SyncsNewFoldersThenTheFileThenItsName) {
  std::vector<std::string> steps;
  hook_ = [&](std::string_view operation, const std::string& path) {
    if (operation == "sync" || operation == "rename")
      steps.push_back(fmt::format("{} {}", operation, path.substr(directory_.path().size())));
    return absl::OkStatus();
  };
  ASSERT_TRUE(store_->Put("a/o", "v").ok());
  EXPECT_THAT(steps, ElementsAre("sync /root", "sync ", HasSubstr("sync /root/a/.cairn-partial"),
                                 "rename /root/a/o", "sync /root/a/"));
}

TEST_F(DirectoryObjects, KeepsTheOldObjectIfAStepFails) {
  ASSERT_TRUE(store_->Put("o", "old").ok());
  for (const std::string_view failing : {"append", "sync", "rename"}) {
    hook_ = [=](std::string_view operation, const std::string&) {
      return operation == failing ? absl::NotFoundError("gone") : absl::OkStatus();
    };
    EXPECT_EQ(store_->Put("o", "new"), absl::UnavailableError("gone"));
    EXPECT_EQ(store_->Get("o", 9).value(), "old");
  }
}

TEST_F(DirectoryObjects, DiscardsOnlyOldUnfinishedFilesAndNeverPublishesTheirTails) {
  const auto recent = StartLarge("a/recent");
  ASSERT_TRUE(store_->DiscardUnfinished("", absl::Now() - absl::Hours(1)).ok());
  EXPECT_TRUE(recent->Commit().ok());
  const auto old = StartLarge("a/old");
  ASSERT_TRUE(store_->DiscardUnfinished("", absl::InfiniteFuture()).ok());
  ASSERT_TRUE(old->Append("tail").ok());
  EXPECT_THAT(old->Commit().ToString(), HasSubstr("removed or truncated"));
  EXPECT_THAT(Names(), ElementsAre("a/recent"));
}

TEST_F(DirectoryObjects, LeavesFreeSpace) {
  store_ = OpenObjectStore({.url = root_, .keep_free_bytes = 1ULL << 60, .essential_folder = "e/"}).value();
  EXPECT_THAT(store_->Put("o", "v").ToString(), HasSubstr("not enough space"));
  EXPECT_TRUE(std::filesystem::is_empty(root_));
  EXPECT_TRUE(store_->Put("e/o", "v").ok());
}

TEST_F(DirectoryObjects, DoesNotMixVersions) {
  ASSERT_TRUE(store_->Put("o", large_).ok());
  const auto reader = store_->Read("o").value();
  ASSERT_TRUE(reader->Next().ok());
  ASSERT_TRUE(store_->Put("o", "new" + large_).ok());
  EXPECT_THAT(reader->Next().status().ToString(), HasSubstr("replaced"));
}

TEST_F(DirectoryObjects, TimesOutOnAHungMountAndDropsTheLateWrite) {
  absl::Notification released;
  hook_ = [&](std::string_view, const std::string&) {
    released.WaitForNotification();
    return absl::OkStatus();
  };
  store_ = OpenObjectStore({.url = root_, .timeout = absl::Milliseconds(100)}).value();
  EXPECT_THAT(store_->Put("o", "v").ToString(), HasSubstr("has not responded"));
  EXPECT_TRUE(absl::IsDeadlineExceeded(store_->ListAll("").status()));
  released.Notify();
  while (!store_->ListAll("").ok()) std::this_thread::yield();
  EXPECT_TRUE(std::filesystem::is_empty(root_));
}

TEST_F(DirectoryObjects, RejectsNamesThatLeaveTheRoot) {
  for (const char* name : {"../o", "a/../../o", "/o", "a/", ""}) {
    EXPECT_TRUE(absl::IsInvalidArgument(store_->Put(name, "")));
    EXPECT_TRUE(absl::IsInvalidArgument(store_->Read(name).status()));
    EXPECT_TRUE(absl::IsInvalidArgument(store_->Delete(name)));
  }
}

}  // namespace

}  // namespace cairn::kv::recovery
