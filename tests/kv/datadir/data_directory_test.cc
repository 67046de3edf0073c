#include "kv/datadir/data_directory.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>
#include <sys/fsuid.h>
#include <unistd.h>

#include <filesystem>
#include <fstream>
#include <sstream>

#include "raft/base/checksum.h"
#include "raft/base/status.h"

namespace cairn::kv {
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

  DataDirectory::Options DefaultOptions() const {
    return {
        .path = Path(),
        .log_path = Path() + "/log",
        .identity = {
            .cluster = raft::ClusterId{1}, .member = raft::NodeId{2}, .incarnation = raft::Incarnation{3}}};
  }
  std::string Path() const { return root_ + "/node"; }

  std::string Rejection(const DataDirectory::Options& wanted) const {
    const auto opened = DataDirectory::Open(wanted);
    EXPECT_FALSE(opened.ok());
    return opened.ok() ? "" : std::string(MessageOf(opened.status()));
  }

  // What a first start leaves behind.
  void CreateComplete() const {
    const auto directory = DataDirectory::Open(DefaultOptions());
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
    const auto first = DataDirectory::Open(DefaultOptions());
    ASSERT_TRUE(first.ok()) << first.status();
    EXPECT_TRUE((*first)->is_new());
  }
  CreateComplete();
  DataDirectory::Options again = DefaultOptions();
  again.identity.incarnation = raft::Incarnation{99};

  const auto second = DataDirectory::Open(again);
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_FALSE((*second)->is_new());
  EXPECT_EQ((*second)->identity().incarnation, raft::Incarnation{3});
}

TEST_F(DataDirectoryTest, IdentityFileHasItsFormat) {
  CreateComplete();

  EXPECT_EQ(Read("identity"),
            "format 1\ncluster 0000000000000001\nmember 0000000000000002\nincarnation 0000000000000003\n"
            "state complete\nlog 0000000000000003\nchecksum 3a24404f3078039a\n");
}

TEST_F(DataDirectoryTest, RejectedWhileAnotherProcessUsesIt) {
  const auto first = DataDirectory::Open(DefaultOptions());
  ASSERT_TRUE(first.ok());

  EXPECT_THAT(Rejection(DefaultOptions()), HasSubstr("in use by another cairnd"));
}

TEST_F(DataDirectoryTest, AChangeOfClusterSurvivesACrashBetweenItsTwoFiles) {
  CreateComplete();
  const std::string before = Read("log/identity");
  ASSERT_TRUE((*DataDirectory::Open(DefaultOptions()))->ChangeCluster(raft::ClusterId{9}).ok());
  Put("log/identity", before);

  const auto reopened = DataDirectory::Open(DefaultOptions());
  ASSERT_TRUE(reopened.ok()) << reopened.status();
  EXPECT_EQ((*reopened)->identity().cluster, raft::ClusterId{9});
  EXPECT_EQ(Read("log/identity"), Read("identity"));
}

// R55. tests/integration/store/durability_test.py has the directories that are complete.
TEST_F(DataDirectoryTest, AnInterruptedFirstStartIsRejectedForAnotherMemberOrCluster) {
  ASSERT_TRUE(DataDirectory::Open(DefaultOptions()).ok());
  DataDirectory::Options other_member = DefaultOptions();
  other_member.identity.member = raft::NodeId{7};
  DataDirectory::Options other_cluster = DefaultOptions();
  other_cluster.identity.cluster = raft::ClusterId{8};

  EXPECT_THAT(Rejection(other_member),
              HasSubstr("belongs to member 0000000000000002 of cluster 0000000000000001"));
  EXPECT_THAT(Rejection(other_cluster), HasSubstr("another --data-dir"));
}

TEST_F(DataDirectoryTest, RejectedForANewerFormatWhateverElseIsInIt) {
  CreateComplete();
  Put("identity", "format 2\nsomething else\n");

  EXPECT_THAT(Rejection(DefaultOptions()), HasSubstr("start a newer cairnd"));
}

TEST_F(DataDirectoryTest, DamageOfTheIdentityIsSeenInEveryByte) {
  CreateComplete();
  const std::string whole = Read("identity");
  for (std::size_t i = 0; i < whole.size(); ++i) {
    std::string damaged = whole;
    damaged[i] = static_cast<char>(damaged[i] ^ 1);
    Put("identity", damaged);
    EXPECT_FALSE(DataDirectory::Open(DefaultOptions()).ok()) << "byte " << i;
    Put("identity", whole.substr(0, i));
    EXPECT_FALSE(DataDirectory::Open(DefaultOptions()).ok()) << "cut at " << i;
  }
}

TEST_F(DataDirectoryTest, RejectedWhenItsDataIsGone) {
  for (const std::string part : {"log", "store"}) {
    CreateComplete();
    fs::remove_all(Path() + "/" + part);

    EXPECT_THAT(Rejection(DefaultOptions()), HasSubstr(part + " is missing or empty"));
    fs::remove_all(Path());
  }
}

TEST_F(DataDirectoryTest, AnInterruptedFirstStartCanBeRepeated) {
  {
    ASSERT_TRUE(DataDirectory::Open(DefaultOptions()).ok());
  }
  Put("log/half");
  DataDirectory::Options again = DefaultOptions();
  again.identity.incarnation = raft::Incarnation{99};

  const auto second = DataDirectory::Open(again);
  ASSERT_TRUE(second.ok()) << second.status();
  EXPECT_TRUE((*second)->is_new());
  EXPECT_EQ((*second)->identity().incarnation, raft::Incarnation{3});
}

TEST_F(DataDirectoryTest, RejectedWhenThereIsDataButNoIdentity) {
  Put("store/table");

  EXPECT_THAT(Rejection(DefaultOptions()), HasSubstr("no identity file"));
  EXPECT_FALSE(fs::exists(Path() + "/identity"));
}

TEST_F(DataDirectoryTest, RejectedForADirectoryOfEtcd) {
  Put("member/snap/db");

  EXPECT_THAT(Rejection(DefaultOptions()), HasSubstr("looks like a data directory of etcd"));
}

// --initial-cluster-state existing: the cluster says who this is, once; after that the directory does.
TEST_F(DataDirectoryTest, AJoiningMemberFetchesItsIdentity) {
  int asked = 0;
  DataDirectory::Options joining = DefaultOptions();
  joining.identity.member = raft::NodeId{666};  // What the flags would say.
  joining.fetch_identity = [&]() -> absl::StatusOr<DirectoryOwner> {
    if (++asked == 1) return absl::UnavailableError("nobody answers");
    return DefaultOptions().identity;
  };
  EXPECT_THAT(Rejection(joining), HasSubstr("nobody answers"));
  EXPECT_FALSE(fs::exists(Path() + "/identity"));
  {
    const auto joined = DataDirectory::Open(joining);
    ASSERT_TRUE(joined.ok()) << joined.status();
    EXPECT_EQ((*joined)->identity(), DefaultOptions().identity);
  }
  EXPECT_TRUE(DataDirectory::Open(joining).ok());  // Cut short before it was whole: asked again.
  EXPECT_EQ(asked, 3);
  CreateComplete();
  EXPECT_TRUE(DataDirectory::Open(joining).ok());
  EXPECT_EQ(asked, 3);
}

TEST_F(DataDirectoryTest, AJoiningMemberFetchesItsIdentityOnlyWhenNeeded) {
  Put("store/table");
  DataDirectory::Options joining = DefaultOptions();
  joining.fetch_identity = []() -> absl::StatusOr<DirectoryOwner> {
    ADD_FAILURE() << "asked";
    return absl::UnavailableError("");
  };
  EXPECT_THAT(Rejection(joining), HasSubstr("no identity file"));
}

// --- A log elsewhere (--wal-dir) ---

TEST_F(DataDirectoryTest, ALogThatAnotherProcessUsesIsRejected) {
  const auto first = DataDirectory::Open(DefaultOptions());
  ASSERT_TRUE(first.ok()) << first.status();
  DataDirectory::Options other = DefaultOptions();
  other.path = root_ + "/other";
  fs::remove(Path() + "/log/identity");  // As one that has only just been locked.

  EXPECT_THAT(Rejection(other),
              HasSubstr("log is in use by another cairnd; stop that one, or give this one a --wal-dir"));
  EXPECT_FALSE(fs::exists(other.path + "/identity"));
}

TEST_F(DataDirectoryTest, ALogOfAnotherDirectoryIsRejected) {
  CreateComplete();
  DataDirectory::Options other = DefaultOptions();
  other.path = root_ + "/other";
  EXPECT_THAT(Rejection(other), HasSubstr("log has data in it"));
  other.log_path = root_ + "/other-log";
  other.identity.incarnation = raft::Incarnation{4};
  {
    const auto directory = DataDirectory::Open(other);
    ASSERT_TRUE(directory.ok()) << directory.status();
    fs::create_directories(other.path + "/store/table");
    std::ofstream(other.log_path + "/segment") << "x";
    ASSERT_TRUE((*directory)->MarkComplete().ok());
  }
  other.log_path = DefaultOptions().log_path;

  EXPECT_THAT(Rejection(other),
              HasSubstr("log of member 0000000000000002 of cluster 0000000000000001 with another"));
}

TEST_F(DataDirectoryTest, ALogWithoutAnIdentityIsRejected) {
  CreateComplete();
  fs::rename(Path() + "/log", root_ + "/log");
  fs::remove(root_ + "/log/identity");
  DataDirectory::Options wanted = DefaultOptions();
  wanted.log_path = root_ + "/log";

  EXPECT_THAT(Rejection(wanted), HasSubstr("log has no identity file"));
}

// A first start was killed, the next one was given another --wal-dir, and the member has lived with that.
TEST_F(DataDirectoryTest, ALogThatAnAbortedFirstStartLeftIsNotTakenAgain) {
  ASSERT_TRUE(DataDirectory::Open(DefaultOptions()).ok());
  DataDirectory::Options elsewhere = DefaultOptions();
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

  EXPECT_THAT(Rejection(DefaultOptions()), HasSubstr("log is a log that a first start of this member began"));
  EXPECT_TRUE(DataDirectory::Open(elsewhere).ok());
}

// As all were before logs were told apart.
TEST_F(DataDirectoryTest, IdentitiesWithoutALogFieldStillMatch) {
  const std::string identity =
      "format 1\ncluster 0000000000000001\nmember 0000000000000002\n"
      "incarnation 0000000000000003\nstate complete\nchecksum 90073bb2c276bd34\n";
  Put("identity", identity);
  Put("log/identity", identity);
  Put("log/segment");
  Put("store/table");

  EXPECT_TRUE(DataDirectory::Open(DefaultOptions()).ok());
}

TEST_F(DataDirectoryTest, TheLogDirectoryMustDifferFromTheDataDirectory) {
  fs::create_directories(Path());
  DataDirectory::Options wanted = DefaultOptions();
  wanted.log_path = Path();

  EXPECT_THAT(Rejection(wanted), HasSubstr("the data directory itself"));
}

// A disk that fills up between two steps, a kill: what a failed first start leaves must not be in the way.
TEST_F(DataDirectoryTest, LeftoversOfAFailedOpenDoNotCountAsData) {
  Put("log/LOCK");
  Put("log/identity.new");

  EXPECT_TRUE(DataDirectory::Open(DefaultOptions()).ok());
}

TEST_F(DataDirectoryTest, RejectedWhenItCannotBeMadeOrUsed) {
  std::ofstream(root_ + "/file") << "x";
  DataDirectory::Options wanted = DefaultOptions();
  wanted.path = root_ + "/file/node";
  EXPECT_THAT(Rejection(wanted), HasSubstr("cannot make"));

  fs::create_directories(Path());
  fs::permissions(Path(), fs::perms::none);
  fs::permissions(root_, fs::perms::all);
  constexpr uid_t kNobody = 65534;
  const auto own =
      static_cast<uid_t>(setfsuid(kNobody));  // Has an effect only for root, who may open anything.
  const std::string rejection = Rejection(DefaultOptions());
  setfsuid(own);
  EXPECT_THAT(rejection, HasSubstr("must belong to the user that runs cairnd"));
  fs::permissions(Path(), fs::perms::owner_all);
}

}  // namespace
}  // namespace cairn::kv
