// Damage to any file is harmless, gives a consistent earlier state, or is reported as DataLoss.
#include <fmt/format.h>
#include <gtest/gtest.h>

#include <algorithm>
#include <filesystem>
#include <fstream>
#include <map>
#include <string>
#include <vector>

#include "kv/store/directory/disk_store_directory.h"
#include "kv/store/rocksdb/rocks_directory.h"
#include "kv/store/tiny_sizes.h"
#include "raft/base/files.h"
#include "raft/base/status.h"
#include "tests/kv/store/stress/faulty_disk.h"
#include "tests/kv/store/stress/model.h"
#include "tests/kv/store/stress/seeds.h"

namespace cairn::kv::stress {
namespace {

// Returns what it did.
std::string DamageFile(const std::string& path, Rng& rng) {
  std::string bytes = files::ReadAll(path).value_or("");
  if (rng.Chance(1, 6)) {
    std::filesystem::remove(path);
    return "removed " + path;
  }
  if (bytes.empty()) bytes.resize(100, 'x');
  // The footer of a table has no checksum.
  const std::size_t at =
      bytes.size() - 1 - rng.Below(rng.Chance(1, 4) ? std::min<std::size_t>(bytes.size(), 53) : bytes.size());
  const std::string place = fmt::format(" at {} of {} in {}", at, bytes.size(), path);
  if (rng.Chance(1, 4)) {
    files::Truncate(path, at).IgnoreError();  // An open store may have removed it.
    return "truncated" + place;
  }
  std::fstream file(path);
  if (rng.Chance(1, 2)) {
    file.seekp(static_cast<std::streamoff>(at)).put(static_cast<char>(bytes[at] ^ (1 << rng.Below(8))));
    return "flipped a bit" + place;
  }
  const std::size_t block = at - at % 512;
  file.seekp(static_cast<std::streamoff>(block))
      << std::string(std::min<std::size_t>(512, bytes.size() - block), '\0');
  return "zeroed the block" + place;
}

class StoreDamage : public testing::TestWithParam<std::uint64_t> {
 protected:
  static constexpr std::size_t kStoredEntries = 350;

  void SetUp() override {
    options_.key_index_bytes = 1 << 20;
    // Without compactions, the tables of all earlier states still exist.
    StoreOptions options = options_;
    if (GetParam() % 2 == 0) options.background_jobs = 0;
    for (const std::size_t end : {GetParam() % 4 / 2 * 200, kStoredEntries}) {
      if (end == 0) continue;  // The MANIFEST then begins with the creation of the store.
      Member member = Member::OnDisk(original_, options).value();
      while (member.applied() < end) ASSERT_EQ(model_.Apply(member, 10), absl::OkStatus());
      ASSERT_EQ(member.store->Close(), absl::OkStatus());
    }
    Restore();
  }

  void Restore() const {
    std::filesystem::remove_all(copy_);
    std::filesystem::copy(original_, copy_, std::filesystem::copy_options::recursive);
  }

  // By kind: ".sst", ".log", "MANIFEST", "CURRENT" and so on.
  [[nodiscard]] std::map<std::string, std::vector<std::string>> Files() const {
    std::map<std::string, std::vector<std::string>> kinds;
    for (const auto& entry :
         std::filesystem::directory_iterator(DiskStoreDirectory::CurrentIn(copy_).value())) {
      const std::string name =
          entry.path().has_extension() ? entry.path().extension() : entry.path().filename();
      kinds[name.substr(0, name.find('-'))].push_back(entry.path());
    }
    for (auto& [kind, paths] : kinds) std::ranges::sort(paths);
    return kinds;
  }

  std::string DamageRandomFile() {
    const auto kinds = Files();
    auto kind = std::next(kinds.begin(), static_cast<std::ptrdiff_t>(rng_.Below(kinds.size())));
    if (rng_.Chance(2, 3)) kind = kinds.find(rng_.Chance(3, 4) ? ".sst" : "MANIFEST");
    return DamageFile(kind->second[rng_.Below(kind->second.size())], rng_);
  }

  // A store that is created anew gets another member, and so differs from every state of the model.
  [[nodiscard]] absl::StatusOr<Member> Open() const {
    return Member::OnDisk(copy_, options_, raft::NodeId{2});
  }

  static bool IsIntact(const absl::Status& status) {
    EXPECT_TRUE(status.ok() || absl::IsDataLoss(status)) << status;
    return status.ok();
  }

  // Goes on after DataLoss: a compaction must not turn the damage into wrong data.
  void Use(Member& member) {
    IsIntact(model_.CheckState(member.store->generation()));
    for (const std::string& table : member.kv().Tables()) IsIntact(member.kv().CheckTable(table));
    const bool applied = IsIntact(model_.Apply(member, 50));
    IsIntact(member.store->Defragment());
    IsIntact(member.store->OpenSnapshot().status());
    for (int i = 0; i < 20; ++i) IsIntact(model_.CheckRandomRead(member.store->reader(), rng_));
    if (applied) IsIntact(model_.CheckState(member.store->generation()));
    IsIntact(member.store->Close());
  }

  bool OpensIntact() {
    const absl::StatusOr<Member> member = Open();
    return IsIntact(member.status()) && IsIntact(model_.CheckState(member->store->generation()));
  }

  Rng rng_{GetParam()};
  const Model model_{rng_.Next(), kStoredEntries + 50};
  StoreOptions options_ = WithTinySizes({}, 2);
  FaultyDisk disk_;
  const std::string original_ = disk_.root() + "/original";
  const std::string copy_ = disk_.root() + "/copy";
};

TEST_P(StoreDamage, WhileClosed) {
  for (int round = 0; round < 25 && !HasFailure(); ++round, Restore()) {
    SCOPED_TRACE(DamageRandomFile());
    absl::StatusOr<Member> member = Open();
    if (IsIntact(member.status())) Use(*member);
  }
}

TEST_P(StoreDamage, WhileOpen) {
  for (int round = 0; round < 10 && !HasFailure(); ++round, Restore()) {
    auto member = std::make_unique<Member>(Open().value());
    SCOPED_TRACE(DamageRandomFile());
    Use(*member);
    member.reset();
    OpensIntact();
  }
}

TEST_P(StoreDamage, ManifestCutAtARecordBoundary) {
  const std::string path = Files().at("MANIFEST").back();
  const std::string manifest = files::ReadAll(path).value();
  ASSERT_TRUE(OpensIntact());
  int record = 0;
  for (std::size_t at = 0; at < manifest.size() && !HasFailure(); at = NextManifestRecord(manifest, at)) {
    if (++record > 20 && rng_.Chance(2, 3)) continue;
    SCOPED_TRACE(fmt::format("cut at {} of {}", at, manifest.size()));
    Restore();
    std::filesystem::resize_file(path, at);
    const auto tables = Files().at(".sst");
    if (OpensIntact()) continue;
    EXPECT_EQ(Files()[".sst"], tables) << "a store that is refused keeps its tables";
  }
}

INSTANTIATE_TEST_SUITE_P(Seed, StoreDamage, ::testing::Range<std::uint64_t>(0, 1));
INSTANTIATE_TEST_SUITE_P(MoreSeeds, StoreDamage, SeedRange(1, 3), ::testing::PrintToStringParamName());

}  // namespace
}  // namespace cairn::kv::stress
