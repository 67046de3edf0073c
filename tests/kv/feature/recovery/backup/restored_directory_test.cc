#include "kv/feature/recovery/backup/restored_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <filesystem>
#include <fstream>
#include <memory>
#include <string>

#include "kv/apply/database.h"
#include "kv/datadir/data_directory.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "raft/log/posix_disk.h"
#include "raft/log/segmented_log.h"
#include "raft/replica/restart.h"
#include "tests/kv/feature/recovery/backup/backup_in_memory.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::recovery {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class RestoredDirectory : public testing::Test {
 protected:
  RestoredDirectory() {
    const auto database = kv::KvDatabase::Open(directory_.path() + "/old", kv::DatabaseOptions(),
                                               MakeBootstrap(SettingsOf("a")).members);
    backup_ = kv::test::Make(*(*database)->MakeImage());
  }

  // Of one of two members.
  [[nodiscard]] Settings SettingsOf(const std::string& name) const {
    Settings settings;
    settings.name = name;
    settings.data_directory = directory_.path() + "/" + name;
    settings.log_directory = directory_.path() + "/" + name + "-log";
    settings.initial_cluster = {{.name = "a", .urls = {"http://a:1"}}, {.name = "b", .urls = {"http://b:1"}}};
    settings.advertise_peer_urls = {"http://" + name + ":1"};
    settings.cluster_token = "token";
    return settings;
  }

  absl::StatusOr<RestoredMember> Restore(const Settings& settings, std::int64_t bump = 1000) {
    return RestoreDirectory(settings, **kv::test::Read(backup_), bump);
  }

  // As cairnd does.
  static absl::StatusOr<std::unique_ptr<DataDirectory>> Open(const Settings& settings) {
    const Bootstrap bootstrap = MakeBootstrap(settings);
    return DataDirectory::Open(
        {.path = settings.data_directory,
         .log_path = settings.log_directory,
         .identity = {
             .cluster = bootstrap.cluster, .member = bootstrap.self, .incarnation = raft::Incarnation{1}}});
  }

  const kv::test::TempDirectory directory_;
  std::string backup_;
};

TEST_F(RestoredDirectory, OpensAsAnExistingMember) {
  const Settings settings = SettingsOf("a");
  const auto restored = Restore(settings);
  ASSERT_TRUE(restored.ok()) << restored.status();
  const auto directory = Open(settings);
  ASSERT_TRUE(directory.ok()) << directory.status();
  EXPECT_FALSE((*directory)->is_new()) << "or a lost log would be replaced by an empty one";
  EXPECT_EQ((*directory)->identity(), restored->identity);

  const auto disk = *raft::PosixDisk::Open((*directory)->log_path());
  auto opened = raft::SegmentedLog::Open(*disk, {.must_exist = true});
  ASSERT_TRUE(opened.ok()) << opened.status();
  EXPECT_EQ(opened->contents.base, restored->store.meta.last);
  const auto state = raft::Reconcile(std::move(opened->contents), restored->store.meta, *opened->log);
  ASSERT_TRUE(state.ok()) << state.status();
  EXPECT_EQ(state->applied, restored->store.meta.last.index);
  EXPECT_EQ(state->base.config.voters.size(), 2U);
}

TEST_F(RestoredDirectory, EqualInputsGiveTheSameClusterId) {
  const raft::ClusterId by_flags = MakeBootstrap(SettingsOf("a")).cluster;
  const auto a = Restore(SettingsOf("a"));
  const auto b = Restore(SettingsOf("b"));
  ASSERT_TRUE(a.ok() && b.ok()) << a.status() << b.status();
  EXPECT_EQ(a->identity.cluster, b->identity.cluster);
  EXPECT_NE(a->identity.member, b->identity.member);
  EXPECT_NE(a->identity.cluster, by_flags) << "members of the cluster that was backed up would get in";
  fs::remove_all(SettingsOf("b").data_directory);
  fs::remove_all(SettingsOf("b").log_directory);
  EXPECT_NE(Restore(SettingsOf("b"), 2000)->identity.cluster, a->identity.cluster) << "their stores differ";
}

TEST_F(RestoredDirectory, ASingleMemberGetsAUniqueClusterId) {
  Settings settings = SettingsOf("a");
  settings.initial_cluster.pop_back();
  const auto first = Restore(settings);
  fs::remove_all(settings.data_directory);
  fs::remove_all(settings.log_directory);
  const auto second = Restore(settings);
  ASSERT_TRUE(first.ok() && second.ok()) << first.status() << second.status();
  EXPECT_NE(first->identity.cluster, second->identity.cluster);
  EXPECT_EQ(first->identity.member, second->identity.member);
  EXPECT_TRUE(Open(settings).ok());
}

TEST_F(RestoredDirectory, NeverOverwritesExistingData) {
  const Settings settings = SettingsOf("a");
  const auto message = [&] { return std::string(MessageOf(Restore(settings).status())); };
  fs::create_directories(settings.data_directory);  // Empty: made for it.
  fs::create_directories(settings.log_directory);
  std::ofstream(settings.log_directory + "/something") << "x";
  EXPECT_THAT(message(), HasSubstr("exists and is not empty; give another --wal-dir"));
  fs::remove(settings.log_directory + "/something");
  ASSERT_TRUE(Restore(settings).ok());
  EXPECT_THAT(message(), HasSubstr("exists and is not empty; give another --data-dir"));
}

TEST_F(RestoredDirectory, AnInterruptedRestoreIsRejectedAndCanBeRepeated) {
  const Settings settings = SettingsOf("a");
  std::string whole = backup_;
  backup_.back() = static_cast<char>(backup_.back() ^ 1);
  EXPECT_TRUE(IsCorruption(Restore(settings).status()));
  EXPECT_THAT(std::string(MessageOf(Open(settings).status())),
              HasSubstr("a backup was being restored into " + settings.data_directory));
  backup_ = std::move(whole);
  EXPECT_TRUE(Restore(settings).ok());
  EXPECT_TRUE(Open(settings).ok());
}

TEST_F(RestoredDirectory, ARepeatedRestoreReplacesItsOwnSeparateLogAndNoOther) {
  class FailAfterLog final : public files::Observer {
    absl::Status Before(std::string_view /*operation*/, const std::string& path) override {
      return files::Size(path + "/identity").ok() ? absl::UnavailableError("interrupted") : absl::OkStatus();
    }
  } observer;
  Settings settings = SettingsOf("a");
  settings.log_directory = settings.data_directory + "-wal";
  files::SetObserver(&observer);
  EXPECT_FALSE(Restore(settings).ok());
  files::SetObserver(nullptr);
  ASSERT_TRUE(files::Size(settings.log_directory + "/identity").ok());

  Settings other = settings;
  other.data_directory += "-other";
  EXPECT_THAT(std::string(MessageOf(Restore(other).status())), HasSubstr("is not empty"));
  EXPECT_TRUE(Restore(settings).ok());
  EXPECT_TRUE(Open(settings).ok());
}

}  // namespace
}  // namespace cairn::kv::recovery
