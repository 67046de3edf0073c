#pragma once

#include <future>

#include "kv/feature/recovery/archive/change_source.h"
#include "tests/kv/apply/member_under_test.h"
#include "tests/kv/store/temp_directory.h"

namespace cairn::kv::recovery::archive {

// A store on disk with its change source.
struct ArchivedMember {
  explicit ArchivedMember(ChangeSource::Options options = {}) : source(std::move(options)) {
    members->members[0].incarnation = raft::Incarnation{7};
  }
  ~ArchivedMember() {
    EXPECT_TRUE(store.database().Close().ok());
    source.ReleaseOlderThan({});
  }

  DatabaseOptions Observed() {
    DatabaseOptions options = test::SmallOptions();
    options.store.observer = &source;
    return options;
  }

  std::int64_t revision() { return store.reader().current_revision().value(); }

  void CompactPhysically() {
    ASSERT_TRUE(store.Compact(revision()).ok());
    AwaitCompaction();
  }

  void AwaitCompaction() {
    const auto done = std::make_shared<std::promise<void>>();
    store.database().WhenCompacted(Revision{revision()},
                                   [done](const absl::Status& /*status*/) { done->set_value(); });
    done->get_future().wait();
  }

  test::TempDirectory directory;
  std::shared_ptr<Members> members = std::make_shared<Members>(test::OneMember());
  ChangeSource source;
  test::MemberUnderTest store{directory.path() + "/store", Observed()};
};

}  // namespace cairn::kv::recovery::archive
