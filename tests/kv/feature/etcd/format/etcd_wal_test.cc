#include "kv/feature/etcd/format/etcd_wal.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <set>
#include <string>
#include <string_view>

#include "tests/kv/feature/etcd/format/etcd_files.h"

namespace cairn::kv::test {
namespace {

enum WalRequest : std::uint32_t {
  kWalV2 = 2,
  kWalPut = 4,
  kWalCompact = 7,
  kWalGrant,
  kWalRevoke,
  kWalLogin = 1012,
  kWalUserAdd = 1100
};

// The database has applied entry 5, is compacted at 3 and holds lease 7.
bool IsComplete(std::string_view wal) {
  etcd::WalCheck check({.index = 5, .compacted = Revision{3}, .leases = {LeaseId{7}}});
  MemoryFile segment(wal);
  return check.Read(segment).ok() && check.Finish().ok();
}

WalBuilder AppliedLog() { return WalBuilder().Entry(4, kWalPut).Entry(5, kWalPut); }

TEST(EtcdWal, EntriesWithoutAMissingEffectAreAccepted) {
  EXPECT_TRUE(IsComplete(AppliedLog().bytes() + std::string(100, '\0')));
  EXPECT_TRUE(IsComplete(AppliedLog().Entry(6, kWalV2).Entry(7, kWalLogin).bytes()));
  EXPECT_TRUE(IsComplete(AppliedLog().Entry(6, kWalCompact, 3).Entry(7, kWalGrant, 7).bytes()));
  EXPECT_TRUE(IsComplete(AppliedLog().Entry(6, kWalGrant, 8).Entry(7, kWalRevoke, 8).bytes()));
  EXPECT_TRUE(IsComplete(AppliedLog().Entry(6, kWalPut).Entry(6, kWalLogin).bytes()));
}

TEST(EtcdWal, UnappliedChangesAreRejected) {
  EXPECT_FALSE(IsComplete(AppliedLog().Entry(6, kWalPut).Entry(7, kWalLogin).bytes()));
  EXPECT_FALSE(IsComplete(AppliedLog().Entry(6, kWalUserAdd).bytes()));
  EXPECT_FALSE(IsComplete(AppliedLog().Entry(6, kWalCompact, 4).bytes()));
  EXPECT_FALSE(IsComplete(AppliedLog().Entry(6, kWalGrant, 8).bytes()));
  EXPECT_FALSE(IsComplete(AppliedLog().Entry(6, kWalRevoke, 7).Entry(7, kWalGrant, 7).bytes()));
  EXPECT_FALSE(IsComplete(AppliedLog().Record(5, "\x08\x06").bytes()));  // A snapshot at index 6.
}

TEST(EtcdWal, AShortOrDamagedLogProvesNothing) {
  EXPECT_FALSE(IsComplete(WalBuilder().Entry(4, kWalPut).bytes()));
  std::string wal = AppliedLog().Entry(6, kWalLogin, 'x').bytes();
  EXPECT_FALSE(IsComplete(wal.substr(0, wal.size() - 9)));
  wal[wal.rfind('x')] = 'y';
  EXPECT_FALSE(IsComplete(wal));
}

// The log of member 1, whose database has applied entry 5.
class MembershipLog {
 public:
  MembershipLog() { wal_.Record(1, "\x08\x01"); }

  MembershipLog& Found(int index, int member) { return Change(index, 0, 0, member); }
  MembershipLog& Add(int index, int member) { return Change(index, 77, 0, member); }
  MembershipLog& Remove(int index, int member) { return Change(index, 77, 1, member); }

  [[nodiscard]] bool IsAlone(const std::set<std::uint64_t>& listed) const {
    etcd::WalCheck check({.index = 5});
    MemoryFile segment(wal_.bytes());
    return check.Read(segment).ok() && check.CheckSoleMember(listed).ok();
  }

 private:
  MembershipLog& Change(int index, int request, int type, int member) {
    std::string change;
    wire::AppendInt(change, 1, request);
    wire::AppendInt(change, 2, type);
    wire::AppendInt(change, 3, member);
    std::string entry;
    wire::AppendInt(entry, 1, 1);
    wire::AppendInt(entry, 3, index);
    wire::AppendBytes(entry, 4, change);
    wal_.Record(2, entry);
    return *this;
  }

  WalBuilder wal_;
};

TEST(EtcdWal, OtherMembersAreFoundInTheLogOrTheDatabase) {
  EXPECT_FALSE(MembershipLog().Found(1, 1).Found(2, 2).IsAlone({1}));
  EXPECT_FALSE(MembershipLog().Found(1, 1).Add(2, 2).IsAlone({1, 2}));
  EXPECT_FALSE(MembershipLog().Add(6, 2).IsAlone({1}));
  EXPECT_FALSE(MembershipLog().Remove(6, 2).IsAlone({1, 2}));  // Not committed.
  EXPECT_FALSE(MembershipLog().Found(1, 1).Add(2, 2).Remove(3, 1).IsAlone({}));
  EXPECT_FALSE(MembershipLog().IsAlone({1, 2}));
  EXPECT_FALSE(MembershipLog().IsAlone({}));  // It joined and received nothing.
}

TEST(EtcdWal, FormerAndRejectedMembersDoNotCount) {
  EXPECT_TRUE(MembershipLog().IsAlone({1}));
  EXPECT_TRUE(MembershipLog().Found(1, 1).Found(2, 2).Remove(3, 2).IsAlone({1}));
  EXPECT_TRUE(MembershipLog().Found(1, 1).Add(2, 2).IsAlone({1}));
  EXPECT_TRUE(MembershipLog().Found(1, 1).IsAlone({7, 8, 9}));  // Restored by etcd 3.4.
}

}  // namespace

}  // namespace cairn::kv::test
