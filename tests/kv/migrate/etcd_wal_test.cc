#include "kv/migrate/etcd_wal.h"

#include <gtest/gtest.h>

#include <cstdint>
#include <string>
#include <string_view>

#include "tests/kv/migrate/etcd_files.h"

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

TEST(EtcdWal, UnappliedChangesAreRefused) {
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

}  // namespace

}  // namespace cairn::kv::test
