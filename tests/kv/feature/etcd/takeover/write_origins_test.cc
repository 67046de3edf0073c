#include "kv/feature/etcd/takeover/write_origins.h"

#include <gmock/gmock.h>
#include <gtest/gtest.h>

#include <chrono>
#include <cstdint>
#include <optional>
#include <vector>

namespace cairn::kv::etcd::takeover {
namespace {

class Origins : public testing::Test {
 protected:
  Origins() {
    origins_.Start(Revision{10});
    Apply(10);
  }

  void Apply(std::int64_t revision, bool has_put = true) {
    origins_.OnApplied(Revision{revision}, has_put, now_);
  }

  [[nodiscard]] std::vector<std::int64_t> Unforwarded() const {
    std::vector<std::int64_t> numbers;
    for (const Revision revision : origins_.Unforwarded(now_)) numbers.push_back(revision.value());
    return numbers;
  }

  WriteOrigins origins_;
  WriteOrigins::Time now_ = WriteOrigins::Time() + std::chrono::hours(1);
};

TEST_F(Origins, OnlyRecentPutsSinceTheStartCount) {
  Apply(11);
  Apply(12, /*has_put=*/false);
  EXPECT_THAT(Unforwarded(), testing::ElementsAre(11));
  now_ += WriteOrigins::kWindow + std::chrono::seconds(1);
  EXPECT_THAT(Unforwarded(), testing::IsEmpty());
}

TEST_F(Origins, AForwardedPutIsKnownWhetherItsResponseOrItsRevisionComesFirst) {
  origins_.EndWrite(origins_.BeginWrite(), Revision{11});
  Apply(11);
  const Revision begun = origins_.BeginWrite();
  Apply(12);
  Apply(13);
  EXPECT_THAT(Unforwarded(), testing::IsEmpty());
  origins_.EndWrite(begun, Revision{13});
  EXPECT_THAT(Unforwarded(), testing::ElementsAre(12));
}

TEST_F(Origins, AWriteWithoutAnOutcomeMayOwnAnyLaterRevision) {
  Apply(11);
  const Revision begun = origins_.BeginWrite();
  Apply(12);
  origins_.EndWriteWithoutOutcome(begun, now_);
  Apply(13);
  EXPECT_THAT(Unforwarded(), testing::ElementsAre(11));
  now_ += WriteOrigins::kWindow + std::chrono::seconds(1);
  Apply(14);
  EXPECT_THAT(Unforwarded(), testing::ElementsAre(14));
}

}  // namespace
}  // namespace cairn::kv::etcd::takeover
