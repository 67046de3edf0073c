#include "kv/store/response/spill_files.h"

#include <gtest/gtest.h>

#include <limits>
#include <string>

#include "kv/model/message_writer.h"

namespace cairn::kv {
namespace {

TEST(SpillFiles, MovesOnlyWhatIsInMemoryAndKeepsTheOrder) {
  SpillFiles files;
  const std::string large(300'000, 'x');
  EncodedMessage message = {Bytes::Own("b"), Bytes::Own(large), Bytes::Own("c")};
  ASSERT_TRUE(files.Spill(message).ok());
  message.insert(message.begin(), Bytes::Own("a"));
  message.push_back(Bytes::Own("d"));
  ASSERT_TRUE(files.Spill(message).ok());
  EXPECT_TRUE(Flatten(message) == "ab" + large + "cd");
  EXPECT_EQ(MemoryBytesOf(message), 0U);
  EXPECT_EQ(files.bytes(), large.size() + 4);
  message.clear();
  EXPECT_EQ(files.bytes(), 0U);
}

TEST(SpillFiles, AMessageOutlivesThem) {
  EncodedMessage message = {Bytes::Own("text")};
  ASSERT_TRUE(SpillFiles().Spill(message).ok());
  EXPECT_EQ(Flatten(message), "text");
}

TEST(SpillFiles, WithoutSpaceTheMessageIsUnchanged) {
  SpillFiles limited(3);
  SpillFiles reserved;
  reserved.SetLocation(testing::TempDir() + "spill-", std::numeric_limits<std::uint64_t>::max() / 2);
  SpillFiles misplaced;
  misplaced.SetLocation("/no/such/directory/spill-", 0);
  for (SpillFiles* files : {&limited, &reserved, &misplaced}) {
    EncodedMessage message = {Bytes::Own("text")};
    EXPECT_TRUE(absl::IsResourceExhausted(files->Spill(message)));
    EXPECT_EQ(MemoryBytesOf(message), 4U);
    EXPECT_FALSE(files->HasSpace());
    EXPECT_EQ(files->shortages(), 2U);
  }
}

}  // namespace
}  // namespace cairn::kv
