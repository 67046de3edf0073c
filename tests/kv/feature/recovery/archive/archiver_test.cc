#include "kv/feature/recovery/archive/archiver.h"

#include <absl/synchronization/notification.h>
#include <gtest/gtest.h>

#include "tests/eventually.h"
#include "tests/kv/feature/recovery/archive/archived_member.h"
#include "tests/kv/feature/recovery/objects/memory_objects.h"

namespace cairn::kv::recovery::archive {
namespace {

class ArchiverTest : public ::testing::Test {
 protected:
  void Start(std::chrono::milliseconds retention = std::chrono::hours(1)) {
    member_.store.Put("k", "v");
    Archiver::Options options;
    options.backups.origin.member_id = 1;
    options.backups.make_image = [this] { return member_.store.database().MakeImage(); };
    options.backups.on_result = [](const auto& /*name*/) {};
    options.retention = retention;
    options.upload_interval = absl::Milliseconds(10);
    options.members = [this] { return member_.members; };
    options.is_quarantined = [](raft::NodeId member) { return member == raft::NodeId{1}; };
    options.leading_term = [this] { return term_; };
    options.read_barrier = absl::OkStatus;
    options.log = [](const auto&... /*event*/) {};
    archiver_.emplace(objects_, member_.source, options);
  }

  // Returns the ID of the newest base, once that is not `old`.
  std::uint64_t AwaitBase(std::uint64_t old = 0) {
    std::uint64_t id = old;
    EXPECT_TRUE(Eventually([&] {
      const Archiver::Stats stats = archiver_->stats();
      if (stats.writing && !stats.needs_base) id = LastSpan(*stats.manifest).bases().rbegin()->id();
      return id != old;
    }));
    return id;
  }

  std::uint64_t term_ = 1;
  absl::Notification release_;
  std::atomic<bool> blocked_ = false;
  MemoryObjects objects_;
  ArchivedMember member_;
  std::optional<Archiver> archiver_;
};

TEST_F(ArchiverTest, ChangesAreUploadedDuringASlowBase) {
  objects_.SetFault([this](std::string_view /*operation*/, const std::string& name) {
    if (name.ends_with(".db") && !blocked_.exchange(true)) release_.WaitForNotification();
    return absl::OkStatus();
  });
  Start();
  EXPECT_TRUE(Eventually([&] { return blocked_.load(); }));
  member_.store.Put("k", "later");
  EXPECT_TRUE(Eventually([&] { return EndOf(*archiver_->stats().manifest).revision() == 3; }));
  EXPECT_TRUE(archiver_->stats().needs_base);
  release_.Notify();
  AwaitBase();
}

TEST_F(ArchiverTest, AnEmptiedDestinationGetsANewBase) {
  Start(std::chrono::milliseconds(200));
  const std::uint64_t first = AwaitBase();
  for (const auto& [name, bytes] : objects_.Contents()) ASSERT_TRUE(objects_.Delete(name).ok());
  AwaitBase(first);
}

TEST_F(ArchiverTest, TheSuccessorOfAQuarantinedLeaderTakesABase) {
  Start();
  const std::uint64_t first = AwaitBase();
  Start();
  AwaitBase(first);
}

TEST_F(ArchiverTest, WritesNothingIfTheStoreIsInAnotherTerm) {
  term_ = 2;
  Start();
  EXPECT_TRUE(Eventually([&] { return archiver_->stats().failures > 0; }));
  EXPECT_TRUE(objects_.Contents().empty());
}

}  // namespace
}  // namespace cairn::kv::recovery::archive
