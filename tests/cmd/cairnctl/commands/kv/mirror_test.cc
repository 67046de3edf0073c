#include "cmd/cairnctl/commands/kv/mirror.h"

#include <gtest/gtest.h>

#include <functional>

#include "raft/base/status.h"
#include "tests/kv/client/fake_cluster.h"

namespace cairn::ctl {
namespace {

using kv::client::testing::FakeCluster;
using Keys = std::vector<std::string>;

struct MirrorTest : ::testing::Test {
  // Mirrors until `done` holds, and `step` is done once the mirror has begun to wait for changes.
  void MirrorUntil(MirrorOptions options, const std::function<bool()>& done,
                   const std::function<void()>& step = {}) {
    options.report_interval = std::chrono::milliseconds(1);
    const auto deadline = std::chrono::steady_clock::now() + std::chrono::seconds(20);
    bool stepped = !step;
    const absl::Status end = Mirror(source, destination, std::move(options)).Run([&](std::int64_t) {
      if (!stepped && !source_cluster.watch_starts().empty()) {
        step();
        stepped = true;
      }
      if (stepped && done()) return absl::AbortedError("done");
      if (std::chrono::steady_clock::now() < deadline) return absl::OkStatus();
      return absl::DeadlineExceededError("it was not mirrored");
    });
    EXPECT_EQ(MessageOf(end), "done");
  }

  FakeCluster source_cluster{1};
  FakeCluster destination_cluster{1};
  kv::client::Client source{source_cluster.endpoints()};
  kv::client::Client destination{destination_cluster.endpoints()};
};

TEST_F(MirrorTest, CopiesOnlyThePrefixAndRewritesIt) {
  source_cluster.Put("a/1", "x");
  source_cluster.Put("a/2", "y");
  source_cluster.Put("b/1", "z");
  destination_cluster.Put("c/0", "its own");
  MirrorUntil({.prefix = "a/", .destination_prefix = "c/"},
              [&] { return destination_cluster.KeysFrom("c/").size() == 3; });
  EXPECT_EQ(destination_cluster.KeysFrom(""), (Keys{"c/0", "c/1", "c/2"}));
  EXPECT_EQ(destination_cluster.revision(), 3) << "two keys in one transaction";
}

TEST_F(MirrorTest, FollowsPutsAndDeletions) {
  source_cluster.Put("a/1", "x");
  MirrorUntil(
      {.prefix = "a/", .destination_prefix = ""},
      [&] { return destination_cluster.KeysFrom("") == Keys{"2", "3"}; },
      [&] {
        source_cluster.PutMany({"a/2", "a/3"}, "y");
        source_cluster.Delete("a/1");
      });
  EXPECT_EQ(destination_cluster.revision(), 4) << "a revision each";
}

TEST_F(MirrorTest, SplitsARevisionThatIsTooLargeForATransaction) {
  MirrorUntil(
      {.prefix = "", .destination_prefix = "", .revision = 0, .max_operations = 2},
      [&] { return destination_cluster.KeysFrom("").size() == 5; },
      [&] { source_cluster.PutMany({"1", "2", "3", "4", "5"}, "v"); });
  EXPECT_EQ(destination_cluster.revision(), 4);
}

TEST_F(MirrorTest, FromARevisionOnCopiesOnlyChanges) {
  source_cluster.Put("a", "1");
  const std::int64_t from = source_cluster.Put("b", "2");
  source_cluster.Put("c", "3");
  MirrorUntil({.prefix = "", .destination_prefix = "", .revision = from},
              [&] { return destination_cluster.KeysFrom("").size() == 2; });
  EXPECT_EQ(destination_cluster.KeysFrom(""), (Keys{"b", "c"}));
}

TEST_F(MirrorTest, FailsIfTheRevisionIsCompacted) {
  source_cluster.Put("a", "1");
  source_cluster.Put("a", "2");
  source_cluster.Compact(3);
  const absl::Status end =
      Mirror(source, destination, {.revision = 2}).Run([](std::int64_t) { return absl::OkStatus(); });
  EXPECT_EQ(MessageOf(end), "etcdserver: mvcc: required revision has been compacted");
}

TEST_F(MirrorTest, EndsWithTheRejectionOfTheDestination) {
  source_cluster.Put("a", "1");
  destination_cluster.FailWith(0, {grpc::StatusCode::INVALID_ARGUMENT, "refused"});
  const absl::Status end = Mirror(source, destination, {}).Run([](std::int64_t) { return absl::OkStatus(); });
  EXPECT_EQ(MessageOf(end), "refused");
}

}  // namespace
}  // namespace cairn::ctl
