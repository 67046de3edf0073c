#include "kv/membership/empty_founder.h"

#include <gtest/gtest.h>

namespace cairn::kv {
namespace {

using raft::Incarnation;
using raft::NodeId;

// Member 2 has founded a cluster with member 3, and has been restarted. Member 1 returns with the original.
class EmptyFounderTest : public testing::Test {
 protected:
  bool StopsWith(std::optional<Incarnation> own, std::optional<Incarnation> of_peer) {
    const raft::EntryId first{.term = raft::Term{1}, .index = raft::Index{1}};
    raft::RestoredState log;
    log.entries.emplace_back().id = first;
    const raft::LineageTracker lineage(identity_.member, {.committed = first, .terms = {{.id = first}}}, log);
    EmptyFounder founder(settings_, identity_, lineage, log);
    const raft::Hello hello{.cluster = identity_.cluster,
                            .member = NodeId{1},
                            .receiver = identity_.member,
                            .incarnation = Incarnation{10},
                            .lineage = {.committed = {.term = raft::Term{2}, .index = raft::Index{70}},
                                        .incarnations = {{identity_.member, Incarnation{20}}}}};
    founder.OnHello(hello, {.members = {{.id = NodeId{1}},
                                        {.id = NodeId{2}, .incarnation = own},
                                        {.id = NodeId{3}, .incarnation = of_peer}}});
    return !founder.evidence().empty();
  }

  const Settings settings_{};
  const DirectoryOwner identity_{
      .cluster = raft::ClusterId{7}, .member = NodeId{2}, .incarnation = Incarnation{21}};
};

TEST_F(EmptyFounderTest, StopsOnceAnyFounderHasPublishedItself) {
  EXPECT_TRUE(StopsWith(identity_.incarnation, Incarnation{31}));
  EXPECT_TRUE(StopsWith(identity_.incarnation, std::nullopt));
  EXPECT_TRUE(StopsWith(std::nullopt, Incarnation{31}));
}

TEST_F(EmptyFounderTest, GoesOnIfItHasFoundedNothing) {
  EXPECT_FALSE(StopsWith(std::nullopt, std::nullopt));
  EXPECT_FALSE(StopsWith(Incarnation{20}, Incarnation{30}));
}

}  // namespace
}  // namespace cairn::kv
