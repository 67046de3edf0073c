#include "kv/datadir/data_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::node {
namespace {

namespace fs = std::filesystem;
using ::testing::HasSubstr;

class DataDirectoryTest : public ::testing::Test {
 protected:
  DataDirectoryTest() {
    std::string name = (fs::temp_directory_path() / "cairnd-test-XXXXXX").string();
    root_ = mkdtemp(name.data());
  }
  ~DataDirectoryTest() override { fs::remove_all(root_); }

  DataDirectory::Wanted Wanted() const {
    return {
        .path = Path(),
        .log_path = Path() + "/log",
        .identity = {
            .cluster = raft::ClusterId{1}, .member = raft::NodeId{2}, .incarnation = raft::Incarnation{3}}};
  }
  std::string Path() const { return root_ + "/node"; }

  std::string Refusal(const DataDirectory::Wanted& wanted) const {
    const auto opened = DataDirectory::Open(wanted);
    EXPECT_FALSE(opened.ok());
    return opened.ok() ? "" : std::string(MessageOf(opened.status()));
  }

  // What a first start leaves behind.
  void MakeWhole() const {
    const auto directory = DataDirectory::Open(Wanted());
    ASSERT_TRUE(directory.ok()) << directory.status();
    Put("log/segment");
    Put("store/table");
    ASSERT_TRUE((*directory)->MarkComplete().ok());
  }

  void Put(const std::string& file, const std::string& content = "x") const {
    fs::create_directories(fs::path(Path() + "/" + file).parent_path());
    std::ofstream(Path() + "/" + file) << content;
  }

  std::string Read(const std::string& file) const {
    std::ostringstream text;
    text << std::ifstream(Path() + "/" + file).rdbuf();
    return text.str();
  }

  std::string root_;
};

TEST_F(DataDirectoryTest, MadeOnceThenRecognised) {
  {
    const auto first = DataDirectory::Open(Wanted());
    ASSERT_TRUE(first.ok()) << first.status();
    EXPECT_TRUE((*first)->is_new());
  }
  MakeWhole();
  DataDirectory::Wanted again = Wanted();
  again.identity.incarnation = raft::Incarnation{99};

  const auto second = DataDirectory::Open(again);
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_FALSE((*second)->is_new());
  EXPECT_EQ((*second)->identity().incarnation, raft::Incarnation{3});
}

TEST_F(DataDirectoryTest, IdentityFileHasItsFormat) {
  MakeWhole();

  EXPECT_EQ(Read("identity"),
            "format 1\ncluster 0000000000000001\nmember 0000000000000002\nincarnation 0000000000000003\n"
            "state complete\nlog 0000000000000003\nchecksum 3a24404f3078039a\n");
}

TEST_F(DataDirectoryTest, RefusedWhileAnotherProcessUsesIt) {
  const auto first = DataDirectory::Open(Wanted());
  ASSERT_TRUE(first.ok());

  EXPECT_THAT(Refusal(Wanted()), HasSubstr("in use by another cairnd"));
}

TEST_F(DataDirectoryTest, AChangeOfClusterSurvivesACrashBetweenItsTwoFiles) {
  MakeWhole();
  const std::string before = Read("log/identity");
  ASSERT_TRUE((*DataDirectory::Open(Wanted()))->ChangeCluster(raft::ClusterId{9}).ok());
  Put("log/identity", before);

  const auto reopened = DataDirectory::Open(Wanted());
  ASSERT_TRUE(reopened.ok()) << reopened.status();
  EXPECT_EQ((*reopened)->identity().cluster, raft::ClusterId{9});
  EXPECT_EQ(Read("log/identity"), Read("identity"));
}

// R55. tests/integration/durability_test.py has the directories that are complete.
TEST_F(DataDirectoryTest, AnInterruptedFirstStartIsRefusedForAnotherMemberOrCluster) {
  ASSERT_TRUE(DataDirectory::Open(Wanted()).ok());
  DataDirectory::Wanted other_member = Wanted();
  other_member.identity.member = raft::NodeId{7};
  DataDirectory::Wanted other_cluster = Wanted();
  other_cluster.identity.cluster = raft::ClusterId{8};

  EXPECT_THAT(Refusal(other_member),
              HasSubstr("belongs to member 0000000000000002 of cluster 0000000000000001"));
  EXPECT_THAT(Refusal(other_cluster), HasSubstr("another --data-dir"));
}

TEST_F(DataDirectoryTest, RefusedForANewerFormatWhateverElseIsInIt) {
  MakeWhole();
  Put("identity", "format 2\nsomething else\n");

  EXPECT_THAT(Refusal(Wanted()), HasSubstr("start a newer cairnd"));
}

TEST_F(DataDirectoryTest, DamageOfTheIdentityIsSeenInEveryByte) {
  MakeWhole();
  const std::string whole = Read("identity");
  for (std::size_t i = 0; i < whole.size(); ++i) {
    std::string damaged = whole;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    Put("identity", damaged);
    EXPECT_FALSE(DataDirectory::Open(Wanted()).ok()) << "byte " << i;
    Put("identity", whole.substr(0, i));
    EXPECT_FALSE(DataDirectory::Open(Wanted()).ok()) << "cut at " << i;
  }
}

TEST_F(DataDirectoryTest, RefusedWhenItsDataIsGone) {
  for (const std::string part : {"log", "store"}) {
    MakeWhole();
    fs::remove_all(Path() + "/" + part);

    EXPECT_THAT(Refusal(Wanted()), HasSubstr(part + " is missing or empty"));
    fs::remove_all(Path());
  }
}

TEST_F(DataDirectoryTest, AFirstStartThatWasCutShortMayBeRepeated) {
  {
    ASSERT_TRUE(DataDirectory::Open(Wanted()).ok());
  }
  Put("log/half");
  DataDirectory::Wanted again = Wanted();
  again.identity.incarnation = raft::Incarnation{99};

  const auto second = DataDirectory::Open(again);
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_TRUE((*second)->is_new());
  EXPECT_EQ((*second)->identity().incarnation, raft::Incarnation{3});
}

TEST_F(DataDirectoryTest, RefusedWhenThereIsDataButNoIdentity) {
  Put("store/table");

  EXPECT_THAT(Refusal(Wanted()), HasSubstr("no identity file"));
  EXPECT_FALSE(fs::exists(Path() + "/identity"));
}

TEST_F(DataDirectoryTest, RefusedForADirectoryOfEtcd) {
  Put("member/snap/db");

  EXPECT_THAT(Refusal(Wanted()), HasSubstr("looks like a data directory of etcd"));
}

// --initial-cluster-state existing: the cluster says who this is, once; after that the directory does.
TEST_F(DataDirectoryTest, WhoJoinsIsToldWhoItIs) {
  int asked = 0;
  DataDirectory::Wanted joining = Wanted();
  joining.identity.member = raft::NodeId{666};  // What the flags would say.
  joining.ask = [&]() -> absl::StatusOr<Identity> {
    if (++asked == 1) return absl::UnavailableError("nobody answers");
    return Wanted().identity;
  };
  EXPECT_THAT(Refusal(joining), HasSubstr("nobody answers"));
  EXPECT_FALSE(fs::exists(Path() + "/identity"));
  {
    const auto joined = DataDirectory::Open(joining);
    ASSERT_TRUE(joined.ok()) << joined.status();
    EXPECT_EQ((*joined)->identity(), Wanted().identity);
  }
  EXPECT_TRUE(DataDirectory::Open(joining).ok());  // Cut short before it was whole: asked again.
  EXPECT_EQ(asked, 3);
  MakeWhole();
  EXPECT_TRUE(DataDirectory::Open(joining).ok());
  EXPECT_EQ(asked, 3);
}

TEST_F(DataDirectoryTest, OfWhoWantsToJoinNobodyIsAskedInVain) {
  Put("store/table");
  DataDirectory::Wanted joining = Wanted();
  joining.ask = []() -> absl::StatusOr<Identity> {
    ADD_FAILURE() << "asked";
    return absl::UnavailableError("");
  };
  EXPECT_THAT(Refusal(joining), HasSubstr("no identity file"));
}

// --- A log elsewhere (--wal-dir) ---

TEST_F(DataDirectoryTest, ALogThatAnotherProcessUsesIsRefused) {
  const auto first = DataDirectory::Open(Wanted());
  ASSERT_TRUE(first.ok()) << first.status();
  DataDirectory::Wanted other = Wanted();
  other.path = root_ + "/other";
  fs::remove(Path() + "/log/identity");  // As one that has only just been locked.

  EXPECT_THAT(Refusal(other),
              HasSubstr("log is in use by another cairnd; stop that one, or give this one a --wal-dir"));
  EXPECT_FALSE(fs::exists(other.path + "/identity"));
}

TEST_F(DataDirectoryTest, ALogOfAnotherDirectoryIsRefused) {
  MakeWhole();
  DataDirectory::Wanted other = Wanted();
  other.path = root_ + "/other";
  EXPECT_THAT(Refusal(other), HasSubstr("log has data in it"));
  other.log_path = root_ + "/other-log";
  other.identity.incarnation = raft::Incarnation{4};
  {
    const auto directory = DataDirectory::Open(other);
    ASSERT_TRUE(directory.ok()) << directory.status();
    fs::create_directories(other.path + "/store/table");
    std::ofstream(other.log_path + "/segment") << "x";
    ASSERT_TRUE((*directory)->MarkComplete().ok());
  }
  other.log_path = Wanted().log_path;

  EXPECT_THAT(Refusal(other),
              HasSubstr("log of member 0000000000000002 of cluster 0000000000000001 with another"));
}

TEST_F(DataDirectoryTest, ALogOfNobodyKnownIsRefused) {
  MakeWhole();
  fs::rename(Path() + "/log", root_ + "/log");
  fs::remove(root_ + "/log/identity");
  DataDirectory::Wanted wanted = Wanted();
  wanted.log_path = root_ + "/log";

  EXPECT_THAT(Refusal(wanted), HasSubstr("log has no identity file"));
}

TEST_F(DataDirectoryTest, ALogInItsPlaceGetsTheIdentityThatItNeverHad) {
  MakeWhole();
  fs::remove(Path() + "/log/identity");

  EXPECT_TRUE(DataDirectory::Open(Wanted()).ok());
  EXPECT_TRUE(fs::exists(Path() + "/log/identity"));
}

// A first start was killed, the next one was given another --wal-dir, and the member has lived with that.
TEST_F(DataDirectoryTest, ALogThatAnAbortedFirstStartLeftIsNotTakenAgain) {
  ASSERT_TRUE(DataDirectory::Open(Wanted()).ok());
  DataDirectory::Wanted elsewhere = Wanted();
  elsewhere.log_path = root_ + "/elsewhere";
  elsewhere.identity.incarnation = raft::Incarnation{99};  // Drawn at each start.
  {
    const auto directory = DataDirectory::Open(elsewhere);
    ASSERT_TRUE(directory.ok()) << directory.status();
    Put("store/table");
    ASSERT_TRUE((*directory)->MarkComplete().ok());
  }
  Put("log/segment");
  std::ofstream(elsewhere.log_path + "/segment") << "x";

  EXPECT_THAT(Refusal(Wanted()), HasSubstr("log is a log that a first start of this member began"));
  EXPECT_TRUE(DataDirectory::Open(elsewhere).ok());
}

// As all were before logs were told apart.
TEST_F(DataDirectoryTest, DirectoriesThatNameNoLogStillBelongTogether) {
  const std::string identity =
      "format 1\ncluster 0000000000000001\nmember 0000000000000002\n"
      "incarnation 0000000000000003\nstate complete\nchecksum 90073bb2c276bd34\n";
  Put("identity", identity);
  Put("log/identity", identity);
  Put("log/segment");
  Put("store/table");

  EXPECT_TRUE(DataDirectory::Open(Wanted()).ok());
}

TEST_F(DataDirectoryTest, TheDataDirectoryItselfIsNoPlaceForTheLog) {
  fs::create_directories(Path());
  DataDirectory::Wanted wanted = Wanted();
  wanted.log_path = Path();

  EXPECT_THAT(Refusal(wanted), HasSubstr("the data directory itself"));
}

// A disk that fills up between two steps, a kill: what a failed first start leaves must not be in the way.
TEST_F(DataDirectoryTest, WhatAFailedClaimLeavesIsNoData) {
  Put("log/LOCK");
  Put("log/identity.new");

  EXPECT_TRUE(DataDirectory::Open(Wanted()).ok());
}

TEST_F(DataDirectoryTest, RefusedWhenItCannotBeMadeOrUsed) {
  std::ofstream(root_ + "/file") << "x";
  DataDirectory::Wanted wanted = Wanted();
  wanted.path = root_ + "/file/node";
  EXPECT_THAT(Refusal(wanted), HasSubstr("cannot make"));

  if (geteuid() == 0) GTEST_SKIP() << "nothing is forbidden to root";
  fs::create_directories(Path());
  fs::permissions(Path(), fs::perms::none);
  EXPECT_THAT(Refusal(Wanted()), HasSubstr("must belong to the user that runs cairnd"));
  fs::permissions(Path(), fs::perms::owner_all);
}

}  // namespace
}  // namespace cairn::node
