#include "kv/feature/recovery/backup/backup_schedule.h"

#include <absl/synchronization/notification.h>
#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <atomic>
#include <filesystem>
#include <fstream>
#include <future>
#include <set>

#include "kv/feature/recovery/backup/backup_directory.h"
#include "raft/base/files.h"
#include "tests/eventually.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/feature/recovery/backup/backup_in_memory.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::test {
namespace {

class ScheduledBackups : public testing::Test, files::Observer {
 protected:
  using Names = std::set<std::string>;
  static constexpr char kOld[] = "a-000007-20010101T000000Z.db";

  ScheduledBackups() {
    target_ = {.path = directory_.path(), .prefix = "a-", .retention = 1};
    options_.make_image = [] {
      return std::make_unique<FakeImage>(FakeImage::Content{{"1.sst", std::string(1'100'000, 'x')}});
    };
    options_.on_result = [](const auto& /*path*/) {};
    Plant(kOld);
    files::SetObserver(this);
  }
  ~ScheduledBackups() override { files::SetObserver(nullptr); }

  absl::Status Before(std::string_view operation, const std::string& path) override {
    // A copy, because a hung call outlives the test.
    return before_ ? decltype(before_)(before_)(operation, path) : absl::OkStatus();
  }

  void Plant(const std::string& name) const { std::ofstream(directory_.path() + "/" + name) << "x"; }

  static void Damage(const std::string& path, int offset) { std::fstream(path).seekp(offset) << "damage"; }

  [[nodiscard]] Names Files() const {
    Names names;
    for (const auto& entry : std::filesystem::directory_iterator(directory_.path()))
      names.insert(entry.path().filename());
    return names;
  }

  [[nodiscard]] absl::Status Verify(const std::string& name) const {
    CAIRN_ASSIGN_OR_RETURN(auto input, recovery::OpenBackupFile(directory_.path() + "/" + name));
    CAIRN_ASSIGN_OR_RETURN(const auto reader,
                           recovery::BackupReader::Open(std::move(input), recovery::BackupDigest::kRequired));
    return reader->VerifyRemaining();
  }

  absl::Status RunOnce() {
    std::promise<absl::Status> result;
    std::future<absl::Status> future = result.get_future();
    recovery::BackupSchedule::Options options = options_;
    options.on_result = [&result](const auto& path) { result.set_value(path.status()); };
    recovery::BackupSchedule schedule(options, recovery::MakeDirectoryTarget(target_, timeout_));
    schedule.Begin();
    absl::Status status = future.get();
    EXPECT_EQ(schedule.stats().failures, status.ok() ? 0U : 1U);
    return status;
  }

  struct Hang {
    absl::Notification reached;
    absl::Notification over;
  };

  std::shared_ptr<Hang> HangInFirstWrite() {
    auto hang = std::make_shared<Hang>();
    before_ = [hang](std::string_view operation, const std::string& /*path*/) {
      if (operation != "append" || hang->reached.HasBeenNotified()) return absl::OkStatus();
      hang->reached.Notify();
      hang->over.WaitForNotification();
      return absl::InternalError("stale file handle");
    };
    return hang;
  }

  TempDirectory directory_;
  recovery::BackupSchedule::Options options_;
  recovery::BackupDirectory::Options target_;
  absl::Duration timeout_ = absl::Minutes(1);
  std::function<absl::Status(std::string_view, const std::string&)> before_;
};

TEST_F(ScheduledBackups, DeletesOnlyItsOwnOldestFiles) {
  Names kept = {kOld,
                "b-000001-20010101T000000Z.db",
                "b-partial",
                "a-000001-20010101T000000Z.db.gz",
                "a-1-20010101T000000Z.db",
                "a-000001-keep.db",
                "a-000001-infinite-past",
                "a"};
  for (const std::string& name : kept) Plant(name);
  std::filesystem::create_symlink(
      kOld, directory_.path() + "/" + *kept.insert("a-000002-20010101T000000Z.db").first);
  Plant("a-000006-20010101T000000Z.db");
  Plant("a-partial");
  target_.retention = 2;

  ASSERT_EQ(RunOnce(), absl::OkStatus());

  Names files = Files();
  for (const std::string& name : kept) EXPECT_EQ(files.erase(name), 1U) << name;
  EXPECT_THAT(files, testing::ElementsAre(testing::StartsWith("a-000008-")));
}

TEST_F(ScheduledBackups, KeepsTheNewBackupAfterTheClockWasSetBack) {
  Plant("a-000008-29990101T000000Z.db");
  ASSERT_EQ(RunOnce(), absl::OkStatus());
  EXPECT_THAT(Files(), testing::ElementsAre(testing::StartsWith("a-000009-")));
}

TEST_F(ScheduledBackups, ACrashAtAnyStepLeavesABackupAndNoBadOne) {
  std::string steps;
  before_ = [&](std::string_view operation, const std::string& /*path*/) {
    steps += fmt::format(" {}", operation);
    Names files = Files();
    files.erase("a-partial");
    EXPECT_EQ(files.erase(kOld), 1U) << steps;
    for (const std::string& name : files) EXPECT_EQ(Verify(name), absl::OkStatus()) << steps;
    return absl::OkStatus();
  };
  ASSERT_EQ(RunOnce(), absl::OkStatus());
  EXPECT_THAT(steps, testing::EndsWith("append sync rename sync remove remove"));
}

TEST_F(ScheduledBackups, AFailedStepChangesNothing) {
  for (const std::string_view failing : {"make", "append", "sync", "rename"}) {
    before_ = [failing](std::string_view operation, const std::string& /*path*/) {
      return operation == failing ? absl::InternalError("I/O error") : absl::OkStatus();
    };
    EXPECT_EQ(RunOnce(), absl::InternalError("I/O error")) << failing;
    EXPECT_EQ(Files(), Names{kOld}) << failing;
  }
}

TEST_F(ScheduledBackups, WhileTheDirectoryDoesNotSyncOneBackupIsKeptBesideTheDurableOnes) {
  before_ = [this](std::string_view operation, const std::string& path) {
    return operation == "sync" && path == directory_.path() ? absl::InternalError("I/O error")
                                                            : absl::OkStatus();
  };
  for (int i = 0; i < 3; ++i) {
    EXPECT_THAT(RunOnce().ToString(), testing::HasSubstr("I/O error"));
    EXPECT_EQ(Files(), (Names{kOld, "a-unsynced.db"}));
  }
  EXPECT_EQ(Verify("a-unsynced.db"), absl::OkStatus());

  before_ = nullptr;

  EXPECT_EQ(RunOnce(), absl::OkStatus());
  EXPECT_THAT(Files(), testing::ElementsAre(testing::StartsWith("a-000008-")));
}

TEST_F(ScheduledBackups, ASyncThatEndsAfterItsTimeoutStillPrunes) {
  const auto resume = std::make_shared<absl::Notification>();
  before_ = [resume, directory = directory_.path()](std::string_view operation, const std::string& path) {
    if (operation == "sync" && path == directory) resume->WaitForNotification();
    return absl::OkStatus();
  };
  timeout_ = absl::InfiniteDuration();
  {
    recovery::BackupSchedule schedule(options_, recovery::MakeDirectoryTarget(target_, timeout_));
    schedule.Begin();
    ASSERT_TRUE(Eventually([&] { return Files().size() == 2 && !Files().contains("a-partial"); }));
  }  // Times the call out.

  resume->Notify();

  EXPECT_TRUE(Eventually([&] { return !Files().contains(kOld); }));
}

TEST_F(ScheduledBackups, ACorruptCopyReplacesNothing) {
  before_ = [](std::string_view operation, const std::string& path) {
    if (operation == "sync") Damage(path, 1'090'000);
    return absl::OkStatus();
  };
  EXPECT_EQ(RunOnce().code(), absl::StatusCode::kDataLoss);
  EXPECT_EQ(Files(), Names{kOld});
}

TEST_F(ScheduledBackups, ACorruptStoreIsReportedAndReplacesNothing) {
  const TempDirectory data;
  std::atomic<bool> reported = false;
  DatabaseOptions database = SmallOptions();
  database.store.on_damage = [&reported](const absl::Status& /*damage*/) { reported = true; };
  MemberUnderTest member(data.path() + "/store", database);
  std::string value;
  for (int i = 0; i < 20'000; ++i) value += std::to_string(i * 7919);
  member.Put("k", value);
  ASSERT_TRUE(member.database().MakeImage().ok());  // Flushes.
  const auto size = [](const std::string& path) { return std::filesystem::file_size(path); };
  Damage(std::ranges::max(member.database().Tables(), {}, size), 1000);
  options_.make_image = [&member] { return member.database().MakeImage(); };

  EXPECT_EQ(RunOnce().code(), absl::StatusCode::kDataLoss);
  EXPECT_TRUE(reported);
  EXPECT_EQ(Files(), Names{kOld});
}

TEST_F(ScheduledBackups, WritesNothingIntoSpaceThatMustStayFree) {
  target_.keep_free_bytes = std::filesystem::space(directory_.path()).capacity;
  before_ = [](std::string_view operation, const std::string& /*path*/) {
    EXPECT_NE(operation, "append");
    return absl::OkStatus();
  };
  EXPECT_EQ(RunOnce().code(), absl::StatusCode::kResourceExhausted);
  EXPECT_EQ(Files(), Names{kOld});
}

TEST_F(ScheduledBackups, AHungDestinationCountsAsFailuresUntilItResponds) {
  const auto hang = HangInFirstWrite();
  options_.interval = absl::Milliseconds(1);
  timeout_ = absl::Milliseconds(500);
  recovery::BackupSchedule schedule(options_, recovery::MakeDirectoryTarget(target_, timeout_));
  schedule.Begin();
  hang->reached.WaitForNotification();
  EXPECT_TRUE(Eventually([&] { return schedule.stats().failures >= 2; }));
  const absl::Time old = schedule.stats().last_success;

  hang->over.Notify();

  EXPECT_TRUE(Eventually([&] { return schedule.stats().last_success > old; }));
}

TEST_F(ScheduledBackups, AHungDestinationDoesNotBlockShutdown) {
  const auto hang = HangInFirstWrite();
  timeout_ = absl::InfiniteDuration();
  {
    recovery::BackupSchedule schedule(options_, recovery::MakeDirectoryTarget(target_, timeout_));
    schedule.Begin();
    hang->reached.WaitForNotification();
  }
  EXPECT_EQ(Files(), (Names{kOld, "a-partial"}));
  hang->over.Notify();
}

}  // namespace
}  // namespace cairn::kv::test
