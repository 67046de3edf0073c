#include <gtest/gtest.h>

#include <set>

#include "kv/store/compaction/index_scan.h"
#include "kv/store/schema/schema.h"
#include "raft/base/rng.h"
#include "tests/kv/store/shorthand.h"

namespace cairn::kv {
namespace {

// The engine may apply a filter to any table, and may have merged or split tables since the count.
TEST(LiveRecords, NoQuestionAboutAnyTableLosesALiveRecord) {
  Rng rng(1);
  const auto nth = [](std::uint64_t n) {
    return Id(static_cast<std::int64_t>(n / 3), static_cast<std::int64_t>(n % 3));
  };
  const auto random_table = [&] {
    const std::uint64_t first = rng.Below(150);
    return TableFile{.name = "",
                     .first_key = schema::RevisionKey(nth(first)),
                     .last_key = schema::RevisionKey(nth(first + rng.Below(50)))};
  };
  const std::string value(5000, 'v');
  for (int round = 0; round < 300; ++round) {
    const std::vector tables = {random_table(), random_table(), random_table()};
    LiveRecords records(Revision{50}, tables);
    std::set<std::string> live;
    for (std::uint64_t n = 200; n > 0; --n) {
      if (n < 150 && !rng.Chance(1, 10)) continue;
      live.insert(schema::RevisionKey(nth(n)));
      records.Add({.id = nth(n)});
    }
    const TableFile table = rng.Chance(1, 2) ? tables[0] : random_table();
    const TableFiles::Filter drops = records.FilterFor(table.first_key, table.last_key);
    std::uint64_t count = 0;
    for (std::uint64_t n = 0; n <= 200; ++n) {
      const std::string key = schema::RevisionKey(nth(n));
      const bool inside = table.first_key <= key && key <= table.last_key && n < 150;
      if (inside && live.contains(key)) ++count;
      std::string skip_to;
      ASSERT_EQ(drops(key, value, skip_to), inside && !live.contains(key)) << round << " " << n;
      ASSERT_LE(skip_to, *live.lower_bound(key));
    }
    ASSERT_EQ(records.In(table).records, count) << round;
  }
}

}  // namespace
}  // namespace cairn::kv
