#include "jepsen/run/server_sizes.h"

#include <fmt/format.h>

#include <initializer_list>

#include "raft/base/join_text.h"
#include "raft/base/rng.h"

namespace cairn::jepsen {

ServerSizes DrawServerSizes(std::uint64_t seed) {
  Rng rng(~seed);  // Independent of the fault schedule.
  const auto draw = [&](std::initializer_list<int> values) {
    return values.begin()[rng.Below(values.size())];
  };
  ServerSizes sizes{.flags = {fmt::format("--snapshot-count={}", draw({20, 100, 500})),
                              fmt::format("--snapshot-catchup-entries={}", draw({1, 10, 100, 1000}))}};
  // 0 leaves the default, which has to be tested too.
  if (const int mib = draw({0, 256, 512})) sizes.flags.push_back(fmt::format("--memory-limit={}MiB", mib));
  if (const int kib = draw({0, 2, 4, 16, 32}))
    sizes.environment.push_back(fmt::format("CAIRN_TEST_TABLE_KIB={}", kib));
  if (const int kib = draw({0, 16, 64, 256, 1024}))
    sizes.environment.push_back(fmt::format("CAIRN_TEST_SEGMENT_KIB={}", kib));
  sizes.flags.push_back(fmt::format("--cores={}", rng.Between(1, 16)));
  return sizes;
}

std::string Describe(const ServerSizes& sizes) {
  std::vector<std::string> words = sizes.environment;
  words.insert(words.end(), sizes.flags.begin(), sizes.flags.end());
  return JoinText(words, " ");
}

}  // namespace cairn::jepsen
