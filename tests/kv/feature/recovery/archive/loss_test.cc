// Lost and damaged objects.
#include "tests/kv/feature/recovery/archive/archive_fixture.h"

namespace cairn::kv::recovery::archive {
namespace {

TEST_F(Archive, RetentionKeepsTheBaseBeforeADamagedOne) {
  TakeBase(a_, run_);
  const std::string state = PutAndUpload("1");
  TakeBase(a_, run_);
  Damage(Bases().back().name);
  Step(run_, 40);
  EXPECT_EQ(Clean(run_), absl::OkStatus());
  EXPECT_EQ(Restored(), state);
}

TEST_F(Archive, ThePartsOfADamagedMergeStay) {
  TakeBase(a_, run_);
  for (const char* value : {"1", "2"}) PutAndUpload(value);
  const SegmentRange merged{.run = LastRun(*run_.stored()).id(), .first = 0, .last = 1};
  ASSERT_TRUE(objects_.Put(merged.Name(run_.stored()->history()), "cut").ok());
  EXPECT_HAS(Clean(run_).ToString(), "damaged");
  EXPECT_EQ(Changes().size(), 3U);
}

TEST_F(Archive, LostManifestsAreReplacedByTheirCopyOrElseByTheBases) {
  const std::string in_base = PutAndUpload("1");
  const Revision of_base{a_.revision()};
  TakeBase(a_, run_);
  const std::string newest = PutAndUpload("2");
  DeleteFolder("manifests/");
  EXPECT_EQ(Restored(), newest);
  EXPECT_HAS(ReadCatalog(objects_)->problems.at(0).ToString(), "has lost its manifests");
  DeleteFolder(ManifestCopyName(*run_.stored()));
  EXPECT_HAS(Restored(), fmt::format("--to {}", of_base));
  EXPECT_EQ(Restored(of_base), in_base);
  EXPECT_HAS(ReadCatalog(objects_)->problems.at(0).ToString(), "only its base backups");
}

TEST_F(Archive, AListingTakesAnEmptyObjectForLost) {
  TakeBase(a_, run_);
  PutAndUpload("1");
  const pb::Manifest manifest = *run_.stored();
  const std::string name = objects_.ListAll(ChangesFolder(manifest.history()))->back().name;
  ASSERT_EQ(objects_.Put(name, ""), absl::OkStatus());
  EXPECT_FALSE(
      VerifyHistory(objects_, manifest, IgnoreProgress, VerifyDepth::kListing)->ReachesEndOf(manifest));
}

TEST_F(Archive, AnEarlierRunDoesNotHideTheLossOfTheNewestManifests) {
  TakeBase(a_, run_);
  Uploader next = Lead(a_);
  a_.store.Put("k", "1");
  Step(next, 3);
  for (const std::uint64_t slot : {0U, 1U}) DeleteFolder(ManifestName(*next.stored(), slot));
  EXPECT_EQ(Restored(), KeysAndLeases(a_.store));
  EXPECT_EQ(ReadCatalog(objects_)->problems.size(), 1U);
}

TEST_F(Archive, NamesAMissingOrDamagedObjectAndWhatRemains) {
  TakeBase(a_, run_);
  const std::string intact = PutAndUpload("1");
  PutAndUpload("2");
  const std::string name = Changes().back().name;
  Damage(name);
  EXPECT_HAS(Restored(), name + " is damaged");
  ASSERT_TRUE(objects_.Delete(name).ok());
  EXPECT_HAS(Restored(), name + " is missing; the archive can be restored up to revision 2 ");
  EXPECT_EQ(Restored(Revision{2}), intact);
  PutAndUpload("3");
  TakeBase(a_, run_);
  const Coverage coverage = Verified();
  EXPECT_EQ(coverage.problems.size(), 1U);
  ASSERT_EQ(coverage.intervals.size(), 2U);
  EXPECT_EQ(coverage.intervals[0].last.revision(), 2);
  EXPECT_EQ(coverage.intervals[1].first.revision(), 4);
  EXPECT_EQ(Restored(Revision{4}), KeysAndLeases(a_.store));
}

TEST_F(Archive, SurvivesADamagedBaseAndManifest) {
  TakeBase(a_, run_);
  const std::string state = PutAndUpload("1");
  TakeBase(a_, run_);
  Step(run_);
  Damage(ManifestName(*run_.stored(), LastRun(*run_.stored()).version()));
  Damage(Bases().back().name);
  EXPECT_EQ(Restored(), state);
  EXPECT_EQ(Verified().problems.size(), 1U);
  Damage(Bases().front().name);
  EXPECT_HAS(Restored(), Bases().front().name);
  ASSERT_TRUE(objects_.Put(Bases().back().name, "").ok());
  EXPECT_HAS(CheckBasePresent(objects_, *run_.stored()).ToString(), "truncated");
}

TEST_F(Archive, AWriteOnceDestinationGetsFewManifests) {
  objects_.SetFault([this](std::string_view operation, const std::string& name) {
    const bool changes = operation == "commit" || operation == "delete";
    return changes && objects_.Contents().contains(name) ? absl::PermissionDeniedError("locked")
                                                         : absl::OkStatus();
  });
  for (int i = 0; i < 8; ++i) {
    a_.store.Put("k", "0");
    now_ += 3000;
    run_.Step().IgnoreError();
  }
  ASSERT_TRUE(run_.is_write_once());
  TakeBase(a_, run_);
  const std::size_t before = objects_.ListAll(std::string(kManifestFolder))->size();
  std::string state;
  for (int i = 0; i < 400; ++i) state = PutAndUpload(std::to_string(i));  // 20 minutes.
  EXPECT_EQ(objects_.ListAll(std::string(kManifestFolder))->size(), before + 1);
  EXPECT_EQ(Clean(run_, 10'000), absl::OkStatus());
  EXPECT_EQ(Restored(), state);
}

TEST_F(Archive, ColdBasesExpire) {
  TakeBase(a_, run_);
  PutAndUpload("1");
  TakeBase(a_, run_);
  Step(run_, 40);
  objects_.SetFault([](std::string_view operation, const std::string& name) {
    return operation == "read" && name.ends_with(".db") ? ColdObjectError("cold") : absl::OkStatus();
  });
  EXPECT_EQ(Clean(run_), absl::OkStatus());
  EXPECT_EQ(Bases().size(), 1U);
}

TEST_F(Archive, AColdHistoryNeedsAChoiceAndHindersNoOther) {
  TakeBase(a_, run_);
  ArchivedMember later(Clock());
  later.members->members[0].incarnation = raft::Incarnation{99};
  Uploader warm = Lead(later);
  later.store.Put("later", "1");
  TakeBase(later, warm);
  const std::string cold = fmt::format("{:016x}", run_.stored()->history());
  objects_.SetFault([&cold](std::string_view operation, const std::string& name) {
    const bool is_cold = operation == "read" && name.find(cold) != std::string::npos;
    return is_cold ? ColdObjectError("it is frozen") : absl::OkStatus();
  });
  EXPECT_HAS(Restored(), cold + ": in cold storage");
  EXPECT_HAS(Restored({}, &run_), "it is frozen");
  EXPECT_EQ(Restored({}, &warm), KeysAndLeases(later.store));
}

}  // namespace
}  // namespace cairn::kv::recovery::archive
