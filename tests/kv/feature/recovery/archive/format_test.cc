#include <google/protobuf/text_format.h>
#include <gtest/gtest.h>

#include <fstream>

#include "tests/hex_dump.h"
#include "tests/kv/feature/recovery/archive/parse_anything.h"
#include "tests/source_root.h"

namespace cairn::kv::recovery::archive {
namespace {

template <typename Message>
Message FromText(const char* text) {
  Message message;
  EXPECT_TRUE(google::protobuf::TextFormat::ParseFromString(text, &message));
  return message;
}

pb::Manifest SampleManifest() {
  return FromText<pb::Manifest>(R"(
      cluster: 12 history: 1 writer: 3 bytes_since_base: 99
      runs { id: 10 version: 7 } runs { id: 11 first_segment: 5 version: 3 }
      spans { first_segment: 1 end { revision: 9 time: 5000 index: 20 term: 2 keys: 4 segment: 8 }
              bases { id: 6 bytes: 544 retention: 9 position { revision: 2 index: 4 segment: 1 } listed { revision: 3 } } }
      members { id: 3 incarnation: 4 } fingerprint { checksum: 5 time: 4000 })");
}

pb::Segment SampleSegment() {
  return FromText<pb::Segment>(R"(
      run: 11 number: 7 observed: 5001 end { revision: 9 segment: 8 }
      records { revision: 8 time: 3000 index: 18 row: "lease/5" value: "60" }
      records { revision: 9 time: 4000 key_value: "\n\001k\030\t" replaces: 2 user: "u" lease_expiry: true }
      records { revision: 9 index: 19 row: "lease/4" removed: true })");
}

TEST(ArchiveFormat, MatchesTheGoldenFile) {
  const std::string path = SourceRoot() + "/tests/kv/feature/recovery/archive/golden/objects.txt";
  const pb::Manifest manifest = SampleManifest();
  const std::string dump =
      fmt::format("{}\n{}{}\n{}{}\n", ManifestName(manifest, 3), HexDump(EncodeFrame(manifest)),
                  SegmentRange{.run = 11, .first = 7, .last = 7}.Name(1),
                  HexDump(EncodeFrame(SampleSegment())), BaseName(1, manifest.spans(0).bases(0)));
  if (std::getenv("CAIRN_REWRITE_GOLDEN") != nullptr) {  // NOLINT(concurrency-mt-unsafe): one thread.
    std::ofstream(path) << dump;
  }
  std::ifstream golden(path);
  EXPECT_EQ(dump, std::string(std::istreambuf_iterator<char>(golden), {}));
}

TEST(ArchiveFormat, DetectsEveryChangedByteAndTruncation) {
  const std::string frame = EncodeFrame(SampleSegment());
  ASSERT_TRUE(DecodeSegments(frame).ok());
  for (std::size_t at = 0; at < frame.size(); ++at) {
    std::string damaged = frame;
    damaged[at] ^= 1;
    EXPECT_TRUE(absl::IsDataLoss(DecodeSegments(damaged).status())) << at;
    EXPECT_TRUE(absl::IsDataLoss(DecodeSegments(frame.substr(0, at)).status())) << at;
  }
}

TEST(ArchiveFormat, ANewerFormatIsNotDamage) {
  EXPECT_TRUE(absl::IsFailedPrecondition(DecodeManifest(FrameOf("", 2)).status()));
}

TEST(ArchiveFormat, ChangedMessagesAreRejectedOrUsable) {
  for (const std::string& seed :
       {SampleManifest().SerializeAsString(), SampleSegment().SerializeAsString(), SegmentRange().Name(1)}) {
    EXPECT_TRUE(ParseAnything(seed));
    int rejected = 0;
    for (std::size_t bit = 0; bit < 8 * seed.size(); ++bit) {
      std::string changed = seed;
      changed[bit / 8] = static_cast<char>(changed[bit / 8] ^ (1 << bit % 8));
      if (!ParseAnything(changed)) ++rejected;
    }
    EXPECT_GT(rejected, 0);
  }
}

}  // namespace
}  // namespace cairn::kv::recovery::archive
